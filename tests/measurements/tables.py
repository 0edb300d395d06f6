"""Prints tables in Markdown, row by row."""


def row(*cells: object) -> None:
    print("| " + " | ".join(str(cell) for cell in cells) + " |", flush=True)


def heading(*cells: object) -> None:
    print(flush=True)
    row(*cells)
    row(*("---" for _ in cells))

"""The pages whose examples are run."""

from __future__ import annotations

from pathlib import Path


def tested_pages(source: Path) -> list[Path]:
    patterns = "README.md", "docs/start/*.md", "docs/guides/*.md", "docs/reference/errors.md"
    return [page for pattern in patterns for page in sorted(source.glob(pattern))]

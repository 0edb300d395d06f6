"""Builds the manual's site from docs/. `scripts/manual` runs it.

Usage: build.py OUT VERSION

The page docs/A/B.md becomes A/B.html. docs/README.md gives the navigation, and follows the opening of the README in index.html.

markdown-it renders the pages, because it reads lists and tables as GitHub does, which the parser of MkDocs does not. The search of
Debian 12's Material for MkDocs also needs a web server.
"""

# mypy finds the libraries only where scripts/manual has installed them.
# mypy: warn-unused-ignores=False

from __future__ import annotations

import html
import json
import posixpath
import re
import shutil
import sys
from collections import defaultdict
from dataclasses import dataclass, field
from itertools import groupby
from pathlib import Path
from string import Template

import pygments  # type: ignore
from markdown_it import MarkdownIt  # type: ignore
from markdown_it.token import Token  # type: ignore
from pygments.formatters import HtmlFormatter  # type: ignore
from pygments.lexers import get_lexer_by_name  # type: ignore

HERE = Path(__file__).resolve().parent
DOCS = HERE.parent / "docs"
COPIED = HERE / "style.css", HERE / "manual.js", HERE / "search.js", HERE.parent / "ports/console/icon.svg"
LUNR = Path("/usr/share/javascript/lunr/lunr.min.js")
SECTIONS_FILE = "sections.js"
# Neighbouring sections with these headings become tabs.
TAB_TITLES = "Shell", "curl", "Python", "JavaScript", "C++"
PROMPT = re.compile(r"(?:\$|kahuna\*?>) ")


@dataclass
class Section:
    """A heading with the text up to the next one, which is what the search finds."""

    level: int
    title: str
    anchor: str
    texts: list[str] = field(default_factory=list)


@dataclass
class Page:
    path: str  # in the site
    body: str
    sections: list[Section]
    links: list[tuple[str, str]] = field(default_factory=list)  # the target and the words of each

    @property
    def title(self) -> str:
        return self.sections[0].title

    def link_to(self, path: str) -> str:
        return posixpath.relpath(path, posixpath.dirname(self.path) or ".")


def transcript(code: str) -> str:
    """Marks the prompts, the commands and the output of a terminal. The lexer of Pygments knows only the prompts of bash."""
    marked = ""
    is_typed = is_continued = False
    for line in code.splitlines(keepends=True):
        prompt = PROMPT.match(line) or (re.match("> ", line) if is_typed else None)
        is_typed = bool(prompt) or is_continued
        is_continued = is_typed and line.endswith("\\\n")
        if prompt:
            marked += f'<span class="prompt">{html.escape(prompt[0])}</span>'
        tag = "kbd" if is_typed else "samp"
        marked += f"<{tag}>{html.escape(line[prompt.end() if prompt else 0:])}</{tag}>"
    return marked


def code_block(block: Token, before: Token) -> str:
    code, language = block.content, block.info
    if language == "console" or PROMPT.match(code):
        kind, body = "transcript", transcript(code)
    elif language == "text" and before.type == "fence":
        kind, body = "output", f"<samp>{html.escape(code)}</samp>"
    elif language in ("", "text"):
        kind, body = "diagram" if re.search("[─←]", code) else "code", html.escape(code)
    else:
        kind, body = "code", pygments.highlight(code, get_lexer_by_name(language), HtmlFormatter(nowrap=True))
    return f'<div class="block {kind}"><pre><code>{body}</code></pre></div>\n'


def label_cells(tokens: list[Token]) -> None:
    """Gives each cell the heading of its column, because a narrow screen shows the cells of a row below each other."""
    labels: list[str] = []
    column = 0
    for token, content in zip(tokens, tokens[1:]):
        if token.type == "table_open":
            labels = []
        elif token.type == "tr_open":
            column = 0
        elif token.type == "th_open":
            labels.append(plain_text(content))
        elif token.type == "td_open":
            token.attrSet("data-label", labels[column])
            column += 1


def with_tabs(body: str) -> str:
    """Groups the sections that show one task in several languages. manual.js adds the tabs."""
    def level_if_tab(section: str) -> str:
        heading = re.match(r"<(h[2-6]) [^>]*>([^<]*)", section)
        return heading[1] if heading and heading[2] in TAB_TITLES else ""

    grouped = ""
    for level, group in groupby(re.split(r"(?=<h[2-6] )", body), level_if_tab):
        sections = list(group)
        if level and len(sections) > 1:
            sections = ['<div class="tabs">\n', *(f"<section>\n{section}</section>\n" for section in sections), "</div>\n"]
        grouped += "".join(sections)
    return grouped


def in_site(link: str) -> str:
    if re.match(r"[a-z]+:", link):
        return link
    return re.sub(r"\.md(?=#|$)", ".html", re.sub(r"(^|/)README\.md", r"\1index.md", link))


def plain_text(inline: Token) -> str:
    return "".join(" " if part.type.endswith("break") else part.content for part in inline.children or () if part.type != "html_inline")


def new_anchor(title: str, sections: list[Section]) -> str:
    """The anchor that GitHub gives to this heading, so that one link works in both places."""
    anchor = first = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
    repetitions = 0
    while any(section.anchor == anchor for section in sections):
        repetitions += 1
        anchor = f"{first}-{repetitions}"
    return anchor


def markdown_of(source: Path) -> str:
    text = source.read_text(encoding="utf-8")
    if source != DOCS / "README.md":
        return text
    opening = (DOCS.parent / "README.md").read_text(encoding="utf-8").partition("\n## ")[0]
    return opening.replace("](docs/", "](") + "\n" + text.partition("\n")[2]


def render(parser: MarkdownIt, source: Path) -> Page:
    tokens = parser.parse(markdown_of(source))
    if not tokens or tokens[0].tag != "h1":
        raise SystemExit(f"{source} does not begin with a title; add a line that begins with #")
    sections: list[Section] = []
    links: list[tuple[str, str]] = []
    for before, token in zip(tokens, tokens[1:]):
        if before.type == "heading_open":
            title = plain_text(token)
            sections.append(Section(int(before.tag[1]), title, new_anchor(title, sections)))
            before.attrSet("id", sections[-1].anchor)
        elif token.type in ("inline", "fence"):
            sections[-1].texts.append(token.content if token.type == "fence" else plain_text(token))
        parts = token.children or []
        for part, words in zip(parts, parts[1:]):
            if part.type == "link_open":
                links.append((in_site(str(part.attrGet("href"))), words.content))
                part.attrSet("href", links[-1][0])
    label_cells(tokens)
    body = with_tabs(parser.renderer.render(tokens, parser.options, {})).replace("<li>[ ] ", '<li class="task">')
    body = body.replace("<table>", '<div class="scroll"><table>').replace("</table>", "</table></div>")
    body = re.sub(r'(<h[2-6] id="([^"]*)">)(.*)(</h)', r'\1\3<a class="anchor" href="#\2" aria-label="Link to this section">#</a>\4', body)
    return Page(in_site(source.relative_to(DOCS).as_posix()), re.sub(r"<!--.*?-->\n?", "", body), sections, links)


def chapters_of(pages: dict[str, Page]) -> dict[str, list[Page]]:
    """The pages under each heading of the table of contents. A page that it names twice belongs to the later heading."""
    chapter_of: dict[str, str] = {}
    for chapter, text in re.findall(r"(?ms)^## (.*?)$(.*?)(?=^## |\Z)", (DOCS / "README.md").read_text(encoding="utf-8")):
        for path in map(in_site, re.findall(r"\]\(([^):#]+\.md)\)", text)):
            chapter_of.pop(path, None)
            chapter_of[path] = chapter
    if differing := sorted((pages.keys() - {"index.html"}) ^ chapter_of.keys()):
        raise SystemExit(f"docs/README.md must list exactly the pages that exist; add or remove {', '.join(differing)}")
    chapters: dict[str, list[Page]] = {}
    for path, chapter in chapter_of.items():
        chapters.setdefault(chapter, []).append(pages[path])
    return chapters


def navigation(page: Page, chapters: dict[str, list[Page]]) -> str:
    def item(listed: Page) -> str:
        if listed is not page:
            return f'<li><a href="{page.link_to(listed.path)}">{html.escape(listed.title)}</a></li>'
        parts = "".join(f'<li><a href="#{part.anchor}">{html.escape(part.title)}</a></li>' for part in page.sections if part.level == 2)
        return f'<li><a href="#{page.sections[0].anchor}" aria-current="page">{html.escape(page.title)}</a><ul>{parts}</ul></li>'

    return "\n".join(f"<details{' open' * (page in listed)}><summary>{html.escape(chapter)}</summary>"
                     f"<ul>{''.join(map(item, listed))}</ul></details>" for chapter, listed in chapters.items())


def neighbours(page: Page, order: list[Page]) -> str:
    if page not in order:
        return ""
    at = order.index(page)
    return "".join(f'<a rel="{relation}" href="{page.link_to(order[other].path)}">{word}: {html.escape(order[other].title)}</a>'
                   for relation, word, other in (("prev", "Previous", at - 1), ("next", "Next", at + 1)) if 0 <= other < len(order))


def sections_script(pages: list[Page]) -> str:
    """A script, because a page that is opened as a file may not fetch data."""
    # The words of the links to a section often describe it better than its heading does.
    citations: defaultdict[tuple[str, str], set[str]] = defaultdict(set)
    for page in pages:
        for link, words in page.links:
            name, _, anchor = link.partition("#")
            citations[posixpath.normpath(posixpath.join(page.path, "..", name)) if name else page.path, anchor].add(words)
    rows = [{"page": page.path, "title": page.title, "anchor": section.anchor, "heading": section.title,
             "citations": " ".join(sorted(citations[page.path, section.anchor if section.level > 1 else ""])),
             "text": " ".join(" ".join(section.texts).split())} for page in pages for section in page.sections]
    return "globalThis.manualSections = [\n" + "".join(json.dumps(row, ensure_ascii=False) + ",\n" for row in rows) + "];\n"


def empty(out: Path) -> None:
    if (out / SECTIONS_FILE).exists():
        shutil.rmtree(out)
    elif out.exists() and (not out.is_dir() or any(out.iterdir())):
        raise SystemExit(f"{out} holds something other than the manual; name a new or empty folder")
    out.mkdir(parents=True, exist_ok=True)


def main() -> None:
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    out, version = Path(sys.argv[1]), sys.argv[2]
    parser = MarkdownIt("commonmark").enable("table")
    parser.add_render_rule("fence", lambda _, tokens, at, *__: code_block(tokens[at], tokens[at - 1]))
    pages = {page.path: page for page in (render(parser, source) for source in sorted(DOCS.rglob("*.md")))}
    chapters = chapters_of(pages)
    order = [page for listed in chapters.values() for page in listed]
    results = Page("search.html", (HERE / "search.html").read_text(encoding="utf-8"), [Section(1, "Search", "search")])
    template = Template((HERE / "page.html").read_text(encoding="utf-8"))

    empty(out)
    (out / SECTIONS_FILE).write_text(sections_script(order), encoding="utf-8")
    for page in *pages.values(), results:
        (out / page.path).parent.mkdir(exist_ok=True)
        (out / page.path).write_text(template.substitute(
            title=html.escape(page.title), version=html.escape(version), top="../" * page.path.count("/"), body=page.body,
            navigation=navigation(page, chapters), neighbours=neighbours(page, order)), encoding="utf-8")
    for file in *COPIED, LUNR:
        shutil.copyfile(file, out / file.name)
    shutil.copytree(DOCS / "images", out / "images", ignore=shutil.ignore_patterns("*.json"))


if __name__ == "__main__":
    main()

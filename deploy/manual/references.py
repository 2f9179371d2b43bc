"""Finds references to pages, headings and source files that do not exist."""
import re
from collections.abc import Iterator
from pathlib import Path

from .pages import BLOCK, GUIDE, INDEX, LINK, ROOT, anchor_of, guide_pages, man_pages

Problem = tuple[Path, str]

PRODUCT_FOLDERS = ("proto", "log", "sched", "exec", "query", "cli", "deploy")
SOURCE_PATH = re.compile(rf"`((?:{'|'.join(PRODUCT_FOLDERS)}|tests)/[a-z0-9_./-]*)`")
OWN_MAN_PAGE = re.compile(r"muster[a-z.-]*\([1-8]\)")
# Outside Markdown, a page is named by its path below the guide, with a quoted heading before it or an anchor after it.
POINTER = re.compile(r'(?:"(?P<heading>[A-Z][\w ]+)\\?" in )?(?<![\w/.-])(?:deploy/docs/|[\w/-]*/manual/)?'
                     r"(?P<path>(?:internals/)?[a-z][a-z-]*\.md)\b(?:#(?P<anchor>[\w-]+))?")
# What released programs print. They stay in use beside a newer manual, so never remove a line.
RELEASED_POINTERS = """
upgrading.md
"Lost key" in backup-and-recovery.md
"""


def prose(page: Path) -> str:
    """Return a file's text without its fenced examples, or without the markup of a man page."""
    text = page.read_text(encoding="utf-8", errors="replace")
    if page.suffix == ".md":
        return re.sub(r"```.*?```", "", text, flags=re.S)
    text = re.sub(r"^\.BR (\S+) \(", r"\1(", text, flags=re.M)
    return re.sub(r"\\f[BIR]", "", text).replace(r"\-", "-")


def target_problems(target: Path, anchor: str | None) -> Iterator[str]:
    if not target.exists():
        yield f"reference to missing file {target.name}"
    elif anchor and (target.is_dir() or anchor not in map(anchor_of, re.findall(r"^#+ (.*)", prose(target), re.M))):
        yield f"reference to missing heading {target.name}#{anchor}"


def pointer_problems(text: str) -> Iterator[str]:
    for line in text.splitlines():
        if ".md" in line:
            for pointer in POINTER.finditer(line):
                yield from target_problems(GUIDE / pointer["path"], pointer["anchor"] or anchor_of(pointer["heading"] or ""))


def markdown_problems(page: Path, text: str) -> Iterator[str]:
    for link in LINK.finditer(text):
        yield from target_problems(page.parent / link["path"] if link["path"] else page, link["anchor"])
    if page.is_relative_to(ROOT / "tests"):
        return  # Those pages give paths relative to their own folders.
    for path in SOURCE_PATH.findall(BLOCK.sub("", text)):
        if not (ROOT / path).exists():
            yield f"{path} is not in the source tree"


def referring_files() -> Iterator[Path]:
    yield ROOT / "README.md"
    yield from ROOT.glob(".github/**/*.md")
    for folder in PRODUCT_FOLDERS:
        yield from (path for path in (ROOT / folder).rglob("*") if path.is_file() and path.suffix not in (".png", ".pyc"))
    for pattern in ("README.md", "*.py", "*.h", "run"):
        yield from (path for path in (ROOT / "tests").rglob(pattern) if path.is_file())


def problems() -> Iterator[Problem]:
    """This file is among those that are searched, which checks RELEASED_POINTERS."""
    known = man_pages()
    for path in referring_files():
        text = prose(path)
        found = markdown_problems(path, text) if path.suffix == ".md" else pointer_problems(text)
        yield from ((path, problem) for problem in found)
        for name in set(OWN_MAN_PAGE.findall(text)) - known.keys():
            yield path, f"reference to missing man page {name}"
    listed = {GUIDE / link["path"] for link in LINK.finditer(prose(INDEX))}
    for page in guide_pages():
        if page != INDEX and page not in listed:
            yield page, f"not listed in {INDEX.relative_to(ROOT)}"
    installed = "".join(prose(ROOT / folder / "meson.build") for folder in ("cli", "cli/man", "deploy"))
    for page in known.values():
        if f"{page.name}'" not in installed and f"'{page.stem}'" not in installed:
            yield page, "not installed; name it in cli/man/meson.build"

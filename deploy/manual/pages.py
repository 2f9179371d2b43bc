"""The source files of the manual, and the ways in which they name each other."""
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
GUIDE = ROOT / "deploy/docs"
INDEX = GUIDE / "README.md"
MAN = ROOT / "cli/man"

BLOCK = re.compile(r'^((?:<!--|\.\\") begin generated: (\w+)[^\n]*\n).*?^((?:<!--|\.\\") end generated)', re.S | re.M)
LINK = re.compile(r"\[(?P<text>[^][]*)\]\((?P<path>[^)#:]*)(?:#(?P<anchor>[^)]*))?\)")


def guide_pages() -> list[Path]:
    return sorted(GUIDE.rglob("*.md"))


def man_pages() -> dict[str, Path]:
    """Return the source of each page by its name, such as "sbatch(1)". `muster man` completes those that end in .man."""
    pages = {}
    for path in sorted(MAN.iterdir()):
        if path.suffix == ".man":
            section = 5 if path.stem.endswith(".conf") else 1
            pages[f"{path.stem}({section})"] = path
        elif path.suffix[1:].isdigit():
            pages[f"{path.stem}({path.suffix[1:]})"] = path
    return pages


def anchor_of(heading: str) -> str:
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")

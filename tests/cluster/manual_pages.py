"""The procedures of the recovery and high-availability pages: every section that has a block of commands or numbered steps."""
import pathlib
import re

from harness import TOP, check

PAGES = ("backup-and-recovery.md", "high-availability.md")


class Section:
    def __init__(self, title, text):
        self.title, self.text = title, text
        blocks = re.findall(r"^\n((?: {4,}\S.*\n)+)", text, re.M) + re.findall(r"^```(?:sh|bash|shell)\n(.*?)^```", text, re.M | re.S)
        self.blocks = [[line.strip() for line in block.splitlines()] for block in blocks]
        self.blocks += [[line] for line in re.findall(r"^\$ (.*)", text, re.M)]
        self.is_procedure = bool(self.blocks or re.search(r"^1\. ", text, re.M))

    def quoted(self, start):
        """The command or word in the running text that begins with START."""
        found = [span for span in re.findall(r"`([^`\n]+)`", self.text) if span.startswith(start)]
        check(found, "the section %r no longer has `%s`", self.title, start)
        return found[0]


def sections():
    found = {}
    for page in PAGES:
        parts = re.split(r"^#+ (.*)\n", pathlib.Path(TOP, "deploy/docs", page).read_text(), flags=re.M)
        for section in map(Section, parts[1::2], parts[2::2]):
            earlier = found.setdefault(section.title, section)
            check(earlier is section or not section.is_procedure, "two sections are called %r", section.title)
    return found

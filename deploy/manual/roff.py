"""Writes the generated parts of man pages. Texts come from the source tables, where `code` stands in backquotes."""
import re
from collections.abc import Iterable, Sequence


def escape(words: str) -> str:
    return words.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq")


def text(words: str) -> str:
    """Return one line of running text, with the code in bold."""
    line = ""
    for index, part in enumerate(words.split("`")):
        line += rf"\fB{escape(part)}\fR" if index % 2 else part.replace("\\", r"\e")
    line = re.sub(r"[^\x00-\x7f]", lambda character: rf"\[u{ord(character[0]):04X}]", line)
    return r"\&" + line if line.startswith((".", "'")) else line


def heading(title: str) -> str:
    return ".SH " + title.upper()


def bullets(items: Iterable[str]) -> str:
    return "\n".join(".IP \\(bu 2\n" + text(item) for item in items)


def table(header: Sequence[str], body: Iterable[Sequence[str]]) -> str:
    """Return a tagged paragraph for each row, because a terminal is too narrow for columns of sentences."""
    entries = []
    for term, *cells in body:
        if len(cells) > 1:
            cells = [f"{label}: {cell}" for label, cell in zip(header[1:], cells) if cell]
        entries.append(f".TP\n{text(term)}\n" + "\n.br\n".join(text(cell) for cell in cells))
    return "\n".join(entries)

"""A graph of the top-level definitions in C source: functions, tables and macros. Each uses those that it names.

The graph needs no build. A function that is only passed as a pointer counts as called, so the graph has every real call,
except those to a name that a macro pastes together."""
import collections
import dataclasses
import re
from collections.abc import Iterable, Iterator

from lint import without_comments

DIRECTIVE = re.compile(r"^[ \t]*#(?:.*\\\n)*.*", re.M)
MACRO = re.compile(r"\s*#\s*define\s+(\w+)")
# Members of structures are no definitions.
NAME = re.compile(r"(?<![\w.])(?<!->)[A-Za-z_]\w*")
ATTRIBUTE = re.compile(r"__attribute__\s*\(\((?:[^()]|\([^()]*\))*\)\)|\bMU_[A-Z_]+\([^()]*\)")
FUNCTION = re.compile(r"(\w+)\s*\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)\s*\{")
VARIABLE = re.compile(r"(\w+)\s*(?:\[[^\]]*\]\s*)*(?:\)\s*\([^()]*\)\s*)?=\s*[{&\w]")


@dataclasses.dataclass(frozen=True)
class Definition:
    path: str
    line: int
    name: str  # empty for a declaration, a type or a table's row
    is_local: bool
    code: str = dataclasses.field(compare=False)


def statements(code: str) -> Iterator[tuple[int, str]]:
    """Yields the position and the text of each function and other top-level statement."""
    start = depth = 0
    for mark in re.finditer(r"[{};]", code):
        depth += {"{": 1, "}": -1, ";": 0}[mark[0]]
        ends_function = mark[0] == "}" and code[mark.start() - 1] == "\n" and code[mark.end():mark.end() + 1] in ("\n", "")
        if depth == 0 and (mark[0] == ";" or ends_function):
            yield start, code[start:mark.end()]
            start = mark.end()
    yield start, code[start:]


def name_of(statement: str) -> str:
    head = ATTRIBUTE.sub("", statement)
    if head.endswith("}"):
        found = FUNCTION.search(head)
    else:
        found = None if head.lstrip().startswith("enum") else VARIABLE.search(head)
    return found[1] if found else ""


def definitions(path: str, text: str) -> Iterator[Definition]:
    """A macro that is defined inside a function or a table is part of it."""
    code, is_source = without_comments(text), path.endswith(".c")
    plain = DIRECTIVE.sub(lambda directive: re.sub(r"[^\n]", " ", directive[0]), code)
    line, counted = 1, 0
    for begin, statement in statements(plain):
        start, end = begin + len(statement) - len(statement.lstrip()), begin + len(statement)
        for directive in DIRECTIVE.finditer(code, begin, start):
            macro = MACRO.match(directive[0])
            if macro:
                yield Definition(path, line + code.count("\n", counted, directive.start()), macro[1], is_source, directive[0])
        line, counted = line + code.count("\n", counted, start), start
        if start < end:
            is_static = bool(re.match(r"[^{(]*\bstatic\b", ATTRIBUTE.sub("", statement)))
            yield Definition(path, line, name_of(statement.strip()), is_source and is_static, code[start:end].rstrip())


class CallGraph:
    def __init__(self, texts: dict[str, str]) -> None:
        """TEXTS maps the path of each .c, .h and .def file to its content."""
        self.definitions = [found for path, text in texts.items() for found in definitions(path, text)]
        self.by_name: dict[tuple[str, str], list[Definition]] = collections.defaultdict(list)
        for found in self.definitions:
            self.by_name[found.path if found.is_local else "", found.name].append(found)

    def used_by(self, user: Definition) -> Iterator[Definition]:
        for name in set(NAME.findall(user.code)):
            yield from self.by_name.get((user.path, name)) or self.by_name.get(("", name), [])

    def reachable(self, roots: Iterable[Definition]) -> set[Definition]:
        seen = set(roots)
        pending = list(seen)
        while pending:
            new = set(self.used_by(pending.pop())) - seen
            seen |= new
            pending += new
        return seen

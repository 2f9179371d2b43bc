"""Which items of the interface the user documentation of a release shows. Only those are promised to later releases.

An item is shown if one page has its name together with what it belongs to, such as a flag and its command.
That errs on the side of keeping an item."""
import pathlib
import re
import typing

WORD = re.compile(r"--?\w[\w-]*|%\w|\d+\.\d+|[\w/+]+(?:-\w+)*")
CODE_IN_MARKDOWN = re.compile(r"```.*?```|`[^`]+`|^    [^\n]*", re.S | re.M)
CODE_IN_ROFF = re.compile(r"\\f[BI].*?\\f[RP]|^\.[BI]R? [^\n]*|^\.EX$.*?^\.EE$", re.S | re.M)
PARAGRAPH_BREAK = re.compile(r"\n\n|\n\.(?:TP|PP|IP|SH|SS)\b")
ROUTE = re.compile(r"(/\w+/)(?:v[\d.]+/)?(\S*)")


def without_markup(text: str) -> str:
    return re.sub(r"\\f[BIRP]|\\[&%]", "", text).replace("\\-", "-")


def words_of(text: str) -> set[str]:
    """A word such as gres/gpu also counts as its parts."""
    words = WORD.findall(text)
    return {*words, *(part for word in words for part in word.split("/"))}


class Page(typing.NamedTuple):
    text: str
    words: set[str]
    lower_words: set[str]
    code_words: set[str]  # Those that are set as code. Many names of JSON members are also ordinary words.

    @classmethod
    def read(cls, path: pathlib.Path) -> "Page":
        source = path.read_text()
        code = (CODE_IN_MARKDOWN if path.suffix == ".md" else CODE_IN_ROFF).findall(source)
        text = without_markup(source)
        return cls(text, words_of(text), words_of(text.lower()), words_of(without_markup(" ".join(code))))

    def shows_route(self, path: str) -> bool:
        """The pages write /slurm/v0.0.41/job/{job_id} also as job/ID, in a paragraph about /slurm/."""
        prefix, rest = ROUTE.fullmatch(path).groups() if ROUTE.fullmatch(path) else (path, "")
        pattern = r"(?<!\w)%s(?!\w)" % re.sub(r"\{\w+\}|n1$", r"\\S+", rest) if rest else ""
        return any(prefix in paragraph and re.search(pattern, paragraph) for paragraph in PARAGRAPH_BREAK.split(self.text))

    def shows_query(self, query: str) -> bool:
        """QUERY is a request such as "GET /muster/v1/queue", or a command line."""
        first, second, *_ = query.split()
        if second.startswith("/"):
            return self.shows_route(second)
        return (second if first == "muster" else first) in self.words and "--json" in self.words

    def shows(self, item: str) -> bool:
        kind, _, rest = item.partition(" ")
        names = rest.split()
        if kind in ("json", "schema"):
            query, _, path = rest.rpartition(": $")
            return set(re.findall(r"[^.\[\]]+", path)) <= self.code_words and self.shows_query(query)
        if kind == "route":
            return {name.lstrip("?") for name in names[2:]} <= self.code_words and self.shows_route(names[1])
        if kind == "field":
            command = names[0].partition("-")[0]
            return command in self.words and names[-1] in (self.words if names[-1].startswith("%") else self.words | self.lower_words)
        if kind == "key":  # key NAME, or key NAME option|value WORD
            return {name.lower() for name in names[::2]} <= self.lower_words and "ANY" not in names
        if kind == "metric":  # metric NAME label NAME value WORD
            return set(names[::2]) <= self.words
        return {name.removesuffix("=VALUE") for name in names} <= self.words


def generated_pages(top: pathlib.Path) -> list[str]:
    """The Ninja targets of the man pages that the build makes from the tables."""
    return ["cli/%s.%d" % (path.stem, 5 if path.stem.endswith(".conf") else 1) for path in sorted(top.glob("cli/man/*.man"))]


def read_pages(top: pathlib.Path, build: pathlib.Path) -> list[Page]:
    """The README, the guide without its internals, and the man pages."""
    paths = [top / "README.md", *top.glob("deploy/docs/*.md"), *top.glob("cli/man/*.[1-8]"),
             *(build / target for target in generated_pages(top))]
    return [Page.read(path) for path in paths]


def documented(items: dict[str, set[str]], pages: list[Page]) -> dict[str, set[str]]:
    return {item: kinds for item, kinds in items.items() if any(page.shows(item) for page in pages)}

"""The results of --full, kept so that it can run in several sittings. No other size reads or writes them.

A result holds for one digest of the code. For a heavy suite, that digest also covers the manual's pages among its paths."""
import datetime
import json
import os
import urllib.parse

from . import heavy, sources


def read_json(path):
    """A file that is missing or cut short holds no result."""
    try:
        return json.loads(path.read_text())
    except (FileNotFoundError, ValueError):
        return {}


def write_json(path, **members):
    path.parent.mkdir(parents=True, exist_ok=True)
    draft = path.with_name("%s.%d" % (path.name, os.getpid()))
    draft.write_text(json.dumps(members))
    draft.replace(path)


def digest_of(part):
    pages = filter(sources.is_documentation, sources.all_files())
    if part != "lint":
        pages = [path for path in pages if part in heavy.SUITES and heavy.SUITES[part].has_path(path)]
    return sources.code_digest()[:16] + "-" + sources.digest(pages)[:16]


class FullRecord:
    def __init__(self, directory, entries, commit):
        """ENTRIES are all those of --full, whatever this run selects."""
        self.directory, self.commit = directory, commit
        self.parts = {}
        for entry in entries:
            self.parts.setdefault(entry.part, []).append(entry)
        self.digests = {part: digest_of(part) for part in self.parts}
        self.results = {entry.label: read_json(self.path_of(entry)) for entry in entries}

    def path_of(self, entry):
        return self.directory / self.digests[entry.part] / urllib.parse.quote(entry.label, safe="")

    def verdict(self, entry):
        return self.results[entry.label].get("verdict")

    def failed_seed(self, entry):
        return self.results[entry.label]["seed"] if self.verdict(entry) == "FAIL" else None

    def forget_pass(self, entry):
        if self.verdict(entry) != "FAIL":
            self.results[entry.label] = {}
            self.path_of(entry).unlink(missing_ok=True)

    def add(self, entry, seed, verdict):
        """VERDICT is PASS, FAIL, or SKIP for an allowed skip."""
        self.results[entry.label] = {"verdict": verdict, "seed": seed}
        write_json(self.path_of(entry), **self.results[entry.label])
        verdicts = [self.verdict(other) for other in self.parts[entry.part]]
        if "PASS" in verdicts and set(verdicts) <= {"PASS", "SKIP"}:
            write_json(self.directory / entry.part, commit=self.commit, date=str(datetime.date.today()), skipped=verdicts.count("SKIP"))

    def last_pass(self, part):
        last = read_json(self.directory / part)
        if not last:
            return "never"
        return "%(commit)s, on %(date)s" % last + (", %(skipped)d skipped" % last if last["skipped"] else "")

    def table(self):
        """The counts are for the present code."""
        row = "%-12s %6s %6s %7s %7s  %s"
        lines = [row % ("part", "passed", "failed", "skipped", "not run", "last passed as a whole")]
        for part, entries in sorted(self.parts.items()):
            verdicts = [self.verdict(entry) for entry in entries]
            lines.append(row % (part, *map(verdicts.count, ("PASS", "FAIL", "SKIP", None)), self.last_pass(part)))
        return "\n".join(lines)

"""The results of --full, kept so that it can run in several sittings. No other size reads or writes them.

A result holds for one digest of the code, and of the manual if the test reads it. A seed that has failed is kept until it passes."""
import datetime
import functools
import json
import os
import pathlib
import re
import sys
import urllib.parse

from . import heavy, meson, sources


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


@functools.cache
def names_the_manual(path):
    return bool(re.search(r"""deploy/docs|cli/man|"docs"|\.md["']|manual_pages|install_page""", pathlib.Path(path).read_text()))


def reads_the_manual(entry):
    if entry.needs_cluster:
        return names_the_manual(sys.modules[entry.test.__module__].__file__)
    return bool(meson.suites(entry.test) & {"lint", "cli"})


@functools.cache
def digest_of(part, with_whole_manual):
    """A heavy suite also depends on the pages among its paths."""
    pages = filter(sources.is_documentation, sources.all_files())
    if not with_whole_manual:
        pages = [path for path in pages if part in heavy.SUITES and heavy.SUITES[part].has_path(path)]
    return sources.code_digest()[:16] + "-" + sources.digest(pages)[:16]


def file_name(entry):
    return urllib.parse.quote(entry.label, safe="")


class FullRecord:
    def __init__(self, directory, entries, commit):
        """ENTRIES are all those of --full, whatever this run selects."""
        self.directory, self.commit = directory, commit
        self.parts = {}
        for entry in entries:
            self.parts.setdefault(entry.part, []).append(entry)
        self.code_times, self.is_outdated = sources.code_times(), False
        self.results = {entry.label: read_json(self.path_of(entry)) for entry in entries}

    def path_of(self, entry):
        return self.directory / digest_of(entry.part, reads_the_manual(entry)) / file_name(entry)

    def seed_path_of(self, entry):
        return self.directory / "failed-seeds" / file_name(entry)

    def verdict(self, entry):
        return self.results[entry.label].get("verdict")

    def failed_seeds(self, entry):
        return read_json(self.seed_path_of(entry)).get("seeds", [])

    def forget_pass(self, entry):
        if self.verdict(entry) != "FAIL":
            self.results[entry.label] = {}
            self.path_of(entry).unlink(missing_ok=True)

    def add(self, entry, seed, verdict):
        """VERDICT is PASS, FAIL, or SKIP for an allowed skip."""
        if not self.is_outdated and sources.code_times() != self.code_times:
            print("the code has changed during this run, so its further results are not recorded", flush=True)
            self.is_outdated = True
        if self.is_outdated:
            return
        seeds = set(self.failed_seeds(entry))
        if verdict == "FAIL":
            seeds.add(seed)
        elif verdict == "PASS":
            seeds.discard(seed)
        if seeds:
            write_json(self.seed_path_of(entry), seeds=sorted(seeds))
            verdict = "FAIL"
        else:
            self.seed_path_of(entry).unlink(missing_ok=True)
        self.results[entry.label] = {"verdict": verdict}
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
        lines += ["%s must still pass with the seed %d" % (entry.label, seed)
                  for entries in self.parts.values() for entry in entries for seed in self.failed_seeds(entry)]
        return "\n".join(lines)

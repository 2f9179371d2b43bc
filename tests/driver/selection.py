"""Which tests a run has, and which of them run with sanitizers."""
import random
import typing

from . import cluster, heavy, meson

NOT_QUICK_SUITES = {"plain", "slow", "ci", "full"}
CI_SANITIZED_SHARE = 1 / 10
# Every test belongs to one part.
PARTS = [*heavy.ORDINARY_PARTS, *heavy.SUITES]


class Entry(typing.NamedTuple):
    """One run of a test."""
    name: str
    test: object  # Meson's description, or the function of a cluster test
    part: str
    is_quick: bool
    is_sanitized: bool
    has_prolog: bool = False

    @property
    def needs_cluster(self):
        return callable(self.test)

    @property
    def is_check(self):
        """Whether it is among the cheap checks: --check runs only those, and CI runs them first."""
        return self.part == "lint" or (self.is_quick and not self.is_sanitized and not self.needs_cluster)

    @property
    def label(self):
        """Its name in the output, which differs from that of every other entry of the run."""
        return self.name + "+san" if self.is_sanitized else self.name


def meson_entry(test, is_sanitized):
    suites = meson.suites(test)
    is_quick = not suites & NOT_QUICK_SUITES
    part = "lint" if "lint" in suites else "unit"
    return Entry(test["name"], test, part if is_quick else heavy.suite_of(test["name"]) or part, is_quick, is_sanitized)


def runs_in_both_builds(entry, arguments):
    suites = meson.suites(entry.test)
    return "seeds" in suites or ("slow" in suites and arguments.size == "full") or (arguments.as_ci and entry.is_quick)


def runs_with_sanitizers(entry, arguments):
    suites = meson.suites(entry.test)
    if "costly" in suites and arguments.as_ci and arguments.size == "ci":
        return False
    return not suites & {"plain", "slow"} or runs_in_both_builds(entry, arguments)


def has_size(test, plain, arguments):
    """The linter of size full repeats the compiler's warnings. The checks need it unless this run compiles every file."""
    suites = meson.suites(test)
    if "full" not in suites or arguments.size == "full":
        return True
    return "lint" in suites and (arguments.check or arguments.as_ci) and not plain.is_new


def meson_entries(plain, sanitized, arguments):
    """A test runs in the sanitized tree, if there is one, unless its suites say otherwise; see deploy/docs/internals/testing.md."""
    with_sanitizers = [meson_entry(test, True) for test in sanitized.tests if sanitized is not plain]
    with_sanitizers = [entry for entry in with_sanitizers if runs_with_sanitizers(entry, arguments)]
    covered = {entry.name for entry in with_sanitizers}
    without = [meson_entry(test, False) for test in plain.tests]
    without = [entry for entry in without if entry.name not in covered or runs_in_both_builds(entry, arguments)]
    return [entry for entry in without + with_sanitizers if has_size(entry.test, plain, arguments)]


def wants_sanitizers(test, has_prolog, arguments):
    if arguments.build or test.build == "plain" or (has_prolog and not cluster.in_prolog_files(test)):
        return False
    if arguments.as_ci and arguments.size == "ci":
        return random.Random("%s/%d" % (cluster.name_of(test, has_prolog), arguments.seed)).random() < CI_SANITIZED_SHARE
    return True


def heavy_suite_of(test):
    return None if "fast" in test.sizes else heavy.suite_of(cluster.name_of(test))


def cluster_entries(arguments):
    for test in cluster.find_tests():
        if arguments.size not in test.sizes:
            continue
        suite = heavy_suite_of(test)
        yield Entry(cluster.name_of(test), test, suite or "cluster", "fast" in test.sizes, wants_sanitizers(test, False, arguments))
        if cluster.runs_with_prolog(test, arguments.size):
            yield Entry(cluster.name_of(test, True), test, suite or "prolog", False, wants_sanitizers(test, True, arguments), True)


def all_entries(plain, sanitized, arguments):
    """All that the run's size has."""
    return meson_entries(plain, sanitized, arguments) + list(cluster_entries(arguments))


def touched_suites(paths):
    """{heavy suite: one of PATHS that touches it}."""
    test_files = {(heavy_suite_of(test), "tests/cluster/%s.py" % test.__module__) for test in cluster.find_tests()}
    return {name: path for name, suite in heavy.SUITES.items() for path in sorted(paths, reverse=True)
            if suite.has_path(path) or (name, path) in test_files}


def has_word(entry, word):
    if entry.needs_cluster:
        return word in cluster.name_of(entry.test) or ("+" in word and word in entry.label)
    return word in " ".join(entry.test["suite"] + [entry.label if "+" in word else entry.name])


def is_selected(entry, arguments, touched):
    """TOUCHED has the heavy suites that --changed selects."""
    if not has_word(entry, arguments.only):
        return False
    if arguments.check:
        return entry.is_check
    if arguments.is_quick:
        return entry.is_quick
    if arguments.part in PARTS:
        return entry.part == arguments.part
    if arguments.part == "rest" and entry.is_quick and not entry.is_sanitized:
        return False
    if entry.part not in heavy.SUITES:
        return arguments.as_ci or arguments.changed is None
    if arguments.changed is not None:
        return entry.part in touched
    return arguments.size == "full" or bool(arguments.only)

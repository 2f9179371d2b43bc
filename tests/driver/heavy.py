"""The heavy suites of tests/heavy-suites."""
import configparser
import fnmatch
import re
import typing

from .settings import read_text

TABLE = "tests/heavy-suites"
# The other values of --part.
ORDINARY_PARTS, CI_PARTS = ["lint", "unit", "cluster", "prolog"], ["quick", "rest"]


def path_matches(path, pattern):
    return fnmatch.fnmatchcase(path, pattern) or fnmatch.fnmatchcase(path, pattern + "/*")


def name_matches(name, pattern):
    return fnmatch.fnmatchcase(name.removeprefix("cluster/"), pattern)


class Suite(typing.NamedTuple):
    tests: list
    paths: list

    def has_test(self, name):
        return any(name_matches(name, pattern) for pattern in self.tests)

    def has_path(self, path):
        return any(path_matches(path, pattern) for pattern in self.paths)


def read_suite(table, name):
    if name in ORDINARY_PARTS + CI_PARTS or not re.fullmatch(r"\w+", name):
        raise SystemExit("%s: rename [%s] to one word that is none of %s" % (TABLE, name, ", ".join(ORDINARY_PARTS + CI_PARTS)))
    lists = [[item.strip().rstrip("/") for item in table.get(name, key).split(",") if item.strip()] for key in Suite._fields]
    if not all(lists) or set(table.options(name)) != set(Suite._fields):
        raise SystemExit("%s: [%s] needs at least one item after tests = and after paths =, and no other key" % (TABLE, name))
    return Suite(*lists)


def read_suites():
    table = configparser.ConfigParser(interpolation=None)
    try:
        table.read_string(read_text(TABLE), TABLE)
        return {name: read_suite(table, name) for name in table.sections()}
    except configparser.Error as error:
        raise SystemExit("%s: %s; each suite needs [NAME], tests = and paths =" % (TABLE, error)) from None


SUITES = read_suites()


def suite_of(test_name):
    return next((name for name, suite in SUITES.items() if suite.has_test(test_name)), None)


def unused_patterns(test_names, paths):
    """The items of the table that match nothing, such as a folder that has moved."""
    for suite in SUITES.values():
        yield from (pattern for pattern in suite.tests if not any(name_matches(name, pattern) for name in test_names))
        yield from (pattern for pattern in suite.paths if not any(path_matches(path, pattern) for path in paths))

"""The heavy suites of tests/heavy-suites."""
import configparser
import fnmatch
import os
import typing

from .settings import TOP

TABLE = "tests/heavy-suites"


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


def read_suites():
    table = configparser.ConfigParser(interpolation=None)
    try:
        table.read(os.path.join(TOP, TABLE), encoding="utf-8-sig")
        return {name: Suite(*([item.strip().rstrip("/") for item in table.get(name, key).split(",")] for key in Suite._fields))
                for name in table.sections()}
    except (configparser.Error, UnicodeError) as error:
        raise SystemExit("%s: %s; each suite needs [NAME], tests = and paths =, in UTF-8" % (TABLE, error)) from None


SUITES = read_suites()


def suite_of(test_name):
    return next((name for name, suite in SUITES.items() if suite.has_test(test_name)), None)


def unused_patterns(test_names, paths):
    """The items of the table that match nothing, such as a folder that has moved."""
    for suite in SUITES.values():
        yield from (pattern for pattern in suite.tests if not any(name_matches(name, pattern) for name in test_names))
        yield from (pattern for pattern in suite.paths if not any(path_matches(path, pattern) for path in paths))

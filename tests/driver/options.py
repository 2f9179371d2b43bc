"""The options of tests/run. That script has their help."""
import argparse
import os

from . import coverage, pool, selection
from .heavy import CI_PARTS
from .settings import TOP


def make_parser():
    parser = argparse.ArgumentParser(prog="tests/run")
    for size in ("fast", "full", "long"):
        parser.add_argument("--" + size, dest="size", action="store_const", const=size)
    for flag in ("check", "as-ci", "resume", "status", "coverage", "list", "keep", "no-install"):
        parser.add_argument("--" + flag, action="store_true")
    parser.add_argument("--part", choices=selection.PARTS + CI_PARTS, metavar="PART")
    parser.add_argument("--changed", metavar="RANGE")
    parser.add_argument("--seed", type=int, metavar="N")
    parser.add_argument("--only", default="", metavar="WORD")
    parser.add_argument("--build", metavar="DIR")
    parser.add_argument("--jobs", "-j", type=int, metavar="N")
    return parser


def find_mistake(arguments):
    is_full = arguments.size in ("full", "long")
    has_range = arguments.changed is not None
    if arguments.part in CI_PARTS and (not arguments.as_ci or arguments.size):
        return "--part %s needs --as-ci, and no other size" % arguments.part
    if arguments.check and (is_full or arguments.part or has_range):
        return "--check has its own tests; leave out --full, --long, --part and --changed"
    if arguments.size == "fast" and (arguments.part or has_range):
        return "--part and --changed select more than the quick tests; leave out --fast"
    if has_range and arguments.part not in (None, "rest"):
        return "--changed selects the parts itself; leave out --part %s" % arguments.part
    if arguments.changed == "":
        return "--changed is empty; give a commit, or a range such as HEAD~3..HEAD"
    if (arguments.resume or arguments.status) and not is_full:
        return "--resume and --status need --full or --long"
    if arguments.resume and arguments.coverage:
        return "--coverage counts only the tests of one run; leave out --resume"
    if arguments.coverage and arguments.build:
        return "--coverage makes its own build in build-coverage; leave out --build"
    if arguments.build and os.path.exists(arguments.build) and not os.path.isdir(arguments.build):
        return "--build %s is not a directory" % arguments.build
    if arguments.jobs is not None and arguments.jobs < 1:
        return "--jobs is %d: it must be at least 1" % arguments.jobs
    if arguments.seed is not None and arguments.seed < 0:
        return "--seed is %d: give the seed that an earlier run printed" % arguments.seed
    return None


def default_size(arguments):
    if arguments.as_ci:
        return "ci"
    if not arguments.check and (arguments.only or arguments.part or arguments.changed):
        return "ci"
    return "fast"


def default_jobs(arguments):
    """The quick tests have small clusters and no sanitizers, so they need less memory."""
    if arguments.size == "fast" and not arguments.coverage:
        return 2 * pool.default_jobs()
    return pool.default_jobs()


def parse(words=None):
    """Besides the options, the result has `counts`, which is the column of tests/sizes, `is_quick` and `has_given_seed`."""
    parser = make_parser()
    arguments = parser.parse_args(words)
    mistake = find_mistake(arguments)
    if mistake:
        parser.error(mistake)
    arguments.counts = arguments.size or default_size(arguments)
    arguments.size = "full" if arguments.counts == "long" else arguments.counts
    arguments.is_quick = arguments.size == "fast" or arguments.part == "quick"
    if arguments.coverage:
        arguments.build = coverage.BUILD
    if arguments.is_quick or arguments.check:
        arguments.build = arguments.build or os.path.join(TOP, "build")
    arguments.has_given_seed = arguments.seed is not None
    arguments.jobs = arguments.jobs or default_jobs(arguments)
    return arguments

"""The suite: builds, runs meson's tests and the whole-cluster tests, counts. Started by tests/run."""
import argparse
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from driver import cluster, coverage, isolation, meson, pool, privileges, settings
from driver.results import Results, allowed_skips
from driver.settings import TOP

# -Og and line tables only: with sanitizers, -O2 -g costs more time to compile than it saves in the tests.
# Undefined behaviour traps, and AddressSanitizer prints the stack: a second runtime would slow the start of every program.
SANITIZERS = ["-Db_sanitize=address,undefined", "-Db_lundef=false", "-Doptimization=g", "-Ddebug=false",
              "-Dc_args=-g1 -pipe -fsanitize-undefined-trap-on-error"]
PLAIN = ["-Ddebug=false", "-Dc_args=-g1 -pipe"]
NOT_QUICK_SUITES = {"plain", "slow", "ci", "full"}
# The groups of deploy/packages that each size needs.
PACKAGES = {"fast": "build run demo quick", "ci": "build run demo test deb guest",
            "full": "build run demo test deb guest full repository image deployment"}


def parse(commit):
    parser = argparse.ArgumentParser(prog="tests/run")
    parser.add_argument("--fast", dest="size", action="store_const", const="fast", help="the quick tests; the default without --only")
    parser.add_argument("--full", dest="size", action="store_const", const="full")
    parser.add_argument("--long", dest="size", action="store_const", const="long", help="--full with counts that take hours")
    parser.add_argument("--as-ci", action="store_true", help="size ci; by default, the seed follows from the commit and --jobs is halved")
    parser.add_argument("--part", choices=["quick", "rest"], help="with --as-ci: only the quick tests, or only what they leave")
    parser.add_argument("--seed", type=int, default=None, help="of every random choice; drawn and printed when absent")
    parser.add_argument("--only", default="", help="tests whose name contains this word")
    parser.add_argument("--build", default=None, help="use this build directory, without sanitizers' own")
    parser.add_argument("--coverage", action="store_true", help="run on an instrumented build, and report what the tests have reached")
    parser.add_argument("--jobs", "-j", type=int, help="cluster tests at a time (default: by CPUs and memory)")
    parser.add_argument("--list", action="store_true", help="names of the tests, nothing run")
    parser.add_argument("--keep", action="store_true", help="leave the directories of failed cluster tests")
    parser.add_argument("--no-install", action="store_true")
    arguments = parser.parse_args()
    if arguments.part and (not arguments.as_ci or arguments.size):
        parser.error("--part needs --as-ci, and no other size")
    if arguments.coverage and arguments.build:
        parser.error("--coverage makes its own build in build-coverage; leave out --build")
    if arguments.coverage:
        arguments.build = coverage.BUILD
    if arguments.build and os.path.exists(arguments.build) and not os.path.isdir(arguments.build):
        parser.error("--build %s is not a directory" % arguments.build)
    arguments.size = arguments.size or ("ci" if arguments.as_ci or arguments.only else "fast")
    arguments.is_quick = arguments.size == "fast" or arguments.part == "quick"
    arguments.counts, arguments.size = arguments.size, "full" if arguments.size == "long" else arguments.size
    if arguments.is_quick:  # Without sanitizers, tests take half the CPU time and less memory.
        arguments.build = arguments.build or os.path.join(TOP, "build")
    if arguments.as_ci and arguments.jobs is None and not arguments.is_quick:
        arguments.jobs = max(1, pool.default_jobs() // 2)
    if arguments.as_ci and arguments.seed is None and commit:
        arguments.seed = int(commit[:7], 16) + 1
    if arguments.jobs is None:
        arguments.jobs = pool.default_jobs() * (2 if arguments.size == "fast" and not arguments.coverage else 1)
    if arguments.jobs < 1:
        parser.error("--jobs is %d: it must be at least 1" % arguments.jobs)
    if arguments.seed is None:
        arguments.seed = random.SystemRandom().randrange(1, 1 << 31)
    return arguments


def is_quick(test):
    return not meson.suites(test) & NOT_QUICK_SUITES


def is_wanted(arguments, is_quick_test, in_plain_build):
    """Whether a test of this size belongs to the requested part."""
    if arguments.is_quick:
        return is_quick_test
    return arguments.part != "rest" or not (is_quick_test and in_plain_build)


def in_both(test, size):
    return size != "fast" and bool(meson.suites(test) & ({"seeds", "slow"} if size == "full" else {"seeds"}))


def sanitizer_counts(test, counts):
    """Sanitizers make a seed four times as slow, so they get small counts of a test that also runs without."""
    return settings.size_variables("ci" if counts == "long" else "fast") if meson.suites(test) & {"seeds", "slow"} else {}


def select(plain, sanitized, arguments):
    """Meson's tests by the tree that they run in, which is the sanitized one unless their suite says otherwise.

    plain: never there. slow: there too only at size full. seeds: in both. full: only at that size."""
    covered = {test["name"] for test in sanitized.tests if not meson.suites(test) & {"plain", "slow"}}
    chosen = {sanitized: [test for test in sanitized.tests if test["name"] in covered or in_both(test, arguments.size)]}
    chosen = {plain: [test for test in plain.tests if plain is sanitized or test["name"] not in covered or in_both(test, arguments.size)],
              **({} if plain is sanitized else chosen)}
    return {tree: [test for test in tests if arguments.only in " ".join(test["suite"] + [test["name"]])
                   and (arguments.size == "full" or "full" not in meson.suites(test))
                   and is_wanted(arguments, is_quick(test), tree is plain)] for tree, tests in chosen.items()}


def cluster_variants(arguments):
    """(test, whether it has a Prolog) for each run of a cluster test."""
    return [(test, prolog) for test in cluster.find_tests(arguments.only) if arguments.size in test.sizes
            for prolog in (False, True) if not prolog or cluster.runs_with_prolog(test, arguments.size)
            if is_wanted(arguments, "fast" in test.sizes and not prolog, test.build == "plain")]


def plan(plain, sanitized, arguments, results):
    """(builds, tests), each in the order in which to start them. No test starts before the builds that it needs have ended.

    The tests that this host cannot run go to RESULTS."""
    def can_run(name, is_quick_test):
        reason = None if arguments.list else privileges.reason_to_skip(name, is_quick_test)
        if reason and arguments.as_ci:
            results.add(name, "FAIL", output="CI must run every test, but " + reason)
        elif reason:
            results.cannot_run(name, reason)
        return not reason

    full = arguments.size == "full"
    tree_of = {"plain": plain, "san": sanitized}
    variants = [(test, prolog) for test, prolog in cluster_variants(arguments)
                if can_run(cluster.name_of(test, prolog), "fast" in test.sizes and not prolog)]
    clusters = [test for test, _ in variants]
    chosen = {tree: [test for test in tests if can_run(test["name"], "guest" not in meson.suites(test))]
              for tree, tests in select(plain, sanitized, arguments).items()}
    programs = {tree: tree.build_task("programs", tree.programs(), background=tree is not plain)
                for tree in chosen if chosen[tree] or any(tree in (plain, tree_of[test.build]) for test in clusters)}
    builds, ranked, ready = [], [], dict(programs)
    for tree in programs:
        built = tree.build_task("tests", {target for test in chosen[tree] for target in test["depends"]}, (programs[tree],), tree is not plain)
        builds += [programs[tree], built]
        if tree is plain:  # cluster/quickstart runs ninja there, and two at once would damage its logs.
            ready[tree] = built
        for test in chosen[tree]:
            counts = {} if tree is plain else sanitizer_counts(test, arguments.counts)
            ranked.append(((test["priority"], test["timeout"]), tree.test_task(test, arguments.size, counts, (built,))))
    for test, prolog in variants:
        # Hosts in namespaces miss deadlines beside the compiler.
        after = tuple(ready.values()) if full and "network" in test.host else (ready[plain], ready[tree_of[test.build]])
        ranked.append(((0, test.seconds), cluster.task(test, arguments.seed, arguments.keep, full, after, prolog)))
    return builds, [task for _, task in sorted(ranked, key=lambda pair: pair[0], reverse=True)]


def run_in_copy():
    """Without namespaces, the tests' users cannot be let into a directory such as /root."""
    with tempfile.TemporaryDirectory(prefix="muster-tests-", dir="/var/tmp") as copy:
        print("other users cannot enter %s, so the tests build and run in a copy, %s; a checkout in /opt would not need that"
              % (isolation.closed_directories()[0], copy), flush=True)
        shutil.copytree(TOP, copy, symlinks=True, dirs_exist_ok=True,
                        ignore=lambda where, names: [name for name in names if os.path.exists(os.path.join(where, name, "build.ninja"))])
        os.chmod(copy, 0o755)
        with subprocess.Popen([os.path.join(copy, "tests/run"), *sys.argv[1:]], start_new_session=True) as run:
            try:
                return run.wait()
            finally:
                run.terminate()
                run.wait()


def main():
    started = time.monotonic()
    commit = subprocess.getoutput("git rev-parse --short HEAD 2>/dev/null")
    arguments = parse(commit)
    groups = PACKAGES[arguments.size].split() + (["coverage"] if arguments.coverage else [])
    if not arguments.no_install and subprocess.call([os.path.join(TOP, "deploy/install-packages"), *groups]):
        print("0 passed, 1 failed")
        return 1
    if os.geteuid() == 0 and not arguments.list and not isolation.can_isolate() and isolation.closed_directories():
        if arguments.coverage:  # The report would be deleted with the copy.
            sys.exit("tests/run: --coverage needs a checkout that other users can enter; move %s to /opt" % TOP)
        return run_in_copy()
    print("size %s, seed %d, commit %s" % (arguments.size, arguments.seed, commit or "unknown"), flush=True)
    os.environ.update(MUSTER_BUILD=arguments.build or os.path.join(TOP, "build"), MUSTER_BUILD_SAN=arguments.build or os.path.join(TOP, "build-san"))
    settings.apply(arguments.size, arguments.seed, arguments.counts)
    results = Results(allowed_skips(arguments.size))
    try:
        plain = coverage.configure() if arguments.coverage else meson.Tree(os.environ["MUSTER_BUILD"], PLAIN)
        sanitized = plain if arguments.build else meson.Tree(os.environ["MUSTER_BUILD_SAN"], SANITIZERS)
    except subprocess.CalledProcessError as failure:
        results.add(" ".join(failure.cmd), "FAIL", output=failure.stdout)
        return results.finish()
    builds, tests = plan(plain, sanitized, arguments, results)
    if not tests and not results.not_run and not results.failures:
        sys.exit("tests/run: no test of size %s has %r in its name; --list shows the names" % (arguments.size, arguments.only))
    for pattern in privileges.unused_patterns([test["name"] for test in plain.tests] + [cluster.name_of(t) for t in cluster.find_tests()]):
        results.add("tests/needs", "FAIL", output="%s is the name of no test: update or remove its row" % pattern)
    if arguments.list:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        print("\n".join(sorted({test.name for test in tests})))
        return 0
    if arguments.coverage:
        coverage.reset_counters()
    pool.run(builds + tests, results, arguments.jobs, arguments.keep)
    if arguments.coverage:
        coverage.report(plain, results)
    print("took %.0f s, %.0f s CPU, seed %d" % (time.monotonic() - started, sum(os.times()[:4]), arguments.seed))
    return results.finish()


if __name__ == "__main__":
    for number in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("tests/run: interrupted")

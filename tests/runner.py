"""The suite: builds, runs meson's tests and the whole-cluster tests, counts. Started by tests/run."""
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback

from driver import caches, cluster, coverage, heavy, isolation, meson, options, pool, privileges, selection, settings, sources
from driver.full_record import FullRecord
from driver.plan import Plan
from driver.results import Results, allowed_skips
from driver.settings import TOP

# -Og and line tables only: with sanitizers, -O2 -g costs more time to compile than it saves in the tests.
# Undefined behaviour traps, and AddressSanitizer prints the stack: a second runtime would slow the start of every program.
SANITIZERS = ["-Db_sanitize=address,undefined", "-Db_lundef=false", "-Doptimization=g", "-Ddebug=false",
              "-Dc_args=-g1 -pipe -fsanitize-undefined-trap-on-error"]
PLAIN = ["-Ddebug=false", "-Dc_args=-g1 -pipe"]
# The groups of deploy/packages that each size needs.
PACKAGES = {"fast": "build run demo quick", "ci": "build run demo test deb guest",
            "full": "build run demo test deb guest full repository image deployment"}


def install_packages(arguments):
    if arguments.no_install:
        return True
    groups = PACKAGES[arguments.size].split()
    if arguments.list or arguments.status:
        groups = ["build"]
    elif arguments.check:
        groups.append("lint")
    if arguments.coverage:
        groups.append("coverage")
    return subprocess.call([os.path.join(TOP, "deploy/install-packages"), *groups]) == 0


def choose_seed(arguments):
    if arguments.seed is not None:
        return arguments.seed
    if arguments.as_ci and arguments.size != "full":
        return int(sources.code_digest()[:7], 16) + 1
    return random.SystemRandom().randrange(1, 1 << 31)


def changed_files(commits):
    try:
        return sources.changed_files(commits)
    except subprocess.CalledProcessError as failure:
        sys.exit("tests/run: cannot compare %s (%s); --changed takes a commit, or a range such as HEAD~3..HEAD"
                 % (commits, failure.stderr.strip() or "no common ancestor"))
    except ValueError as mistake:
        sys.exit("tests/run: %s" % mistake)


def limit_linters(build):
    """Only what differs from the upstream branch is linted. Without such a branch, only the cache limits the work."""
    try:
        changed = sources.changed_files("origin/HEAD")
    except subprocess.CalledProcessError:
        return
    os.environ["MUSTER_LINT_CHANGED"] = os.path.join(build, "changed-files")
    with open(os.environ["MUSTER_LINT_CHANGED"], "w") as f:
        f.write("\n".join(changed))


def report_touched(touched, size, commits):
    left_out = [selection.heavy_suite_of(test) for test in cluster.find_tests() if size not in test.sizes]
    for suite, path in touched.items():
        remark = "; --full is needed for %d of its tests" % left_out.count(suite) if suite in left_out else ""
        print("%s touches the suite %s%s" % (path, suite, remark))
    if not touched:
        print("%s touches no heavy suite" % commits)


def check_tables(plain, results):
    names = [test["name"] for test in plain.tests] + [cluster.name_of(test) for test in cluster.find_tests()]
    for pattern in privileges.unused_patterns(names):
        results.add("tests/needs", "FAIL", output="%s is the name of no test: update or remove its row" % pattern)
    # A build with sanitizers lacks some tests.
    for pattern in heavy.unused_patterns(names, sources.all_files()) if plain.option("b_sanitize") == "none" else ():
        results.add(heavy.TABLE, "FAIL", output="%r matches no test or file: update or remove it" % pattern)


def can_run(entry, arguments, results):
    """A test that this host cannot run goes to RESULTS."""
    has_row = entry.is_quick if entry.needs_cluster else "guest" not in meson.suites(entry.test)
    reason = privileges.reason_to_skip(entry.name, has_row)
    if reason and arguments.as_ci:
        results.add(entry.label, "FAIL", output="CI must run every test, but " + reason)
    elif reason:
        results.cannot_run(entry.label, reason)
    return not reason


def open_record(cache, entries, arguments):
    """A run on a given build has no sanitizers, so it has a record of its own."""
    if not cache and (arguments.resume or arguments.status):
        sys.exit("tests/run: --resume and --status need the cache directory")
    if not cache or arguments.size != "full":
        return None
    name = arguments.counts + "-on-one-build" if arguments.build else arguments.counts
    return FullRecord(cache / "results" / name, entries, sources.describe_commit())


def run_tests(plan, entries, results):
    """CI runs the cheap checks first, and nothing else if one of them fails."""
    arguments = plan.arguments
    entries = [entry for entry in entries if can_run(entry, arguments, results)]
    if plan.record:
        for entry in entries:
            plan.record.forget_pass(entry)
    if arguments.as_ci:
        pool.run(plan.tasks([entry for entry in entries if entry.is_check]), results, arguments.jobs, arguments.keep)
        entries = [entry for entry in entries if not entry.is_check]
        if results.failures and entries:
            print("a check failed, so %d further tests were not started" % len(entries))
            return
    pool.run(plan.tasks(entries), results, arguments.jobs, arguments.keep)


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
    arguments = options.parse()
    if not install_packages(arguments):
        print("0 passed, 1 failed")
        return 1
    if os.geteuid() == 0 and not (arguments.list or arguments.status) and not isolation.can_isolate() and isolation.closed_directories():
        if arguments.coverage:  # The report would be deleted with the copy.
            sys.exit("tests/run: --coverage needs a checkout that other users can enter; move %s to /opt" % TOP)
        return run_in_copy()
    changed = changed_files(arguments.changed) if arguments.changed else ()
    arguments.seed = choose_seed(arguments)
    if not arguments.status:
        print("size %s, seed %d, commit %s" % (arguments.size, arguments.seed, sources.describe_commit()), flush=True)
    os.environ.update(MUSTER_BUILD=arguments.build or os.path.join(TOP, "build"),
                      MUSTER_BUILD_SAN=arguments.build or os.path.join(TOP, "build-san"))
    settings.apply(arguments.size, arguments.seed, arguments.counts)
    cache = caches.enable()
    results = Results(allowed_skips(arguments.size))
    try:
        plain = coverage.configure() if arguments.coverage else meson.Tree(os.environ["MUSTER_BUILD"], PLAIN)
        sanitized = plain if arguments.build else meson.Tree(os.environ["MUSTER_BUILD_SAN"], SANITIZERS)
    except subprocess.CalledProcessError as failure:
        results.add(" ".join(failure.cmd), "FAIL", output=failure.stdout)
        return results.finish()
    entries, touched = selection.all_entries(plain, sanitized, arguments), selection.touched_suites(changed)
    record = open_record(cache, entries, arguments)
    if arguments.status:
        print(record.table())
        return 0
    if arguments.changed:
        report_touched(touched, arguments.size, arguments.changed)
    entries = [entry for entry in entries if selection.is_selected(entry, arguments, touched)]
    if not entries and arguments.only:
        sys.exit("tests/run: no test of size %s has %r in its name; --list shows the names" % (arguments.size, arguments.only))
    if not entries and arguments.part:
        sys.exit("tests/run: the part %s has no test of size %s; add --full" % (arguments.part, arguments.size))
    if arguments.resume:
        selected, entries = len(entries), [entry for entry in entries if record.verdict(entry) != "PASS"]
        print("%d of %d tests have already passed on this code" % (selected - len(entries), selected))
    check_tables(plain, results)
    if arguments.list:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        print("\n".join(sorted({entry.name for entry in entries})))
        return 1 if results.failures else 0
    os.environ.pop("MUSTER_LINT_CHANGED", None)
    if arguments.check and not arguments.as_ci:
        limit_linters(plain.directory)
    if arguments.coverage:
        coverage.reset_counters()
    run_tests(Plan(plain, sanitized, arguments, record), entries, results)
    if arguments.coverage:
        coverage.report(plain, results)
    if record:
        print(record.table())
    print("took %.0f s, %.0f s CPU, seed %d" % (time.monotonic() - started, sum(os.times()[:4]), arguments.seed))
    return results.finish(may_be_empty=arguments.resume or not entries)


if __name__ == "__main__":
    for number in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("tests/run: interrupted")
    except Exception:  # For example, a test file cannot be imported.
        traceback.print_exc()
        print("0 passed, 1 failed")
        sys.exit(1)

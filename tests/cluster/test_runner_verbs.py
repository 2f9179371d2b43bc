"""tests/run leads to every other runner."""
import os
import pathlib
import subprocess

from driver.settings import read_table
from harness import TOP, check, equal, test


@test(sizes="ci full", prolog=False, build="plain")
def test_runner_verbs(t):
    tests = pathlib.Path(TOP, "tests")
    missing = t.dir + "/unfinished-build"
    os.mkdir(missing)

    def run(*words):
        return subprocess.run([tests / "run", *words], capture_output=True, text=True, env=dict(os.environ, MUSTER_BUILD=missing))

    programs = {verb: tests / program for verb, program, _ in read_table("tests/verbs")}
    equal({path for path in tests.glob("*/**/run") if path.is_file()} - set(programs.values()), set(), "runners without a verb")
    listed = run("--help").stdout.split()
    equal([verb for verb, path in programs.items() if verb not in listed or not path.is_file()], [], "verbs that lead nowhere")
    check("--minutes" in run("fuzz", "--help").stdout, "a verb does not pass its arguments on")
    for verb in programs:
        helped = run(verb, "--help")
        check(helped.returncode == 0 and "usage:" in helped.stdout, "%s --help: %s", verb, helped)
    for verb in sorted(set(programs) - {"reference", "compare-day", "sites"}):  # These three build what they need.
        refused = run(verb)
        check(refused.returncode != 0 and missing in refused.stderr and "Traceback" not in refused.stderr,
              "%s without a build: %s", verb, refused)
    for words in ("planted", "--seeds", "0"), ("compare-faults", "--only", "("):
        refused = run(*words)
        check(refused.returncode == 2 and "%s: %s is not" % words[1:] in refused.stderr, "a bad argument: %s", refused)
    unknown = run("benhc")
    check(unknown.returncode == 2 and "benhc" in unknown.stderr and "bench-year" in unknown.stderr, "an unknown verb: %s", unknown)

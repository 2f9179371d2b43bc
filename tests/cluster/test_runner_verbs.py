"""tests/run leads to every other runner."""
import pathlib
import subprocess

from driver.settings import read_table
from harness import TOP, check, equal, test


@test(prolog=False, build="plain")
def test_runner_verbs(t):
    tests = pathlib.Path(TOP, "tests")

    def run(*words):
        return subprocess.run([tests / "run", *words], capture_output=True, text=True)

    programs = {verb: tests / program for verb, program, _ in read_table("tests/verbs")}
    equal({path for path in tests.glob("*/**/run") if path.is_file()} - set(programs.values()), set(), "runners without a verb")
    listed = run("--help").stdout.split()
    equal([verb for verb, path in programs.items() if verb not in listed or not path.is_file()], [], "verbs that lead nowhere")
    check("--minutes" in run("fuzz", "--help").stdout, "a verb does not pass its arguments on")
    unknown = run("benhc")
    check(unknown.returncode == 2 and "benhc" in unknown.stderr and "bench-year" in unknown.stderr, "an unknown verb: %s", unknown)

"""One test for each case file of the differential test in tests/compat."""
import os
import pathlib
import subprocess

from harness import TOP, check, test

COMPAT = pathlib.Path(TOP, "tests/compat")


def define(name):
    def compare_with_slurm(t):
        sample = [] if os.environ["MUSTER_TEST_SIZE"] == "full" else ["--sample", os.environ["MUSTER_TEST_SEED"]]
        ran = subprocess.run([COMPAT / "run", "--only", name, *sample], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, text=True)
        check(ran.returncode == 0, "%s", ran.stdout[-20000:])
        t.say("%s", ran.stdout.splitlines()[-1])

    compare_with_slurm.__name__ = "test_compat_" + name
    test(sizes="ci full", build="plain", seconds=1200, prolog=False)(compare_with_slurm)


for path in sorted(COMPAT.glob("cases/*")):
    if path.suffix in (".txt", ".py"):
        define(path.stem)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_compat_allocation(t):
    ran = subprocess.run([COMPAT / "allocation/run"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    check(ran.returncode == 0, "%s", ran.stdout[-20000:])
    t.say("%s", ran.stdout.splitlines()[-1])


@test(sizes="ci full", build="plain", seconds=1200, prolog=False)
def test_compat_generated(t):
    sample = [] if os.environ["MUSTER_TEST_SIZE"] == "full" else ["--sample", os.environ["MUSTER_TEST_SEED"]]
    ran = subprocess.run([COMPAT / "generated/run", *sample], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                         text=True)
    check(ran.returncode == 0, "%s", ran.stdout[-20000:])
    t.say("%s", ran.stdout.splitlines()[-1])


@test(sizes="ci full", build="plain", seconds=1200, prolog=False)
def test_compat_sequences(t):
    sample = [] if os.environ["MUSTER_TEST_SIZE"] == "full" else ["--sample", os.environ["MUSTER_TEST_SEED"]]
    ran = subprocess.run([COMPAT / "sequences/run", *sample], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                         text=True)
    check(ran.returncode == 0, "%s", ran.stdout[-20000:])
    t.say("%s", ran.stdout.splitlines()[-1])


@test(sizes="ci full", build="plain", seconds=1200, prolog=False, own_cpus=2)
def test_compat_signal_table(t):
    """The sample leaves out the cases that wait for a minute, or must act twice within a second."""
    sample = ["--only", "^(?!expire|warn|preempt grace|kill INT INT|press C C)", "--sample", "40", "--seed", os.environ["MUSTER_TEST_SEED"]]
    ran = subprocess.run([COMPAT / "signals/run", *(sample if os.environ["MUSTER_TEST_SIZE"] != "full" else [])], stdin=subprocess.DEVNULL,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    check(ran.returncode == 0, "%s", ran.stdout[-20000:])
    t.say("%s", ran.stdout.splitlines()[-1])

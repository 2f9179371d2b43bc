"""The comparisons and benchmarks that tests/pins.py judges."""
import os
import subprocess

from harness import TOP, Skip, equal, test


def run_verb(*words):
    ran = subprocess.run([TOP + "/tests/run", *words], stdin=subprocess.DEVNULL)
    equal(ran.returncode, 0, "the exit code of tests/run " + " ".join(words))


@test(sizes="full", build="plain", seconds=900, prolog=False, own_cpus=1)
def test_compare_queues(t):
    if not os.environ.get("MUSTER_SLURM_ROOT"):
        raise Skip("MUSTER_SLURM_ROOT is not set")
    run_verb("compare-queues")


@test(sizes="full", build="plain", seconds=1200, prolog=False, own_cpus=1)
def test_compare_faults(t):
    run_verb("compare-faults")


@test(sizes="full", build="plain", seconds=1200, prolog=False, own_cpus=2)
def test_bench_large_site(t):
    run_verb("bench", "--size", "full", "--only", "large_site")


@test(sizes="full", build="plain", seconds=120, prolog=False, own_cpus=1)
def test_bench_whole_cycle(t):
    run_verb("bench", "--size", "full", "--only", "whole_cycle")

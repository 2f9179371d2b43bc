"""Whole-cluster tests once more in a guest where cgroup v2 is all there is: the twelve jobs, more at size full, and with --long all about work on nodes."""
import os

import guest
from harness import check, equal, test

# The other files are about controllers and history, which know nothing of control groups.
ON_NODES = ("attach bcast cgroup_paths cgroups confined containers daily ends gpus groups hello het layout lost mpi node power preempt prolog shapes srun "
            "steps task_cgroups tools twelve update usage why").split()
FILES = {"fast": ["twelve"], "ci": ["twelve"], "full": ["cgroups", "confined", "task_cgroups", "twelve", "usage"], "long": ON_NODES}


@test(sizes="ci full", build="plain", seconds=600, host="network", prolog=False, own_cpus=1)
def test_guest_v2(t):
    full = os.environ["MUSTER_TEST_SIZE"] == "full"
    os.environ["MUSTER_BUILD_SAN"] = os.environ["MUSTER_BUILD"]
    command = ["tests/cluster/run", "--size", "full", "--jobs", "1", "--counts", "fast", "--seed", str(t.seed), "--files"] + FILES[os.environ["MUSTER_TEST_COUNTS"]]
    verdicts, line = [], ""
    for line in guest.lines(command, 5400 if full else 540):
        print("    guest| " + line, flush=True)
        verdicts.append(line.split(" ")[0])
    equal(line, guest.ENDED + "0", "the guest's last line")
    check("PASS" in verdicts, "nothing passed in the guest")
    t.say("%d passed, %d skipped", verdicts.count("PASS"), verdicts.count("SKIP"))


@test(sizes="full", build="plain", seconds=1900, host="network", prolog=False, own_cpus=1)
def test_exporters_under_systemd(t):
    """The cgroup paths of v2 under the shipped unit. A job exceeds its memory beside another, also in scopes with a wrong OOMPolicy."""
    line = ""
    for line in guest.lines(["python3", "-B", "tests/cluster/exporters_site.py"], 1800, systemd=True):
        print("    guest| " + line, flush=True)
    equal(line, guest.ENDED + "0", "the guest's last line")

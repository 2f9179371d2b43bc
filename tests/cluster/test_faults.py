"""The fault campaign of tests/faults, and its checks on planted violations."""
import dataclasses
import fcntl
import os
import pathlib
import random
import subprocess

from faults import checks, kinds, schedule
from faults.records import Excuses, Health, Job, Mark, Run, Session
from harness import TOP, check, equal, size, test

JOB = Job("a", 1, True, 10)
CHILD = Job("b", 2, True, 10, (JOB,))
START, END = Mark("start", "a", 0, "n1", 11, 1), Mark("end", "a", 0, "n1", 12)
DONE = Run("a", 1, 0, "COMPLETED", frozenset({"n1"}), "", 1)
LOST = DONE._replace(state="NODE_FAIL", failed_node="n1")
AGAIN = DONE._replace(restarts=1, state="RUNNING")
NONE, N1_LOST = Excuses(), Excuses(lost={"n1"})
RESTORED = Excuses(forgotten=[(9, 10.5)], skipped_ids=[range(1, 100)])
SRUN = Session("a", 1, 3, 10, (3, "done\n"))
RAN = [START, START._replace(event="ready"), END]
FAILED = DONE._replace(state="FAILED", exit_code="3:0")
READY = {"c1": (200, "ok"), "c2": (200, "ok")}
STALL = Health(1, "FAULT c1: its disk is stalled", READY | {"c1": (503, "disk_stalled")})
REFUSED = Health(1, "FAULT controller c1: connection refused", READY | {"c1": (None, "")})
NEW = {"old_state": None, "new_state": "PENDING", "final": False}
CANCEL = {"old_state": "PENDING", "new_state": "CANCELLED", "final": True}

# A check, its arguments, and part of the one violation that it must find; None if it must find none.
PLANTED = [
    (checks.records, ([JOB], [START, END], [DONE], NONE), None),
    (checks.records, ([JOB], [], [], NONE), "is lost"),
    (checks.records, ([JOB], [], [DONE._replace(name="b")], NONE), "is lost"),
    (checks.records, ([JOB], [START], [], Excuses(forgotten=[(9, 13)])), None),
    (checks.records, ([JOB], [], [], Excuses(forgotten=[(11, 13)])), "is lost"),
    (checks.records, ([], [START], [], RESTORED, [SRUN]), None),
    (checks.records, ([], [START._replace(id=100)], [], RESTORED, [SRUN]), "not recorded"),
    (checks.records, ([], [START._replace(time=60)], [], RESTORED, [SRUN]), "not recorded"),
    (checks.records, ([], [START], [], dataclasses.replace(RESTORED, forgotten=[(8, 9)]), [SRUN]), "not recorded"),
    (checks.records, ([], [START._replace(node="n2")], [DONE], RESTORED, [SRUN]), "not recorded"),
    (checks.records, ([JOB], [], [DONE, DONE._replace(id=2)], NONE), "one submission"),
    (checks.records, ([JOB], [START, START], [DONE], N1_LOST), "started twice"),
    (checks.records, ([JOB], [START, START._replace(restarts=1)], [DONE], NONE), "not recorded"),
    (checks.records, ([JOB], [START._replace(node="n2")], [DONE], NONE), "not recorded"),
    (checks.records, ([JOB], [START, START._replace(event="shared")], [DONE], N1_LOST), "GPU"),
    (checks.records, ([JOB], [START, START._replace(event="unplugged")], [DONE], NONE), "SPANK"),
    (checks.single_writers, ([JOB], {"a": [0, 0, 1, 1]}, N1_LOST), None),
    (checks.single_writers, ([JOB], {"a": [0, 1, 0, 1]}, N1_LOST), "wrote together"),
    (checks.single_writers, ([JOB], {"a": [1, 0]}, RESTORED), None),
    (checks.freezes, (["n1"], ["n1", "n2", "n3"], {"n1"}), None),
    (checks.freezes, (["n2"], ["n1", "n2", "n3"], {"n1"}), "froze"),
    (checks.freezes, (["n3"], ["n1", "n2", "n3"], {"n1", "n2"}), None),
    (checks.dependencies, ([JOB, CHILD], [START, END, Mark("start", "b", 0, "n1", 13)], [DONE], NONE), None),
    (checks.dependencies, ([JOB, CHILD], [START, Mark("start", "b", 0, "n1", 11.5), END], [DONE], NONE), "before the end"),
    (checks.dependencies, ([JOB, CHILD], [START, Mark("start", "b", 0, "n1", 13)], [LOST, AGAIN], NONE), "before the end"),
    (checks.dependencies, ([JOB, CHILD], [START, Mark("start", "b", 0, "n1", 13)], [LOST], NONE), None),
    (checks.outcomes, ([START], [DONE._replace(state="PREEMPTED"), AGAIN], NONE), "healthy and reachable"),
    (checks.outcomes, ([START], [DONE._replace(state="REQUEUED"), AGAIN], Excuses(failing={"n1"}, forgotten=[(9, 13)])), None),
    (checks.outcomes, ([START], [DONE._replace(state="REQUEUED"), AGAIN], Excuses(lost={"n1"}, forgotten=[(9, 13)])), "instead of"),
    (checks.outcomes, ([START], [DONE._replace(state="REQUEUED"), AGAIN], Excuses(failing={"n1"}, round_began=9)), "instead of"),
    (checks.requeued, ([JOB], [DONE._replace(state="PREEMPTED")]), "not requeued"),
    (checks.outcomes, ([START, END], [DONE], NONE), None),
    (checks.outcomes, ([START], [DONE], N1_LOST), "without reaching the end"),
    (checks.outcomes, ([START], [LOST, AGAIN], N1_LOST), None),
    (checks.outcomes, ([START], [LOST, AGAIN], Excuses(lost={"n2"}, broken={"n1"}, round_began=12)), "healthy and reachable"),
    (checks.outcomes, ([START], [LOST, AGAIN], Excuses(broken={"n1"}, round_began=10)), None),
    (checks.outcomes, ([START], [LOST, AGAIN], Excuses(accepted={LOST})), None),
    (checks.outcomes, ([START], [LOST, AGAIN], Excuses(accepted={LOST._replace(state="RUNNING")})), "healthy and reachable"),
    (checks.outcomes, ([], [DONE._replace(state="FAILED")], NONE), "healthy and reachable"),
    (checks.outcomes, ([START], [DONE._replace(state="FAILED")], N1_LOST), "instead of NODE_FAIL"),
    (checks.outcomes, ([START], [LOST._replace(failed_node=""), AGAIN], N1_LOST), "FailedNode"),
    (checks.session_results, ([SRUN], RAN, [FAILED], NONE), None),
    (checks.session_results, ([SRUN], RAN, [DONE._replace(state="CANCELLED")], NONE), "recorded as CANCELLED 0:0"),
    (checks.session_results, ([SRUN], RAN, [FAILED._replace(exit_code="1:0")], NONE), "recorded as FAILED 1:0"),
    (checks.session_results, ([dataclasses.replace(SRUN, result=(3, ""))], RAN, [FAILED], NONE), "exit code and output"),
    (checks.session_results, ([dataclasses.replace(SRUN, result=(1, "done\n"))], RAN, [FAILED], NONE), "exit code and output"),
    (checks.session_results, ([SRUN], RAN[:2], [LOST], N1_LOST), None),
    (checks.session_results, ([SRUN], RAN, [DONE], N1_LOST), "did not succeed"),
    (checks.session_results, ([dataclasses.replace(SRUN, result=(0, ""))], RAN[:2], [LOST], N1_LOST), "exited with 0"),
    (checks.sessions_exited, ([SRUN, dataclasses.replace(SRUN, name="b", result=None)],), "b does not exit"),
    (checks.gpus_freed, ({"n1": 2, "n2": 2}, {"n1": 2, "n2": 1}), "n2 has 2 GPUs"),
    (checks.requeued, ([JOB], [LOST]), "not requeued"),
    (checks.requeued, ([JOB], [LOST, AGAIN]), None),
    (checks.finished, ([DONE._replace(state="REQUEUED")], 60), "stays REQUEUED"),
    (checks.nodes, ({"n1": ("mixed", ""), "n2": ("drained", "x")},), "n2 is drained"),
    (checks.nodes, ({"n1": ("idle*", "")},), "n1 is idle*"),
    (checks.progress, (["a"], [START._replace(event="ready")], ""), None),
    (checks.progress, (["a"], [START], ""), "do not run"),
    (checks.finished, ([DONE, AGAIN], 60), "stays RUNNING"),
    (checks.finished, ([DONE._replace(elapsed=3600)], 60), "ran for 3600 s"),
    (checks.agreement, ({"c1": "1\n", "c2": "1\n"},), None),
    (checks.agreement, ({"c1": "1\n2\n", "c2": "1\n"},), "differs"),
    (checks.reported, (STALL, kinds.STALLED, ["c1"], ""), None),
    (checks.reported, (STALL._replace(code=0), kinds.STALLED, ["c1"], ""), "doctor does not"),
    (checks.reported, (STALL._replace(findings="FAULT c2: its disk is stalled"), kinds.STALLED, ["c1"], ""), "doctor does not"),
    (checks.reported, (STALL._replace(ready=READY | {"c2": (503, "disk_stalled")}), kinds.STALLED, ["c1"], ""), "/readyz does not"),
    (checks.reported, (REFUSED, kinds.STALLED, ["c1"], ""), None),
    (checks.reported, (REFUSED._replace(code=0), kinds.ABSENT, ["c1"], ""), "doctor does not"),
    (checks.reported, (REFUSED._replace(findings=REFUSED.findings + "; no quorum"), kinds.NO_QUORUM, ["c1"], ""), "/readyz does not"),
    (checks.clean, (Health(0, "warning old", READY), "warning old"), None),
    (checks.clean, (Health(0, "warning new", READY), "warning old"), "warning new"),
    (checks.clean, (Health(0, "", STALL.ready),), "/readyz of c1"),
    (checks.followed, ({"1": [NEW, CANCEL]}, {"1": "CANCELLED"}), None),
    (checks.followed, ({"1": [NEW]}, {"1": "CANCELLED"}), "PENDING by its events"),
    (checks.followed, ({}, {"1": "PENDING"}), "None by its events"),
    (checks.followed, ({"1": [NEW]}, {}), "None in sacct"),
    (checks.followed, ({"1": [NEW, CANCEL, CANCEL]}, {"1": "CANCELLED"}), "was CANCELLED"),
    (checks.followed, ({"1": [NEW, CANCEL | {"final": False}]}, {"1": "CANCELLED"}), "was PENDING"),
    (checks.followed, ({"1": [CANCEL]}, {"1": "CANCELLED"}), "was None"),
    (checks.followed, ({"1": [CANCEL], "3": [NEW]}, {"1": "CANCELLED", "2": "FAILED", "3": "FAILED"}, 3), "job 3 is PENDING"),
]


@test(build="plain", prolog=False)
def test_fault_checks(t):
    for function, arguments, expected in PLANTED:
        found = [str(violation) for violation in function(*arguments)]
        check(len(found) == bool(expected) and all(expected in text for text in found),
              "%s%s: expected %r, found %s", function.__name__, arguments, expected, found)


@test(sizes="ci full", build="plain", prolog=False)
def test_fault_schedule(t):
    """A seed gives the same faults again, every kind occurs, and faults that claim one part never overlap."""
    def plan():
        draw = random.Random(t.seed)
        return [schedule.plan_round(kinds.KINDS, ["c1", "c2", "c3"], ["n1", "n2", "n3"], draw) for _ in range(1000)]
    rounds = plan()
    equal(*([(str(fault), fault.start) for faults in planned for fault in faults] for planned in (rounds, plan())), "two plans of one seed")
    equal({fault.kind for faults in rounds for fault in faults}, set(kinds.KINDS), "the kinds drawn")
    for first, second in ((a, b) for faults in rounds for k, b in enumerate(faults) for a in faults[:k] if a.claims & b.claims):
        check(first.start + first.duration < second.start, "%s overlaps %s", first, second)


@test(build="plain", prolog=False)
def test_fault_job_notices_a_shared_gpu(t):
    work = pathlib.Path(t.dir, "jobs")
    work.mkdir()
    with open(work / "gpu.n1.0", "w") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        for gpu in "01":
            env = dict(os.environ, SLURM_JOB_NAME="on" + gpu, SLURM_JOB_GPUS=gpu, SLURMD_NODENAME="n1", SLURM_JOB_NUM_NODES="1")
            subprocess.run(["sh", TOP + "/tests/faults/job.sh", t.dir, work / "gate"], env=env, check=True)
    equal([line.split()[1] for line in (work / "marks").read_text().splitlines() if line.startswith("shared")], ["on0"], "who complained")


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_fault_campaign(t):
    """CI repeats one schedule, so that a failure points to the change under test. Size full searches with new ones."""
    words = [os.path.join(TOP, "tests/faults/run"), "--seed", "SEED", "--minutes", size("fault_minutes"), "--jobs", 3]
    campaign = subprocess.run([os.path.join(TOP, "tests/seeded"), *map(str, words)], env=dict(os.environ, TMPDIR=t.dir))
    equal(campaign.returncode, 0, "the campaign's exit code")

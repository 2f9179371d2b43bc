"""The five checks, as pure functions of what was observed. Each yields its violations."""
import collections
import re

import job_states

from . import limits
from .records import Violation

ACTIVE = {"PENDING", "RUNNING"}
PREEMPTIBLE = "scavenger"  # the start of the names of the jobs that may be preempted
INTERACTIVE = "interactive"  # and of those of srun and salloc
IN_SERVICE = {"idle", "mixed", "allocated", "completing", "planned"}


def is_late_step(mark, excuses):
    """An allocation that was granted before a restore can still start a step, until its node hears of the restore."""
    return any(mark.id in ids for ids in excuses.skipped_ids) and excuses.is_forgotten(mark.time, limits.NODE_TIMEOUT)


def records(jobs, marks, runs, excuses, sessions=()):
    """Check 1. Read JOBS and MARKS before RUNS."""
    ids = collections.defaultdict(set)
    for run in runs:
        ids[run.name].add(run.id)
    for job in jobs:
        if job.id in ids[job.name]:
            continue
        if excuses.is_forgotten(job.time):
            excuses.note("jobs that a restore discarded", job.name)
        else:
            yield Violation(1, "the acknowledged job %d (%s) is lost" % (job.id, job.name))
    holders = {}
    for job in jobs:
        if holders.setdefault(job.id, job.name) != job.name:
            yield Violation(1, "the job ID %d was issued to both %s and %s" % (job.id, holders[job.id], job.name))
    for name in (name for name in ids if len(ids[name]) > 1):
        yield Violation(1, "one submission of %s made the jobs %s" % (name, sorted(ids[name])))
    recorded = {(run.name, run.restarts, node) for run in runs for node in run.nodes}
    discarded = {session.name for session in sessions if excuses.is_forgotten(session.time) and not ids[session.name]}
    started = set()
    for mark in marks:
        if mark.event == "shared":
            yield Violation(1, "%s got a GPU of %s that another run holds" % (mark.name, mark.node))
        if mark.event == "unplugged":
            yield Violation(1, "a task of %s on %s ran without the required SPANK plugin" % (mark.name, mark.node))
        if mark.event != "start" or excuses.is_forgotten(mark.time):
            continue
        if (mark.name, mark.restarts) in started:
            yield Violation(1, "run %d of %s started twice" % (mark.restarts, mark.name))
        elif mark.name in discarded and is_late_step(mark, excuses):
            excuses.note("steps of discarded allocations", mark.name)
        elif (mark.name, mark.restarts, mark.node) not in recorded:
            yield Violation(1, "run %d of %s on %s is not recorded" % (mark.restarts, mark.name, mark.node))
        started.add((mark.name, mark.restarts))


def single_writers(jobs, writes, excuses):
    """Check 1: a run does not write after its successor has begun to. A restore numbers the runs anew."""
    for job in (job for job in jobs if writes.get(job.name, []) != sorted(writes.get(job.name, []))):
        if any(job.time <= last for _, last in excuses.forgotten):
            excuses.note("writes across a restore", job.name)
        else:
            yield Violation(1, "two runs of job %d (%s) wrote together" % (job.id, job.name))


def freezes(frozen, nodes, faulty):
    """Check 2: no fault of the controllers alone freezes a job. FAULTY are the NODES that had a fault of their own.

    Where that is half of them, the others have too few witnesses."""
    if 2 * len(faulty) < len(nodes):
        for node in sorted(set(frozen) - set(faulty)):
            yield Violation(2, "the healthy node %s froze its jobs" % node)


def dependencies(jobs, marks, runs, excuses):
    """Check 1: no job starts before a job that it depends on has completed, unless that one ends in another way."""
    completed = {(run.name, run.restarts) for run in runs if run.state == "COMPLETED"}
    ends = {mark.name: mark.time for mark in marks if mark.event == "end" and (mark.name, mark.restarts) in completed}
    ends |= {name: float("inf") for name, run in last_runs(runs).items() if run.state == "RUNNING"}
    starts = {mark.name: mark.time for mark in reversed(marks) if mark.event == "start"}
    for job in (job for job in jobs if job.name in starts and not excuses.is_forgotten(starts[job.name])):
        for parent in job.parents:
            if not excuses.is_forgotten(parent.time) and starts[job.name] < ends.get(parent.name, 0):
                yield Violation(1, "%s started before the end of %s, which it depends on" % (job.name, parent.name))


def last_runs(runs):
    return {run.name: run for run in sorted(runs, key=lambda run: run.restarts)}


def outcomes(marks, runs, excuses):
    """Check 2, for batch jobs. Read RUNS before MARKS."""
    marked = {(mark.event, mark.name, mark.restarts): mark.time for mark in marks}
    last = last_runs(runs)
    batch = [run for run in runs if not run.name.startswith(INTERACTIVE)]
    for run in (run for run in batch if run.state not in ACTIVE and run not in excuses.accepted):
        what = "run %d of job %d (%s) on %s ended as %s" % (run.restarts, run.id, run.name, ",".join(sorted(run.nodes)), run.state)
        start, end = (marked.get((event, run.name, run.restarts)) for event in ("start", "end"))
        is_last = run is last[run.name]
        lost = run.nodes & excuses.may_lose(start)
        if start and excuses.is_forgotten(start) and run.nodes & (excuses.broken | excuses.failing):
            start = None  # A restore discarded that start. A later run has the same number, and its launch may have failed.
        if run.state == "COMPLETED":
            if not end:
                yield Violation(2, what + " without reaching the end of its script")
        elif run.state == "PREEMPTED" and run.name.startswith(PREEMPTIBLE):
            continue
        elif not start and (not is_last or run.state == "REQUEUED" or run.nodes & (excuses.broken | excuses.failing)):
            excuses.note("failed launches", run.name, run.restarts)  # It was repeated, or had a reason to fail.
        elif not (lost or (run.name, run.restarts) in excuses.forgotten_ends):
            yield Violation(2, what + ", although its nodes were healthy and reachable")
        elif run.state == "FAILED" and lost and len(run.nodes) > 1 and excuses.is_rewound():
            # A restore kept the failure of the script, and discarded the later report of the lost node.
            excuses.note("runs that a restore left FAILED", run.name, run.restarts)
        elif run.state != "NODE_FAIL":
            yield Violation(2, what + " instead of NODE_FAIL")
        elif run.failed_node not in (run.nodes if excuses.is_rewound() else lost):  # After a restore, all of them lack the run.
            yield Violation(2, what + " with FailedNode=" + run.failed_node)


def session_results(sessions, marks, runs, excuses):
    """Check 2, for srun and salloc that have exited. One that started no task may have been refused."""
    marked = {(mark.event, mark.name): mark.time for mark in reversed(marks)}
    last = last_runs(runs)
    for session in sessions:
        run, start = last.get(session.name), marked.get(("ready", session.name))
        if run and run.state == "COMPLETED" and (session.code or ("end", session.name) not in marked):
            yield Violation(2, "%s is recorded as COMPLETED, although its task did not succeed" % session.name)
        elif session.result[0] == 0 and ("end", session.name) not in marked:
            yield Violation(2, "%s exited with 0, although its task did not end" % session.name)
        if not start:
            excuses.note("interactive jobs that never started", session.name)
            continue
        if not run or excuses.is_forgotten(start) or (session.name, 0) in excuses.forgotten_ends:
            excuses.note("interactive results that a restore discarded", session.name)
            continue
        if run.nodes & excuses.may_lose(marked.get(("start", session.name), float("inf"))):
            excuses.note("interactive jobs on lost nodes", session.name)
            continue
        expected = (session.code, "done\n" * session.tasks)
        record = ("FAILED" if session.code else "COMPLETED", "%d:0" % session.code)
        if session.result != expected:
            yield Violation(2, "%s has the exit code and output %r instead of %r" % (session.name, session.result, expected))
        elif (run.state, run.exit_code) != record:
            yield Violation(2, "%s is recorded as %s %s instead of %s %s" % (session.name, run.state, run.exit_code, *record))


def requeued(jobs, runs):
    """Check 2: a job that lost a node or was preempted gets another run.

    That has a record only when the other nodes have confirmed the end."""
    last = last_runs(runs)
    for job in jobs:
        if job.requeue and job.name in last and last[job.name].state in ("NODE_FAIL", "PREEMPTED"):
            yield Violation(2, "job %d (%s) ended as %s and was not requeued" % (job.id, job.name, last[job.name].state))


def nodes(states):
    """Check 2, for nodes. STATES is {node: (state, reason)}."""
    for node, (state, reason) in states.items():
        if state.rstrip("-+") not in IN_SERVICE:
            yield Violation(2, "the healthy node %s is %s: %s" % (node, state, reason))


def progress(names, marks, when):
    """Check 3: the new jobs NAMES really run."""
    missing = set(names) - {mark.name for mark in marks if mark.event == "ready"}
    if missing:
        yield Violation(3, "%s, the new jobs %s do not run" % (when, " ".join(sorted(missing))))


def finished(runs, age):
    """Check 3: jobs that have nothing left to wait for end. AGE is that of the cluster."""
    for run in runs:
        if run.state in ACTIVE or (run.state == "REQUEUED" and run is last_runs(runs)[run.name]):
            yield Violation(3, "job %d (%s) stays %s" % (run.id, run.name, run.state))
        elif run.elapsed > age + 10:
            yield Violation(3, "job %d (%s) ran for %d s in a cluster that is %d s old" % (run.id, run.name, run.elapsed, age))


def sessions_exited(sessions):
    """Check 3: srun and salloc exit when they have nothing left to wait for."""
    for session in (session for session in sessions if not session.result):
        yield Violation(3, "the command of %s does not exit" % session.name)


def gpus_freed(used, most):
    """Check 3. MOST is {node: the GPUs of the jobs that still run there}, and USED the same as sinfo shows it."""
    for node in (node for node in most if used[node] > most[node]):
        yield Violation(3, "%s has %d GPUs in use, but its jobs have %d" % (node, used[node], most[node]))


def agreement(outputs):
    """Check 3. OUTPUTS is {controller: its sacct}."""
    if len(set(outputs.values())) > 1:
        lines = {name: set(text.splitlines()) for name, text in outputs.items()}
        common = set.intersection(*lines.values())
        yield Violation(3, "the controllers' sacct differs: %s" % {name: sorted(own - common)[:3] for name, own in lines.items()})


def reported(health, alarm, targets, when):
    """Check 4, during a fault. ALARM is a kinds.Alarm."""
    # The fault can hit a controller as it starts, before it can say more than that it is not serving.
    if health.code and not alarm.anywhere and any(
            re.search("FAULT.*controller %s.*(refused|does not answer)" % name, health.findings)
            and (health.ready[name][0] is None or health.ready[name][1].strip() == "starting") for name in targets):
        return
    pattern = re.compile(alarm.doctor.replace("TARGET", "(%s)" % "|".join(targets)), re.I)
    if health.code is None or (alarm.fails and health.code == 0) or not pattern.search(health.findings):
        yield Violation(4, "%s, doctor does not report /%s/: exit code %s, %r" % (when, pattern.pattern, health.code, health.findings))
    answers = [answer for name, answer in health.ready.items() if alarm.anywhere or name in targets]
    if alarm.ready and not any(status == 503 and re.search(alarm.ready, body, re.I) for status, body in answers):
        yield Violation(4, "%s, /readyz does not report /%s/: %s" % (when, alarm.ready, health.ready))


def clean(health, usual=""):
    """Check 4, after healing. USUAL holds the warnings that the cluster had before any fault."""
    if health.code != 0 or set(health.findings.splitlines()) - set(usual.splitlines()):
        yield Violation(4, "after healing, doctor has exit code %s and reports %r" % (health.code, health.findings))
    for name, (status, body) in health.ready.items():
        if status != 200:
            yield Violation(4, "after healing, /readyz of %s answers %s %r" % (name, status, body))


def followed(changes, states, first_id=0):
    """Check 5, for the jobs from FIRST_ID on. The other arguments are those of job_states.mistakes."""
    def later(jobs):
        return {job: value for job, value in jobs.items() if int(job_states.family(job)) >= first_id}
    for mistake in job_states.mistakes(later(changes), later(states)):
        yield Violation(5, mistake)

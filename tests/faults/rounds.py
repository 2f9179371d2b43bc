"""Runs rounds on one cluster: inject faults under load, heal them, apply the checks."""
import collections
import contextlib
import random
import threading

import job_states
from harness import equal

from . import checks, limits, observe
from .listener import Listener
from .records import Violation, now
from .testbed import Stopped
from .workload import Workload

SUBMIT_EVERY_SEC = 3


def require(violations):
    for violation in violations:
        raise violation


class Rounds:
    def __init__(self, bed, draw):
        self.bed, self.draw = bed, draw
        self.work = bed.work = Workload(bed)
        self.errors, self.judged = [], set()
        self.counts, self.totals = collections.Counter(), collections.Counter()
        bed.totals = self.totals
        self.usual_warnings = ""
        self.listener, self.first_followed_id = None, 0

    def spawn(self, function, *arguments):
        def guarded():
            try:
                function(*arguments)
            except Stopped:
                pass
            except Exception as error:
                self.errors.append(error)
                self.bed.stopping.set()
        thread = threading.Thread(target=guarded, daemon=True)
        thread.start()
        return thread

    def check_during(self, fault, faults):
        """Prolongs a lasting fault until it is reported and, if it is the last one and can be tolerated, until new jobs run."""
        bed, kind, when = self.bed, fault.kind, "during %s" % fault
        if kind.alarm and fault.duration >= kind.alarm.after_sec:
            def alarm():
                found = list(checks.reported(observe.health(bed), kind.alarm, fault.targets, when))
                # One fault can hide another, so two that wait for their alarms would wait for ever. The one planned first goes on.
                if found and any(other.began and not other.ended for other in faults[:faults.index(fault)]):
                    bed.excuses.note("alarms that another fault hid", fault)
                    return []
                self.totals["alarms seen"] += not found
                return found
            bed.eventually(alarm, 2)
        is_alone = all(other is fault or (other.ended and "data!" not in other.claims) for other in faults)
        if is_alone and fault.duration >= limits.LASTING and len(bed.controllers()) >= kind.tolerated_by:
            self.work.probe(self.work.usable_nodes(fault.targets if kind.target == "node" else ()), when)
            self.totals["probes during a fault"] += 1

    def run_fault(self, fault, faults):
        bed = self.bed
        bed.sleep(fault.start)
        while not all(other.ended for other in fault.after):
            bed.sleep(0.2)
        bed.note("inject %s" % fault)
        fault.began = now()
        bed.busy_until = max(bed.busy_until, now() + fault.duration)
        with contextlib.contextmanager(fault.kind.inject)(bed, fault):
            bed.busy_until = max(bed.busy_until, now() + fault.duration)
            bed.sleep(fault.duration)
            self.check_during(fault, faults)
        if fault.kind.harms:
            fault.kind.harms(bed.excuses, fault.targets, now() - fault.began)
        fault.ended = now()
        bed.busy_until = max(bed.busy_until, now())
        bed.note("healed %s" % fault)
        self.counts[fault.kind.name] += 1

    def run(self, faults):
        self.bed.excuses.round_began = now()
        freezes = observe.freezes(self.bed)
        threads = [self.spawn(self.run_fault, fault, faults) for fault in faults]
        draw, clients = random.Random(self.draw.random()), []
        for thread in threads:
            while thread.is_alive() and not self.errors:
                clients = [client for client in clients if client.is_alive()]
                if len(clients) < 3:
                    clients.append(self.spawn(self.work.submit_short, random.Random(draw.random())))
                thread.join(draw.uniform(0.5, 1.5) * SUBMIT_EVERY_SEC)
        require(self.errors)
        for client in clients:
            client.join()
        require(self.errors)
        self.totals["overlapping faults"] += sum(any(a is not b and a.began < b.ended and b.began < a.ended for b in faults)
                                                 for a in faults)
        self.check_healed()
        self.check_freezes(freezes, faults)

    def check_freezes(self, before, faults):
        frozen = [node for node, count in observe.freezes(self.bed).items() if count > before[node]]
        require(checks.freezes(frozen, self.bed.nodes, {fault.target for fault in faults if fault.kind.target == "node"}))
        self.totals["nodes that froze their jobs"] += len(frozen)

    def nodes_in_service(self):
        """Resumes the nodes that a fault took out, as their operator would. The others must be in service by themselves."""
        bed = self.bed
        states = observe.nodes(bed)
        for node in sorted(bed.excuses.lost | bed.excuses.broken):
            if states[node][0].startswith(("down", "drain")) and "*" not in states[node][0]:
                bed.note("resume %s, which is %s: %s" % (node, *states[node]))
                bed.run("scontrol", "update", "nodename=" + node, "state=resume")
        return checks.nodes(states)

    def release_held_jobs(self, runs):
        """As in Slurm, a failed Prolog holds its job."""
        if self.bed.excuses.failing or self.bed.excuses.broken:
            for job in {run.id for run in runs if run.state in ("REQUEUED", "NODE_FAIL")}:
                self.bed.run("scontrol", "release", str(job))

    def clear_suspicions(self, runs):
        """A node where a fault made a launch fail stays suspect for ten minutes, unless its operator resumes it.

        By now every node has returned to service and runs jobs."""
        excuses = self.bed.excuses
        older = {(mark.name, mark.restarts) for mark in self.work.marks() if mark.event == "ready" and mark.time < excuses.round_began}
        failed = {node for run in runs if run.state not in checks.ACTIVE | {"COMPLETED"} and (run.name, run.restarts) not in older
                  for node in run.nodes}
        # So does one where a user's mistake made launches fail, if the array was cancelled before it had met three nodes.
        refused = set(self.bed.insist("sinfo", "-hN", "-t", "suspect", "-o", "%N").split())
        for node in sorted(excuses.broken | excuses.failing | refused | (excuses.lost & failed)):
            self.bed.insist("scontrol", "update", "nodename=" + node, "state=resume")

    def new_runs(self):
        return [run for run in observe.runs(self.bed) if run.name not in self.judged]

    def check_outcomes(self):
        runs = self.new_runs()
        require(checks.outcomes(self.work.marks(), runs, self.bed.excuses))
        return runs

    def check_sessions(self, runs):
        sessions, marks = self.work.ending_sessions(), self.work.marks()
        require(checks.session_results(sessions, marks, runs, self.bed.excuses))
        self.work.judged_sessions += sessions
        self.work.sessions = [session for session in self.work.sessions if session not in sessions]
        self.totals["interactive jobs"] += len({mark.name for mark in marks} & {session.name for session in sessions})

    def listen(self):
        self.listener = Listener(self.bed)
        self.spawn(self.listener.run)

    def check_listener(self):
        def compare():
            changes = job_states.by_job(list(self.listener.events))
            self.totals["jobs followed by events"] = len(changes)
            return checks.followed(changes, observe.states(self.bed, changes), self.first_followed_id)
        if self.listener.generation != self.bed.generation:  # As the manual says, it then starts over.
            self.listener.close()
            self.listen()
            if not self.bed.has_all_events:  # The long jobs were submitted after the recovery that discarded events.
                self.first_followed_id = min(job.id for job in self.work.jobs if job.name in self.work.long_jobs)
        self.bed.eventually(compare)
        self.listener.start_round()

    def check_healed(self):
        bed, work = self.bed, self.work

        def work_goes_on():
            yield from self.nodes_in_service()
            yield from checks.progress(work.long_jobs, work.marks(), "after healing")
            runs = [run for run in self.new_runs() if run.name not in work.long_jobs]
            self.release_held_jobs(runs)
            yield from checks.requeued(work.jobs, runs)
            yield from checks.finished(runs, now() - bed.born)
            yield from checks.sessions_exited(work.ending_sessions())
            yield from checks.gpus_freed(observe.gpus_in_use(bed), work.long_jobs_gpus())
        self.check_outcomes()
        bed.eventually(self.nodes_in_service, 1)
        # A command that gave up without a quorum may have left an allocation, which can start as late as now.
        started = {mark.name for mark in work.marks()}
        if any(session.result and session.name not in started for session in work.sessions):
            bed.busy_until = max(bed.busy_until, now() + limits.UNCLAIMED)
        work.replace_long_jobs(self.draw)
        bed.sleep(0.5)
        bed.eventually(work_goes_on, 1)
        bed.eventually(lambda: checks.agreement(observe.accounting(bed)), 1)
        bed.excuses.skipped_ids = observe.skipped_ids(bed)
        require(checks.records(work.jobs, work.marks(), observe.runs(bed), bed.excuses, work.judged_sessions + work.sessions))
        require(checks.single_writers(work.jobs, work.writes(), bed.excuses))
        runs = self.check_outcomes()
        self.check_sessions(runs)
        require(checks.dependencies(work.jobs, work.marks(), observe.runs(bed), bed.excuses))
        ended = {run.name for run in runs} - set(work.long_jobs)
        self.totals["preemptions"] += sum(run.state == "PREEMPTED" for run in runs if run.name in ended)
        self.totals["jobs with dependencies"] += sum(bool(job.parents) for job in work.jobs if job.name in ended)
        self.judged |= ended
        bed.excuses.accepted.update(runs)
        if self.listener:
            self.check_listener()
        self.clear_suspicions(runs)
        bed.eventually(lambda: checks.clean(observe.health(bed), self.usual_warnings), 2)
        require(Violation(3, "a program crashed: " + line) for line in bed.errors())
        bed.excuses.end_round()
        bed.note("all checks passed")

    def begin(self):
        self.listen()
        self.usual_warnings = observe.health(self.bed).findings
        self.check_healed()
        equal(len(list(self.work.directory.glob("gpu.*"))), len(self.bed.nodes) + 1, "GPUs that the first jobs have locked")

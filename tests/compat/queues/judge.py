"""Compares two outcomes of a queue with a planner of its own, which takes the jobs in order of priority."""
import dataclasses
import itertools
import math
import re

import pins
from workload import GPUS, NODES

VERDICTS = ("equal", "no worse", "better", "worse")
PINNED_SEEDS = range(520001, 520031)
STANDARD_ERRORS = 3


@dataclasses.dataclass
class Comparison:
    """A verdict on Muster. Only the difference that decided it is set, and it is negative if Muster is better."""
    verdict: str
    reason: str = ""
    more_gpus: int = 0
    later_minutes: int = 0


def expand(hostlist):
    ranges = re.findall(r"(\d+)(?:-(\d+))?", hostlist)
    return ["n%d" % number for first, last in ranges for number in range(int(first), int(last or first) + 1)]


class Outcome:
    def __init__(self, queue, listing):
        listed = {(name, int(task) if task.isdigit() else 0): expand(nodes)
                  for name, task, nodes in map(str.split, listing.splitlines())}
        self.places = {job: listed[job.key] for job in queue.running + queue.waiting if job.key in listed}
        self.started = {job for job in queue.waiting if job in self.places}
        self.victims = {job for job in queue.running if job not in self.places}
        self.lost_gpus = sum(job.nodes * job.gpus for job in self.victims)
        self.start_minutes = plan(queue, self.places)
        self.wait_minutes = sum(self.start_minutes[job] for job in queue.waiting)

    def describe(self, job):
        if job in self.places:
            return "runs on " + ",".join(self.places[job])
        return "preempted" if job in self.victims else "at %d min" % self.start_minutes[job]


def fits(uses, job, start):
    """USES are the (start, end, GPUs) of one node. Their sum is highest where one of them begins."""
    moments = [start] + [begin for begin, _, _ in uses if start < begin < start + job.minutes]
    return all(sum(gpus for begin, end, gpus in uses if begin <= moment < end) + job.gpus <= GPUS for moment in moments)


def plan(queue, places):
    """The minute at which each waiting job starts, if all jobs run to their limits."""
    uses = {node: [(0, job.minutes, job.gpus) for job, nodes in places.items() if node in nodes] for node in NODES}
    starts = dict.fromkeys(places, 0)
    for job in queue.waiting:
        if job in places:
            continue
        for start in sorted({0, *(end for _, end, _ in itertools.chain(*uses.values()))}):
            nodes = [node for node in NODES if fits(uses[node], job, start)]
            if len(nodes) >= job.nodes:
                break
        nodes.sort(key=lambda node: -sum(gpus for begin, end, gpus in uses[node] if begin <= start < end))
        for node in nodes[:job.nodes]:
            uses[node].append((start, start + job.minutes, job.gpus))
        starts[job] = max(start, 1)  # A job that was left waiting beside free GPUs has not started.
    return starts


def mean_wait(queues, outcomes):
    """In minutes, over the waiting jobs of all queues."""
    return sum(outcome.wait_minutes for outcome in outcomes) / sum(len(queue.waiting) for queue in queues)


def names(jobs):
    return ", ".join(sorted(str(job).partition(":")[0] for job in jobs)) or "none"


def compare(queue, slurm, muster):
    """The jobs that may preempt count first, then the victims, then the other jobs."""
    if (slurm.started, slurm.victims) == (muster.started, muster.victims):
        return Comparison("equal")
    facts = "only Slurm starts %s, only Muster %s" % (names(slurm.started - muster.started), names(muster.started - slurm.started))
    waits = [(job, slurm.start_minutes[job], muster.start_minutes[job]) for job in queue.waiting]
    job, theirs, ours = next((wait for wait in waits if wait[1] != wait[2]), (None, 0, 0))
    if slurm.lost_gpus != muster.lost_gpus and not (job and job.qos == "high"):
        reason = "the victims hold %d GPUs, Slurm's %d; %s" % (muster.lost_gpus, slurm.lost_gpus, facts)
        more_gpus = muster.lost_gpus - slurm.lost_gpus
        return Comparison("better" if more_gpus < 0 else "worse", reason, more_gpus=more_gpus)
    if slurm.started == muster.started:
        return Comparison("no worse", "the same starts, and other victims with as many GPUs")
    if job:
        reason = "the first job whose start differs is %s, at minute %d against Slurm's %d; %s" % (names([job]), ours, theirs, facts)
        return Comparison("better" if ours < theirs else "worse", reason, later_minutes=ours - theirs)
    return Comparison("no worse", facts)


def judge_run(comparisons, theirs, ours):
    """COMPARISONS are by seed. THEIRS and OURS are Slurm's and Muster's outcomes of the same queues.

    Each system wins some queues by chance. So other queues than the pinned ones count only in the totals, which may then exceed
    Slurm's by what chance explains. If a difference is as likely to have either sign, the standard error of the sum is their norm."""
    judgement = pins.Judgement("compare-queues")
    for seed, comparison in comparisons.items():
        if seed in PINNED_SEEDS:
            judgement.at_most(str(seed), "more GPUs preempted", comparison.more_gpus, 0)
            judgement.at_most(str(seed), "minutes later", comparison.later_minutes, 0)
    differences = {
        "more worse queues than better ones": [{"worse": 1, "better": -1}.get(each.verdict, 0) for each in comparisons.values()],
        "more GPUs preempted": [muster.lost_gpus - slurm.lost_gpus for slurm, muster in zip(theirs, ours)],
        "more minutes of waiting": [muster.wait_minutes - slurm.wait_minutes for slurm, muster in zip(theirs, ours)],
    }
    if set(comparisons) == set(PINNED_SEEDS):
        for figure, values in differences.items():
            judgement.at_most("total", figure, sum(values), 0)
        judgement.reject_unknown_pins()
    else:
        for figure, values in differences.items():
            judgement.at_most("total of a sample", figure, sum(values), STANDARD_ERRORS * math.hypot(*values))
    return judgement

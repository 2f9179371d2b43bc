"""Brute force: when a job fits among others. It tries every time at which something ends, on every node."""
import collections
import itertools
import math

from layout import CPUS, GPUS

# What a running job, a plan or a reservation holds on each of its nodes.
Hold = collections.namedtuple("Hold", "nodes start end gpus cpus")


def run_hold(run):
    return Hold(run.nodes, run.start, run.start + run.job.time_limit, run.job.gpus, run.job.cpus)


def plan_hold(waiting):
    plan, job = waiting.plan, waiting.job
    return Hold(plan.nodes, plan.start, plan.start + job.time_limit, job.gpus, job.cpus)


def level(site, job):
    """A job may preempt those of a lower level."""
    if not site.preemption:
        return 0
    return job.qos if site.preemption == "qos" else job.partition.tier


def has_room(job, holds, start):
    """Whether JOB fits beside the HOLDS of one node."""
    for time in {max(hold.start, start) for hold in holds}:
        present = [hold for hold in holds if hold.start <= time < hold.end]
        if job.gpus + sum(hold.gpus for hold in present) > GPUS or job.cpus + sum(hold.cpus for hold in present) > CPUS:
            return False
    return True


def within_limits(site, job, runs, time, others=()):
    """Whether the limits allow JOB at TIME, beside the OTHERS and those RUNS that may last until then."""
    lasting = [run.job for run in runs if run.start + run.job.time_limit > time]
    return all(sum(map(limit.share, [job, *others, *lasting])) <= limit.amount for limit in site.limits if limit.share(job))


def limits_open(site, job, runs, now):
    """When the limits will allow JOB."""
    return next(time for time in sorted({now, *(run_hold(run).end for run in runs)}) if within_limits(site, job, runs, time))


class Timeline:
    """The nodes of SITE with its reservations, these RUNS, and the plans of the Waiting jobs in PLANNED.
    Its limits are used by the RUNS and by the plans of the jobs in AHEAD."""

    def __init__(self, site, runs, planned=(), ahead=()):
        self.site, self.runs, self.planned = site, list(runs), planned
        self.limit_plans = [(other.job, plan_hold(other)) for other in ahead if other.plan]
        self.holds = [*map(run_hold, self.runs), *map(plan_hold, planned),
                      *(Hold(held.nodes, held.start, held.end, GPUS, CPUS) for held in site.reservations)]

    def free_nodes(self, job, start):
        holds = [hold for hold in self.holds if hold.start < start + job.time_limit and start < hold.end]
        return [node for node in job.partition.nodes if has_room(job, [hold for hold in holds if node in hold.nodes], start)]

    def placements(self, job, start):
        size = self.site.block_size
        for nodes in itertools.combinations(self.free_nodes(job, start), job.width):
            # A job gets as few blocks as their size allows.
            if not size or len({(node - 1) // size for node in nodes}) == math.ceil(job.width / size):
                yield nodes

    def has_nodes(self, job, start):
        return any(self.placements(job, start))

    def has_limits(self, job, start):
        for time in {start, *(hold.start for _, hold in self.limit_plans if start < hold.start < start + job.time_limit)}:
            planned = [other for other, hold in self.limit_plans if hold.start <= time < hold.end]
            if not within_limits(self.site, job, self.runs, time, planned):
                return False
        return True

    def fits(self, job, start):
        return self.has_limits(job, start) and self.has_nodes(job, start)

    def earliest(self, job, now):
        """When JOB can start, if it then preempts whom it may. Its victims hold their part of a limit until then."""
        staying = Timeline(self.site, [run for run in self.runs if level(self.site, run.job) >= level(self.site, job)], self.planned)
        holds = [*self.holds, *(hold for _, hold in self.limit_plans)]
        times = sorted({now, *(hold.end for hold in holds if hold.end > now)})
        return next(time for time in times if self.has_limits(job, time) and staying.has_nodes(job, time))

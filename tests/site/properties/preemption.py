"""Property 5: the victims of a preemption are compared with every other set of running jobs."""
import itertools

from backfill import is_firm, jobs_ahead, label, respected
from cluster import Plan
from excuses import Excuse
from timeline import Timeline, level, within_limits


def lost_work(runs, step):
    return sum(run.job.width * run.job.gpus * (step.now - step.unsaved_since(run)) for run in runs)


class Preemption:
    """A step in which jobs are preempted for the single job CLAIMANT."""

    def __init__(self, site, step, claimant):
        self.site, self.step, self.claimant = site, step, claimant
        self.victims = [step.before.running[key] for key in step.victims]
        self.runs = [*step.after.running.values(), *self.victims]
        self.planned = respected(site, claimant, step.after)
        # A firm plan that the claimant had to respect is dropped afterwards if the claim takes its limit.
        self.planned += [old for old in step.before.waiting.values() if is_firm(site, old, claimant, step.before.running.values()) and
                         old.key in step.after.waiting and not step.after.waiting[old.key].plan]
        # A job whose plan is due preempts only for itself. The jobs behind it do so in their turn.
        # So does a job ahead whose limit opens only because these victims leave: its plan is younger than the claim.
        if not self.suffice(self.victims):
            ahead = [other for other in jobs_ahead(claimant, step.after, step.now)
                     if other.plan and within_limits(site, other.job, self.runs, other.plan.start)]
            self.planned = [other for other in self.planned if other.plan.is_claim or other in ahead]
        self.candidates = [run for run in step.before.running.values() if level(site, run.job) < level(site, claimant.job)]

    def suffice(self, victims):
        timeline = Timeline(self.site, [run for run in self.runs if run not in victims], self.planned)
        return timeline.has_nodes(self.claimant.job, self.claimant.plan.start)

    def least_work(self, candidates):
        sets = itertools.chain.from_iterable(itertools.combinations(candidates, size) for size in range(len(candidates) + 1))
        return lost_work(next(filter(self.suffice, sorted(sets, key=lambda runs: lost_work(runs, self.step)))), self.step)

    def judge(self):
        """Returns the kind of violation or None, and the lost work as a multiple of the least or None."""
        highest = max(level(self.site, run.job) for run in self.victims)
        allowed = [run for run in self.candidates if level(self.site, run.job) <= highest]
        lower = [run for run in allowed if level(self.site, run.job) < highest]
        if any(victim not in self.candidates for victim in self.victims):
            return "forbidden victim", None
        if not self.suffice(self.victims):
            return "too few victims", None
        if any(self.suffice([run for run in self.victims if run != spared]) for spared in self.victims):
            return "needless victim", None
        if self.site.youngest_first:
            oldest = min(run.start for run in self.victims)
            return "victim too old" if self.suffice([run for run in allowed if run.start > oldest]) else None, None
        if self.suffice(lower):
            return "victim of too high a level", None
        least = self.least_work(allowed)
        return None, lost_work(self.victims, self.step) / least if least else None


def claimants_of(site, step):
    """The jobs for which victims leave. One that needs their place only later in its run has started already."""
    lowest = min(level(site, step.before.running[key].job) for key in step.victims)
    started = [each._replace(plan=Plan(step.now, step.after.running[each.key].nodes, True))
               for each in step.started if level(site, each.job) > lowest]
    return [waiting for waiting in step.after.waiting.values() if waiting.plan and waiting.plan.is_claim], started


def judge(site, steps, excused):
    """Returns the violations as (step, kind, description), and for each preemption the lost work as a multiple of the least."""
    violations, ratios = [], []
    for step in steps:
        if not step.victims:
            continue
        waiting, started = claimants_of(site, step)
        if len(waiting) != 1 or started:
            excused[Excuse.SEVERAL_PREEMPTORS] += 1
            continue
        kind, ratio = Preemption(site, step, waiting[0]).judge()
        ratios += [ratio] if ratio else []
        if kind:
            victims = ", ".join(step.before.running[key].id for key in step.victims)
            violations.append((step, kind, f"the victims for {label(waiting[0])} are {victims}"))
    return violations, ratios

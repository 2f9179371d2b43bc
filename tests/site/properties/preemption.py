"""Property 5: the victims of a preemption are compared with every other set of running jobs."""
import itertools

from backfill import is_firm, jobs_ahead, label, respected, share_nodes
from cluster import Plan
from timeline import Timeline, level, within_limits


def lost_work(runs, now):
    return sum(run.job.width * run.job.gpus * (now - run.start) for run in runs)


class Preemption:
    """A step in which jobs are preempted for the single job CLAIMANT."""

    def __init__(self, site, step, claimant):
        self.site, self.now, self.claimant = site, step.now, claimant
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
        return lost_work(next(filter(self.suffice, sorted(sets, key=lambda runs: lost_work(runs, self.now)))), self.now)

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
        return None, lost_work(self.victims, self.now) / least if least else None


def claimants_of(site, step):
    """The jobs for which victims leave. One that needs their place only later in its run has started already."""
    lowest = min(level(site, step.before.running[key].job) for key in step.victims)
    started = [each._replace(plan=Plan(step.now, step.after.running[each.key].nodes, True))
               for each in step.started if level(site, each.job) > lowest]
    return [waiting for waiting in step.after.waiting.values() if waiting.plan and waiting.plan.is_claim], started


def can_place(site, step, runs, planned, claimants):
    """Whether the CLAIMANTS fit beside RUNS and the plans in PLANNED that each has to respect. Those that still wait may move."""
    if not claimants:
        return True
    first, *rest = claimants
    others = [other for other in planned if other.plan.is_claim or other in respected(site, first, step.after)]
    for nodes in Timeline(site, runs, others).placements(first.job, first.plan.start):
        if first.key in step.after.running and nodes != first.plan.nodes:
            continue
        if can_place(site, step, runs, [*planned, first._replace(plan=first.plan._replace(nodes=nodes))], rest):
            return True
    return False


def is_needless(site, step, victim, claimants):
    """With several CLAIMANTS: whether those on the nodes of VICTIM would find room if it stayed."""
    holders = {each.key: each.job for each in claimants} | {key: run.job for key, run in step.after.running.items()}
    victims = [step.before.running[key].job for key in step.victims]
    if any(sum(map(limit.share, [*victims, *holders.values()])) > limit.amount for limit in site.limits):
        return False  # One claimant could only preempt after the victims of another had opened its limit.
    moved = {each.key: each for each in claimants if share_nodes(each.plan, victim)}
    runs = [run for key, run in step.after.running.items() if key not in moved]
    planned = [other for other in step.after.waiting.values() if other.plan and other.key not in moved]
    return can_place(site, step, [*runs, victim], planned, list(moved.values()))


def judge(site, steps):
    """Returns the violations as (step, kind, description), and for each preemption the lost work as a multiple of the least."""
    violations, ratios = [], []
    for step in steps:
        if not step.victims:
            continue
        waiting, started = claimants_of(site, step)
        claimants = [*waiting, *started]
        if len(waiting) == 1 and not started:
            kind, ratio = Preemption(site, step, claimants[0]).judge()
            ratios += [ratio] if ratio else []
        else:
            has_needless = any(is_needless(site, step, step.before.running[key], claimants) for key in step.victims)
            kind = "needless victim among several" if has_needless else None
        if kind:
            victims = ", ".join(step.before.running[key].id for key in step.victims)
            violations.append((step, kind, f"the victims for {', '.join(map(label, claimants))} are {victims}"))
    return violations, ratios

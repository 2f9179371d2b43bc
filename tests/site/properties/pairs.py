"""Property 2: a run is compared with one whose arrays are single jobs, and with one whose foreign partition is empty."""
import dataclasses
import math

from backfill import clearly_outranks
from cluster import simulate
from excuses import Excuse
from timeline import Timeline


def without_arrays(site):
    jobs = [dataclasses.replace(job, name=f"{job.name}.{task}", tasks=1) for job in site.jobs for task in range(job.tasks)]
    return dataclasses.replace(site, jobs=tuple(jobs))


def without_foreign_jobs(site):
    return dataclasses.replace(site, jobs=tuple(job for job in site.jobs if job.partition != site.foreign))


def starts(cluster):
    """By time, the submissions of which a job or task started outside the foreign partition."""
    found = {}
    for step in cluster.steps:
        for started in step.started:
            if started.job.partition != cluster.site.foreign:
                found.setdefault(step.now, []).append(started.job.name.partition(".")[0])
    return {time: sorted(names) for time, names in found.items()}


def twins(site):
    # An array with more tasks than bf_max_job_array_resv is meant to get fewer plans than single jobs do.
    has_same_plans = 1 < max(job.tasks for job in site.jobs) <= site.array_plans
    # The points of `responsive` depend on the user's pending jobs, and a single job cannot know of those that follow it.
    has_same_priorities = site.fresh_priorities or not site.responsive
    if has_same_plans and has_same_priorities:
        yield "array", without_arrays(site)
    yield "foreign partition", without_foreign_jobs(site)


def has_overtaking(queue):
    """Whether one of the single jobs that stand for an array is planned before an earlier one."""
    starts_of = {}
    for waiting in queue.waiting.values():
        starts_of.setdefault(waiting.job.name.partition(".")[0], []).append(waiting.plan.start if waiting.plan else math.inf)
    return any(times != sorted(times) for times in starts_of.values())


def starts_out_of_order(step):
    """Whether one of the single jobs that stand for an array has started while an earlier one waits."""
    def array_of(job):
        return job.job.name.partition(".")[0]

    return any(array_of(waiting) == array_of(started) and waiting.id < started.id
               for started in step.started for waiting in step.after.waiting.values())


def delayed(waiting):
    """A job with a claim starts only when its victims have left, so it also ends later than its plan says."""
    return waiting._replace(plan=waiting.plan._replace(start=waiting.plan.start + 1))


def takes_later_place(site, step):
    """Whether a task has started, or preempts, in the planned place of a later task of its array."""
    places = [(task, step.after.running[task.key].nodes) for task in step.started]
    places += [(task, task.plan.nodes) for task in step.after.waiting.values() if task.plan and task.plan.is_claim]
    for task, nodes in places:
        later = [other for other in step.before.waiting.values() if other.id == task.id and other.key > task.key and other.plan]
        runs = [run for key, run in step.after.running.items() if key != task.key and key not in {other.key for other in later}]
        claims = [delayed(other) for other in step.after.waiting.values() if other.id != task.id and other.plan and other.plan.is_claim]
        if later and not set(nodes) <= set(Timeline(site, runs, later + claims).free_nodes(task.job, step.now)):
            return True
    return False


def end_of_likeness(cluster, twin):
    """When an array may begin to differ from the single jobs of TWIN: its tasks keep their order, and a requeued task has a new ID."""
    overtaken = [step.now for step in twin.steps if has_overtaking(step.after) or starts_out_of_order(step)]
    overtaken += [step.now for step in cluster.steps if takes_later_place(cluster.site, step)]
    requeued = [step.now for step in cluster.steps
                if cluster.site.requeue and any(cluster.jobs[name].tasks > 1 for name, _ in step.victims)]
    return min([*overtaken, *requeued], default=math.inf)


def orders(cluster):
    """By time, the orders in which the jobs outside the foreign partition waited. For each job, they have how many others it clearly
    outranks, on which `responsive` depends."""
    found = {}
    for step in cluster.steps:
        site = cluster.site
        queue = [waiting for waiting in step.before.waiting.values() if waiting.job.partition != site.foreign]
        order = [(waiting.key, sum(site.responsive and clearly_outranks(site, waiting, other) for other in queue)) for waiting in queue]
        found.setdefault(step.now, []).append(order)
    return found


def end_of_same_order(cluster, twin):
    """Fair-share factors are ranks among all users, so the usage of a foreign user can change the order of the other jobs."""
    if not cluster.site.fairshare_weight:
        return math.inf
    ours, theirs = orders(cluster), orders(twin)
    times = [time for time in ours.keys() & theirs.keys() for a, b in zip(ours[time], theirs[time])
             if a != b and dict(a).keys() == dict(b).keys()]
    return min(times, default=math.inf)


def first_difference(cluster, twin):
    ours, theirs = starts(cluster), starts(twin)
    return min((time for time in {*ours, *theirs} if ours.get(time) != theirs.get(time)), default=math.inf)


def run_pair(program, cluster, site):
    """Returns a run of the site of CLUSTER and one of SITE. Priorities move with time, so it stops at the same times in both."""
    stops = [step.now for step in cluster.steps]
    twin = simulate(program, site, stops)
    if first_difference(cluster, twin) == math.inf:
        return cluster, twin
    # Any job's end starts a cycle, which finds the backfill window further on. So both get their cycles at the same times, too.
    cluster = simulate(program, cluster.site, stops, always_cycles=True)
    return cluster, simulate(program, site, [step.now for step in cluster.steps], always_cycles=True)


def violations(program, first_run, excused):
    """Yields the scenario, the kind and a description of each violation."""
    for kind, site in twins(first_run.site):
        cluster, twin = run_pair(program, first_run, site)
        time = first_difference(cluster, twin)
        if twin.failure:
            yield twin.lines, "runner", f"without the {kind}: {twin.failure}"
        elif time < (end_of_likeness if kind == "array" else end_of_same_order)(cluster, twin):
            step = [step for step in cluster.steps if step.now <= time][-1]
            ours, theirs = starts(cluster).get(time, []), starts(twin).get(time, [])
            yield cluster.lines[:step.line], kind, f"at {time}, {ours} started, but {theirs} without the {kind}"
        elif time < math.inf:
            excused[Excuse.UNLIKE_TWIN] += 1

"""Properties 1, 3 and 4, which one run shows. Each rule here is a sentence of muster-scheduling(7)."""
from excuses import Excuse
from layout import MINUTE
from timeline import Timeline, level, limits_open, run_hold, within_limits


def label(waiting):
    name, task = waiting.key
    return f"job {waiting.id} ({name}" + (f", task {task})" if waiting.job.tasks > 1 else ")")


def share_nodes(a, b):
    return not set(a.nodes).isdisjoint(b.nodes)


def share_limit(site, a, b):
    return any(limit.share(a) and limit.share(b) for limit in site.limits)


def outranks(site, a, b):
    """Whether A may take the planned place of B."""
    if a.job.partition.tier != b.job.partition.tier:
        return a.job.partition.tier > b.job.partition.tier
    return a.priority > b.priority and (site.multifactor or a.job.qos > b.job.qos)


def clearly_outranks(site, a, b):
    """Whether the points of `responsive` cannot explain that B is behind A."""
    if a.job.partition.tier != b.job.partition.tier:
        return a.job.partition.tier > b.job.partition.tier
    return a.priority - b.priority > site.similar_priority


def is_firm(site, planned, other, runs):
    """Whether OTHER may not delay PLANNED although it outranks it: PLANNED waits for no job at all, or only for jobs of the user
    of OTHER, one of which has passed it."""
    if not site.responsive or not planned.plan or clearly_outranks(site, other, planned):
        return False
    holders = [run.job for run in runs if share_nodes(run, planned.plan)]
    was_passed = any(site.jobs.index(job) > site.jobs.index(planned.job) for job in holders)
    return not holders or (was_passed and all(job.user == other.job.user for job in holders))


def respected(site, waiting, queue):
    """The other jobs whose plans WAITING has to leave alone."""
    return [other for other in queue.waiting.values() if other.plan and other.key != waiting.key and
            (other.plan.is_claim or not outranks(site, waiting, other) or is_firm(site, other, waiting, queue.running.values()))]


def jobs_ahead(waiting, queue, now):
    keys = list(queue.waiting)
    return [queue.waiting[key] for key in keys[:keys.index(waiting.key)] if queue.waiting[key].eligible <= now]


def timeline_of(site, step, waiting, runs):
    """What WAITING finds after STEP beside RUNS. Limits go strictly in the order of the queue."""
    return Timeline(site, runs, respected(site, waiting, step.after), jobs_ahead(waiting, step.after, step.now))


def has_waited_for_limit(site, waiting, now):
    return site.limit_stop or now - waiting.eligible >= site.window


def is_owed_plan(site, step, waiting, start, passers):
    """Whether WAITING must be planned for START, which it could have without the PASSERS."""
    ahead = jobs_ahead(waiting, step.after, step.now)
    planned_ahead = [other for other in ahead if other.plan]
    rivals = [other for other in ahead if share_nodes(other.job.partition, waiting.job.partition)]
    rows = [other.id for other in [*rivals, waiting]]
    if step.now - waiting.eligible < site.min_age or any(rows.count(row) > site.array_plans for row in rows):
        return False
    is_first = not any(other.job.partition == waiting.job.partition for other in planned_ahead)
    if is_first:
        return True
    # Under `responsive`, further jobs are planned only while a job far below them waits. Those of the rivals may be gone again.
    if site.responsive:
        sees_all_plans = all(other.plan for other in rivals)
        competitors = [passer for passer in passers if competes(site, waiting.job, passer.job)]
        if not sees_all_plans or not any(clearly_outranks(site, waiting, passer) for passer in competitors):
            return False
    return start <= step.now + site.window


def is_behind(step, a, b):
    order = list(step.before.waiting)
    return order.index(a.key) > order.index(b.key)


def passers_of(site, step, waiting):
    """The jobs that started in STEP, and were not allowed to delay WAITING."""
    earlier = step.before.waiting[waiting.key]
    runs = step.before.running.values()
    for started in step.started:
        if started.plan and (started.plan.is_claim or is_firm(site, started, waiting, runs)):
            continue
        if outranks(site, earlier, started) or (is_behind(step, started, waiting) and not started.plan):
            yield started


def count_passers(site, step):
    waiting = [each for each in step.after.waiting.values() if each.key in step.before.waiting]
    return len({passer.key for each in waiting for passer in passers_of(site, step, each) if competes(site, each.job, passer.job)})


def takes_needed_limit(site, step, waiting, runs, start):
    """Whether WAITING, started at START beside RUNS, would hold a part of a limit for which a job ahead waits without a plan."""
    for other in jobs_ahead(waiting, step.after, step.now):
        if other.plan or not has_waited_for_limit(site, other, step.now) or not share_limit(site, other.job, waiting.job):
            continue
        needed_at = limits_open(site, other.job, runs, step.now)
        if needed_at == step.now:
            continue
        lasting = [run.job for run in runs if run_hold(run).end > needed_at]
        is_exceeded = any(sum(map(limit.share, [other.job, waiting.job, *lasting])) > limit.amount
                          for limit in site.limits if limit.share(other.job) and limit.share(waiting.job))
        if is_exceeded and start <= needed_at < start + waiting.job.time_limit:
            return True
    return False


def yields_limit(site, step, waiting, runs, start):
    """Whether WAITING has to leave a limit to such a job: at START, or now if it has nodes or victims now.
    It then gets no new plan."""
    planned = [other for other in respected(site, waiting, step.after) if other.id != waiting.id]
    times = [start, step.now] if Timeline(site, runs, planned).earliest(waiting.job, step.now) == step.now else [start]
    return any(takes_needed_limit(site, step, waiting, runs, time) for time in times)


def was_pushed_back(step, old):
    new = step.after.waiting.get(old.key)
    return old.plan and new and (not new.plan or new.plan.start > old.plan.start)


def start_beside_old_plans(site, step, waiting, passers):
    """The earliest start of WAITING without the PASSERS, and without the places that may have become free only after they had started:
    those of a job behind WAITING, and those of a job that was pushed back. It has to fit beside the new plans as well."""
    planned = {other.key: other for other in respected(site, waiting, step.after)}
    runs = {key: run for key, run in step.after.running.items() if key not in {passer.key for passer in passers}}
    new = timeline_of(site, step, waiting, runs.values())
    for old in respected(site, waiting, step.before):
        if was_pushed_back(step, old) or is_behind(step, old, waiting):
            planned[old.key] = old
            runs.pop(old.key, None)
    old = Timeline(site, runs.values(), planned.values())
    start = step.now
    while (later := new.earliest(waiting.job, old.earliest(waiting.job, start))) > start:
        start = later
    return start


def delay(site, step, waiting, passers):
    """If the PASSERS delay WAITING although it is protected, returns its start without and with them."""
    runs = step.after.running
    others = [run for key, run in runs.items() if key not in {passer.key for passer in passers}]
    has_plan = waiting.plan is not None
    had_plan = step.before.waiting[waiting.key].plan is not None
    # Limits go in the order of the queue, so a start behind WAITING does not make it wait for one before its next turn.
    started_behind = {started.key for started in step.started if is_behind(step, started, waiting)}
    at_its_turn = [run for key, run in runs.items() if run in others and key not in started_behind]
    if not has_plan and not had_plan and not within_limits(site, waiting.job, at_its_turn, step.now):
        without, with_them = (limits_open(site, waiting.job, each, step.now) for each in (others, runs.values()))
        without = max(without, Timeline(site, others).earliest(waiting.job, step.now))  # It needs nodes, too.
        is_protected = has_waited_for_limit(site, waiting, step.now)
    else:
        without, with_them = (timeline_of(site, step, waiting, each).earliest(waiting.job, step.now) for each in (others, runs.values()))
        if with_them > without:
            without = max(without, start_beside_old_plans(site, step, waiting, passers))
        is_protected = has_plan or is_owed_plan(site, step, waiting, without, passers)
    if not is_protected or with_them <= without or yields_limit(site, step, waiting, others, without):
        return None
    return without, with_them


def ends_firmness(site, step):
    """Whether one start has ended a plan's firmness, so that the starts did not come in order of priority."""
    runs = step.before.running.values()
    return any(was_pushed_back(step, old) and is_firm(site, old, started, runs) and outranks(site, started, old)
               for old in step.before.waiting.values() for started in step.started)


def delays(site, step):
    """Property 1: no start delays a job that outranks it."""
    for waiting in step.after.waiting.values():
        passers = list(passers_of(site, step, waiting)) if waiting.eligible <= step.now else []
        times = passers and delay(site, step, waiting, passers)
        if times:
            kind = "delayed array task" if waiting.job.tasks > 1 else "delayed job"
            yield kind, f"{', '.join(map(label, passers))} started, which moves {label(waiting)} from {times[0]} to {times[1]}"


def late_plans(site, step):
    """Property 1 is worth little if a plan is too late: the first job's is as early as its nodes, its victims and its limits allow."""
    for waiting in step.after.waiting.values():
        is_first = not any(competes(site, waiting.job, other.job) for other in jobs_ahead(waiting, step.after, step.now))
        if not waiting.plan or not is_first:
            continue
        # Victims take a moment to leave, after which the job may no longer end before a reservation. Property 3 covers a start now.
        start = timeline_of(site, step, waiting, step.after.running.values()).earliest(waiting.job, step.now + 1)
        if waiting.plan.start > start:
            yield "late plan", f"{label(waiting)} is planned for {waiting.plan.start}, but could start at {start}"


def plans_over_limits(site, step):
    """Property 1 is also worth little if a plan cannot be kept: the limits allow it beside the plans ahead."""
    for waiting in step.after.waiting.values():
        if not waiting.plan or not share_limit(site, waiting.job, waiting.job):
            continue
        if not timeline_of(site, step, waiting, step.after.running.values()).has_limits(waiting.job, waiting.plan.start):
            yield "plan over a limit", f"{label(waiting)} is planned for {waiting.plan.start}"


def reorderings(site, step):
    """Property 1: `responsive` reorders only jobs of similar priority. On these sites, those have the same QOS."""
    for waiting in step.before.waiting.values():
        for started in step.started:
            if waiting.job.qos > started.job.qos and waiting.priority <= started.priority:
                yield "reordered", f"{label(started)} has a lower QOS than {label(waiting)}, but no lower priority"


def passes_firm_plan(site, step, waiting, started):
    """Whether STARTED has got a node of a plan that is firm against it, both before and after the other starts of STEP."""
    others = [run for key, run in step.after.running.items() if key != started.key]
    is_always_firm = all(is_firm(site, waiting, started, runs) for runs in (step.before.running.values(), others))
    goes_first_at_limit = share_limit(site, started.job, waiting.job) and outranks(site, started, waiting)
    gives_way = site.requeue and level(site, started.job) < level(site, waiting.job)
    if not is_always_firm or started.id == waiting.id or goes_first_at_limit or gives_way:
        return False
    return share_nodes(step.after.running[started.key], waiting.plan)


def repeated_passes(site, step):
    """Property 4 under `responsive`: a user whose job has passed a planned job does not take its nodes again."""
    for waiting in step.before.waiting.values():
        passers = [started for started in step.started if passes_firm_plan(site, step, waiting, started)]
        if not passers or waiting.key not in step.after.waiting:
            continue
        runs = step.after.running
        others = [run for key, run in runs.items() if key not in {passer.key for passer in passers}]
        above = [other for other in step.after.waiting.values() if other.plan and outranks(site, other, waiting) and
                 not is_firm(site, waiting, other, step.before.running.values())]
        start = max(waiting.plan.start, step.now)
        timeline = Timeline(site, others, above, jobs_ahead(waiting, step.after, step.now))
        could_start = timeline.fits(waiting.job, start) and not takes_needed_limit(site, step, waiting, others, start)
        staying = [run for run in runs.values() if not site.requeue or level(site, run.job) >= level(site, waiting.job)]
        if could_start and not Timeline(site, staying).has_nodes(waiting.job, start):
            yield "passed again", f"{', '.join(map(label, passers))} started, so {label(waiting)} cannot start at {start}"


def fills_gap(site, step, waiting):
    """Whether WAITING fits on nodes on which only jobs that would requeue it are planned ahead, for more than a minute from now."""
    job, runs, ahead = waiting.job, step.after.running.values(), jobs_ahead(waiting, step.after, step.now)
    plans = [other for other in respected(site, waiting, step.after) if other.plan.start < step.now + job.time_limit and
             (other in ahead or other.plan.is_claim or is_firm(site, other, waiting, runs))]
    yielding = [other for other in plans
                if level(site, other.job) > level(site, job) and not other.plan.is_claim and other.plan.start > step.now + MINUTE]
    closed = {node for other in plans if other not in yielding for node in other.plan.nodes}
    gaps = {node for other in yielding for node in other.plan.nodes} - closed
    timeline = Timeline(site, runs, ahead=ahead)
    has_nodes = any(closed.isdisjoint(nodes) and not gaps.isdisjoint(nodes) for nodes in timeline.placements(job, step.now))
    return site.requeue and has_nodes and timeline.has_limits(job, step.now)


def idle_resources(site, step):
    """Property 3: no eligible job waits that could start without delaying another."""
    runs = step.after.running.values()
    unplanned = Timeline(site, runs)
    for waiting in step.after.waiting.values():
        if waiting.eligible > step.now or not unplanned.fits(waiting.job, step.now):
            continue
        fits = timeline_of(site, step, waiting, runs).fits(waiting.job, step.now) or fills_gap(site, step, waiting)
        if fits and not takes_needed_limit(site, step, waiting, runs, step.now):
            yield "idle", f"{label(waiting)} could start"


def bound(site, job):
    """How long JOB may wait while it is the first by the bound in muster-scheduling(7)."""
    rivals = [other for other in site.jobs if (other is not job or job.tasks > 1) and competes(site, job, other)]
    longest = max((other.time_limit for other in rivals), default=0)
    seconds = site.min_age + site.window + 2 * longest
    if share_limit(site, job, job):
        seconds += longest + (0 if site.limit_stop else site.window)
    return seconds


def competes(site, a, b):
    return share_nodes(a.partition, b.partition) or share_limit(site, a, b)


def long_waits(site, steps):
    """Property 4: a job that no job ahead competes with starts within its bound, and in the end every job has started."""
    bounds = {job.name: bound(site, job) for job in site.jobs}
    first_since = {}
    for step in steps:
        earlier, first_since = first_since, {}
        for waiting in step.before.waiting.values():
            job = waiting.job
            since = earlier.get(waiting.key, step.now)
            reserved_until = [held.end for held in site.reservations if share_nodes(held, job.partition)]
            if step.now > max(since, waiting.eligible, *reserved_until) + bounds[job.name]:
                kind = "starved under a limit" if share_limit(site, job, job) else "starved"
                yield step, kind, f"{label(waiting)} has been the first since {since}, and its bound is {bounds[job.name]} s"
            if not any(competes(site, job, other.job) for other in jobs_ahead(waiting, step.before, step.now)):
                first_since[waiting.key] = since
    for waiting in steps[-1].after.waiting.values():
        yield steps[-1], "never started", f"{label(waiting)} waits on an empty cluster"


def violations(site, steps, excused):
    """Yields the step, the kind and a description of each violation."""
    for step in steps:
        # While victims leave, nobody can see when their nodes will be free. The next step is judged again.
        rules = [reorderings]
        if not step.after.leaving:
            rules += [delays, late_plans, plans_over_limits, repeated_passes, idle_resources]
        for rule in rules:
            for kind, text in rule(site, step):
                if rule is delays and ends_firmness(site, step):
                    excused[Excuse.PLAN_NO_LONGER_FIRM] += 1
                else:
                    yield step, kind, text
    yield from long_waits(site, steps)

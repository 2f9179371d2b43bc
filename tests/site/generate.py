"""Turns a seed into the lines of a scenario: a few days of a small site, or weeks of a larger one."""
import copy
import dataclasses
import random

import administrators
import fields
import layout
import services
import sites
import users
from history import History
from layout import DAY, HOUR, Partition

GPU_SECONDS_PER_DAY = 1_000_000  # what a day of activities asks for before run times are stretched
# The features that a check cannot judge. A site for it has none of them.
UNJUDGED = {"promises": ("priorities", "preemption", "quotas", "limits", "other limits", "reservations", "drains", "backfill options",
                         "partition lists", "job options", "interventions", "no backfill", "no time limits")}


def unjudged(checks):
    return [feature for check in checks for feature in UNJUDGED.get(check, ())]


def generate_small(seed, checks, without=()):
    draw = sites.Draw(seed, without=[*without, *unjudged(checks)])
    history = History(draw, sites.with_jobs(draw, sites.draw_site(draw)))
    site = history.site
    history.planned += layout.drain_lines(site)
    for job in site.jobs:
        history.later(job.submitted, history.submit_line(job, job.name))
    last = site.jobs[-1].submitted
    if "services" in checks:
        services.plan(history, seed, last + DAY // 2)
        services.plan_gap(history, seed, last + DAY // 2)
    lines = ["check activity " + " ".join(checks), *layout.setup_lines(site)]
    for time in sorted(draw.rng.randint(1, last + HOUR) for _ in range(4 * draw.has("interventions"))):
        lines += [*history.advance(time), *administrators.intervene(history)]
    return [*lines, *history.advance(last + DAY)]


def with_daily_settings(draw, site, idle_users):
    """What the activities of a long run need, and further settings that only they meet."""
    period = draw.pick(120, 360) if idle_users < 1000 else 720
    settings = [f"SlurmdTimeout={4 * HOUR}", f"ReturnToService={draw.pick(0, 1, 2, 2)}", f"MinJobAge={draw.pick(300, HOUR)}",
                "ScronParameters=enable", "MaxNodeCount=100", f"PriorityCalcPeriod={period}", "PriorityWeightPartition=1000",
                f"PriorityWeightJobSize={draw.pick(0, 1000)}", f"PriorityDecayHalfLife={draw.pick('1-0', '7-0')}"]
    for more in ("SchedulerParameters=enable_user_top", "SlurmctldParameters=enable_expedited_requeue", "AccountingStorageEnforce=safe",
                 "DependencyParameters=kill_invalid_depend", "PrologSlurmctld=/prolog EpilogSlurmctld=/epilog"):
        settings += more.split() * draw.chance(0.3)
    debug = Partition("debug", site.partitions[0].nodes[-2:], 2, "MaxTime=60")
    return dataclasses.replace(site, partitions=(*site.partitions, debug), settings=(*site.settings, *settings))


def class_lines(history, idle_users):
    """Most users of a large site submit nothing in a given month."""
    for number in range(1, 6):
        first, last = 1000 + (number - 1) * (idle_users // 5), 999 + number * (idle_users // 5)
        yield f"account class{number} parent={history.account()}"
        yield f"user user[{first}-{last}] account=class{number}"
        history.classes.append((f"class{number}", first, last))


def plan_upgrade(history, seed, level):
    """Many administrators never reconfigure after an upgrade. Returns whether these do.

    With random numbers of its own, the upgrade leaves the site's workload as it is."""
    rng = random.Random(f"upgrades {seed}")
    reconfigures = rng.random() < 0.5
    time = rng.randrange(history.days * DAY // 3)
    history.later(time, f"try level {level}")
    if reconfigures:
        history.later(time + HOUR, "try reconfigure")
    return reconfigures


def generate(seed, program, days=None, checks=("all",), without=()):
    """The same seed gives the same lines, as long as PROGRAM has the same feature version and event fields."""
    # These take turns, so that a few consecutive seeds have every choice.
    idle_users = [1000, 10, 10, 10, 4000, 200, 10][seed % 7]
    first_level = program.level - 1 if seed % 3 == 0 else program.level  # No leader schedules below the previous release's.
    needs = ["hardware", "requests", "job options", "arrays", "heterogeneous jobs", *["preemption"] * (seed % 5 != 4)]
    draw = sites.Draw(seed, needs, [*without, *unjudged(checks), "foreign partition", "no backfill"], is_large=True)
    drawn_days = draw.rng.randint(7, 21) if idle_users < 1000 else draw.rng.randint(3, 7)  # Every check of a large state takes long.
    site = with_daily_settings(draw, sites.draw_site(draw), idle_users)
    history = History(draw, site, days or drawn_days, planned=list(layout.drain_lines(site)))
    lines = ["check activity " + " ".join(checks), *layout.configuration(site), f"found level={first_level}", *layout.record_lines(site),
             *class_lines(history, idle_users)]
    gpus, load = site.nodes * site.gpus, draw.rng.uniform(0.6, 1.0)
    history.stretch = gpus * load * DAY / GPU_SECONDS_PER_DAY
    activities = {**users.ACTIVITIES, **administrators.ACTIVITIES}
    if idle_users >= 1000:
        activities[administrators.change_class] *= 4
    if "faults" in checks:
        activities[administrators.node_fault] *= 10
    lines += layout.quota_lines(site)
    if first_level < program.level and not plan_upgrade(history, seed, program.level):
        del activities[administrators.reconfigure]
    # With random numbers of its own, a new field of an event leaves the other lines as they are.
    own_draw = copy.copy(draw)
    own_draw.rng = random.Random(f"fields {seed}")
    fields.plan_requests(dataclasses.replace(history, draw=own_draw), seed, program.fields)
    services.plan(history, seed, history.days * DAY)
    while history.now < history.days * DAY:
        for activity in draw.rng.choices(list(activities), list(activities.values()), k=draw.between(1, 12)):
            lines += activity(history)
        # The next burst comes when the site would have done the work of this one.
        pause = history.work / (gpus * load) * draw.rng.uniform(0.2, 1.8)
        history.work = 0
        lines += history.advance(history.now + min(round(pause), DAY))
    return [" ".join(line.split()) for line in lines]

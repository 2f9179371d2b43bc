"""Turns a seed into the lines of a scenario."""
import dataclasses
import random

import administrators
import fields
import layout
import users
from layout import DAY

GPU_SECONDS_PER_DAY = 1_000_000  # what a day of activities asks for before run times are stretched


def advance(site, until):
    """Lets time pass, with the lines that were planned for it."""
    site.planned.sort(key=lambda planned: planned[0])
    while site.planned and site.planned[0][0] <= until:
        time, line = site.planned.pop(0)
        yield f"elapse {max(time - site.now, 0)}"
        yield line
        site.now = max(time, site.now)
    yield f"elapse {until - site.now}"
    site.now = until


def generate(seed, program, days=None, checks=("all",)):
    """The same seed gives the same lines, as long as PROGRAM has the same feature version and event fields."""
    rng = random.Random(seed)
    idle_users = [1000, 10, 10, 10, 4000, 200, 10][seed % 7]
    drawn_days = rng.randint(7, 21) if idle_users < 1000 else rng.randint(3, 7)  # Every check of a large state takes long.
    site = layout.Site(rng, program.level, days or drawn_days, idle_users)
    setup, reconfigures = layout.draw_site(site, seed)
    lines = ["check activity " + " ".join(checks), *setup]
    gpus, load = site.gpu_nodes * site.gpus_per_node, rng.uniform(0.6, 1.0)
    site.stretch = gpus * load * DAY / GPU_SECONDS_PER_DAY
    activities = {**users.ACTIVITIES, **administrators.ACTIVITIES}
    if idle_users >= 1000:
        activities[administrators.change_class] *= 4
    if "faults" in checks:
        activities[administrators.node_fault] *= 10
    if not reconfigures:
        del activities[administrators.reconfigure]
    # With a generator of its own, a new field of an event leaves the other lines as they are.
    fields.plan_requests(dataclasses.replace(site, rng=random.Random(f"fields {seed}")), seed, program.fields)
    while site.now < site.days * DAY:
        for activity in rng.choices(list(activities), list(activities.values()), k=site.between(1, 12)):
            lines += activity(site)
        # The next burst comes when the site would have done the work of this one.
        pause = site.work / (gpus * load) * rng.uniform(0.2, 1.8)
        site.work = 0
        lines += advance(site, site.now + min(round(pause), DAY))
    return [" ".join(line.split()) for line in lines]

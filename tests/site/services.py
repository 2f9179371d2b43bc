"""Services among a site's other jobs. They have random numbers of their own, so the rest of a seed's site is the same without them."""
import copy
import dataclasses
import random

import layout
import sites
from layout import DAY, HOUR


def script_options(history, user, is_broken):
    rng = history.rng
    job = sites.draw_job(history.draw, history.site, 0, user=user, partition=history.site.partitions[0], tasks=1,
                         width=rng.choice([1, 1, 1, 2]), minutes=rng.choice([30, 120, 600]), run_time=1)
    server = f"-1/{rng.randint(1, 900)}" if is_broken else f"{history.between(1, 600)}" + f"/{rng.randint(600, DAY)}" * history.chance(0.2)
    extras = ["--signal=10@60", "--allow-gap", f"--drain-time={rng.randint(5, 120)}", f"--trial-time={rng.randint(0, 300)}"]
    return " ".join([layout.job_options(history.site, job), f"--server={server}", *(each for each in extras if history.chance(0.2))])


def draw_count(history):
    least = history.rng.randint(0, 4)
    if least and history.chance(0.7):
        return str(least)
    return f"{least}-{least + history.rng.randint(1, 3)}"


def plan_service(history, name, until):
    rng, user = history.rng, history.user()
    begin = rng.randrange(until)
    end = min(begin + history.between(HOUR, DAY), until)
    history.later(begin, f"try submit user={user} as={name} {script_options(history, user, history.chance(0.1))} "
                         f"--job-name={name} --replicas={draw_count(history)}")
    for time in (rng.randint(begin, end) for _ in range(rng.randint(0, 8))):
        change = rng.choice(["script", "script", "count", "hold", "load", "load", "lapse", "request"])
        if change == "script":
            history.later(time, f"try submit user={user} {script_options(history, user, history.chance(0.3))} --replace={name}")
        elif change == "count":
            history.later(time, f"try update ${name} --replicas={draw_count(history)} user={user}")
        elif change == "load":
            history.later(time, f"try replica ${name} load={rng.choice([0, 0, 1, 5])}")
        elif change == "lapse":
            history.later(time, f"try replica ${name} lapse={rng.randint(1, 3)}")
        elif change == "request":
            history.later(time, f"try event service_request .job=${name} .kind={rng.randint(1, 2)}")
        else:
            history.later(time, f"try hold ${name} user={user}")
            history.later(min(time + history.between(60, HOUR), end), f"try release ${name} user={user}")
    history.later(end, f"try cancel ${name} user={user}")


def plan(history, seed, until):
    """Plans services for half of the sites, from now to the time UNTIL."""
    draw = copy.copy(history.draw)
    draw.rng = random.Random(f"services {seed}")
    if draw.chance(0.5):
        return
    history.later(0, f"try part {history.site.partitions[0].name} AllowServices=YES")
    for number in range(draw.rng.randint(1, 3)):
        plan_service(dataclasses.replace(history, draw=draw), f"service{number}", until)


def plan_gap(history, seed, until):
    """Plans for half of the sites a service whose only replica leaves no room for a successor, and so is replaced in place."""
    draw = copy.copy(history.draw)
    draw.rng = random.Random(f"gap {seed}")
    if draw.chance(0.5):
        return
    user, begin = dataclasses.replace(history, draw=draw).user(), draw.rng.randrange(until)
    partition = history.site.partitions[0].name
    submit = f"try submit user={user} -p{partition} -wn1 --exclusive -t120 --allow-gap --server={draw.rng.randint(1, 600)}"
    history.later(0, f"try part {partition} AllowServices=YES")
    history.later(begin, f"{submit} as=single --job-name=single --replicas=1")
    history.later(min(begin + HOUR, until), f"{submit} --replace=single")
    history.later(min(begin + 4 * HOUR, until), f"try cancel $single user={user}")

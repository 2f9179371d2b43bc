"""What users do. Each function yields the scenario lines of one activity."""
import dataclasses

import sites
from layout import DAY, HOUR, MINUTE, QOS


def draw_job(history, copies=1, **fixed):
    """Users ask for more time than they need, and some too little."""
    run = min(round(history.between(600, 8 * HOUR) * history.stretch), 4 * DAY)
    minutes = int(run * history.rng.choice([0.8, 1.1, 1.5, 2, 2, 3]) // MINUTE) + 1
    partition = history.rng.choice([each for each in history.site.partitions if each.name != "debug"])
    job = sites.draw_job(history.draw, history.site, history.now, user=history.user(), partition=partition,
                         minutes=minutes, run_time=run, **fixed)
    history.work += copies * job.tasks * job.width * job.gpus * min(run, minutes * MINUTE)
    return job


def new_label(history, user):
    """Whatever is left of the jobs is cancelled in the end, as users do with jobs that never start."""
    label = history.new_name("j")
    history.jobs.append((label, user))
    history.later(history.rng.randint(3 * DAY, 7 * DAY), f"try cancel ${label} user={user}")
    return label


def submission(history, user, options):
    return f"try submit user={user} as={new_label(history, user)} {options}"


def single_job(history):
    job = draw_job(history, tasks=1)
    yield history.submit_line(job, new_label(history, job.user))


def debug_job(history):
    yield submission(history, history.user(), history.rng.choice(["-n1", "-n8", "-c4 --mem=100000"]) + " -pdebug -t30 runs=900")


def reserved_job(history):
    usable = [(name, user) for name, user, end in history.reservations if end > history.now]
    if usable:
        name, user = history.rng.choice(usable)
        yield submission(history, user, f"--reservation={name} -n2 -t60 runs=1800")


def array(history):
    job = draw_job(history, tasks=history.between(2, 24), width=1, gpus=1)
    tasks, user, label = job.tasks, job.user, new_label(history, job.user)
    yield history.submit_line(job, label)
    if history.chance(0.3):
        follower = history.rng.choice([f"-a0-{tasks - 1} -daftercorr", "-dafterok", "-dafterany"])
        yield submission(history, user, f"{follower}:${label} -n1 -t30 runs=600")
    if history.chance(0.2):
        history.later(history.between(1, DAY), f"try cancel ${label}_[1-{tasks - 1}] user={user}")


def chain(history):
    """A training run that continues from job to job."""
    links = history.between(2, 6)
    job = draw_job(history, copies=links, tasks=1)
    yield history.submit_line(job, new_label(history, job.user))
    following = dataclasses.replace(job, options=f"-d{history.rng.choice(['afterok', 'afterany'])}:$last")
    yield f"repeat {links - 1} " + history.submit_line(following, new_label(history, job.user))


def workflow(history):
    """Many small jobs, and some that wait for all of them. They are held until the whole graph is submitted."""
    rng, user = history.rng, history.user()
    width = rng.choice([5, 10, 10, 20, 20, 50, 300, 1000])
    yield f"repeat {width} " + submission(history, user, f"-H -n1 -t20 runs={rng.randint(60, 900)}")
    parents = history.jobs.pop()[0]
    condition = rng.choice(["afterok", "afterany", "afternotok"])
    yield f"repeat {history.between(1, 10)} " + submission(history, user, f"-d{condition}:${parents} -n1 -t20 runs=300")
    # The scheduling of a deep queue is left to the benchmarks.
    verb = "release" if width <= 50 and history.chance(0.7) else "cancel"
    history.later(history.between(1, HOUR), f"try {verb} ${parents} user={user}")


def change_job(history):
    if not history.jobs:
        return
    rng = history.rng
    label, user = rng.choice(history.jobs[-12:])
    verb = rng.choice(["update", "update", "update", "cancel", "cancel", "hold", "requeue", "top", "signal", "result"])
    options = ""
    if verb == "update":
        options = rng.choice([f"-t{history.between(10, 2000)}", f"-q{rng.choice(QOS)}", f"-p{history.partition()}", "-N1",
                              "--nice=50", "--comment=later", "throttle=2", "-dafterany:$running", "clear=dependency", "now"])
    elif verb == "signal":
        options = "10"
    elif verb == "result":  # as from an srun whose node's agent is away
        options = "step=0 exit=0"
    elif verb == "hold":
        history.later(history.between(60, DAY), f"try release ${label} user={user}")
    yield f"try {verb} ${label} {options} user={user}"


def cancel_own_jobs(history):
    """scancel --me"""
    user = history.user()
    labels = [f"${label}" for label, owner in history.jobs[-40:] if owner == user]
    for label in labels[:-3]:
        yield f"try cancel {label} user={user}"
    if labels:
        yield f"try cancel {','.join(labels[-3:])} user={user}"


# The weight of each activity.
ACTIVITIES = {single_job: 100, debug_job: 4, reserved_job: 6, array: 8, chain: 4, workflow: 2, change_job: 30, cancel_own_jobs: 1}

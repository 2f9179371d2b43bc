"""What users do. Each function yields the scenario lines of one activity."""
from layout import DAY, HOUR


def draw_shape(site):
    """The options of a GPU request, and its number of GPUs. Most are small, and a few take half the site."""
    rng, per_node = site.rng, site.gpus_per_node
    kind = rng.choice(site.gpu_types) + ":" if site.chance(0.2) else ""
    if site.chance(0.7):
        gpus = rng.choice([1, 1, 1, 2, 2, 4])
        return rng.choice([f"--gres=gpu:{kind}{gpus} -c{2 * gpus}", f"--gpus={kind}{gpus} --cpus-per-gpu=4",
                           f"-n{gpus} --gpus-per-task={kind}1 -c2", f"--gres=gpu:{gpus} --mem={gpus * 60000}"]), gpus
    nodes = site.between(1, max(site.gpu_nodes // 2, 1))
    options = f"-N{nodes} --gres=gpu:{kind}{per_node} " + rng.choice(["--exclusive", f"--ntasks-per-node={per_node} -c4"])
    if site.block_size and nodes % 2 == 0 and site.chance(0.3):
        options += " --segment=2"
    return options, nodes * per_node


def draw_times(site, gpus):
    """Users ask for more time than they need, and some too little."""
    run = min(round(site.between(600, 8 * HOUR) * site.stretch), 4 * DAY)
    limit = run * site.rng.choice([0.8, 1.1, 1.5, 2, 2, 3])
    site.work += gpus * min(run, limit)
    return f"-t{int(limit // 60) + 1} runs={run}" + (" exit=1" if site.chance(0.1) else "")


def draw_extras(site):
    rng = site.rng
    options = [f"-p{rng.choice(site.partitions)}", f"-q{rng.choice(site.qos)}"]
    if site.chance(0.1):
        options[0] = "-p" + ",".join(sorted(set(site.partitions)))
    rare = ["--no-requeue", "--requeue=expedite", "--no-kill", "--time-min=10", f"--begin={rng.randrange(DAY)}", "-Lsolver:2",
            f"--deadline={rng.randrange(HOUR, 5 * DAY)}", "--nice=100", "--mail-type=ALL", f"-x{site.node_range()}",
            f"-C{rng.choice(site.gpu_types)}", "-Jnightly -dsingleton", "--wait-all-nodes"]
    return " ".join(options + [option for option in rare if site.chance(0.025)])


def new_label(site, user):
    """Whatever is left of the jobs is cancelled in the end, as users do with jobs that never start."""
    label = site.new_name("j")
    site.jobs.append((label, user))
    site.later(site.rng.randint(3 * DAY, 7 * DAY), f"try cancel ${label} user={user}")
    return label


def submission(site, user, options):
    return f"try submit user={user} as={new_label(site, user)} {options}"


def single_job(site):
    shape, gpus = draw_shape(site)
    yield submission(site, site.user(), f"{shape} {draw_times(site, gpus)} {draw_extras(site)}")


def cpu_job(site):
    options = site.rng.choice(["-n1", "-n8", "-c4 --mem=100000"])
    yield submission(site, site.user(), f"{options} " + ("-pdebug -t30 runs=900" if site.chance(0.3) else draw_times(site, 0)))


def reserved_job(site):
    usable = [(name, user) for name, user, end in site.reservations if end > site.now]
    if usable:
        name, user = site.rng.choice(usable)
        yield submission(site, user, f"--reservation={name} -n2 -t60 runs=1800")


def heterogeneous_job(site):
    yield submission(site, site.user(), f"--gres=gpu:2 {draw_times(site, 2)} : -n2 -c2")


def array(site):
    tasks, user = site.between(2, 24), site.user()
    throttle = f"%{site.rng.randint(1, 8)}" if site.chance(0.4) else ""
    yield submission(site, user, f"-a1-{tasks}{throttle} --gres=gpu:1 {draw_times(site, tasks)} {draw_extras(site)}")
    label = site.jobs[-1][0]
    if site.chance(0.3):
        follower = site.rng.choice([f"-a1-{tasks} -daftercorr", "-dafterok", "-dafterany"])
        yield submission(site, user, f"{follower}:${label} -n1 -t30 runs=600")
    if site.chance(0.2):
        site.later(site.between(1, DAY), f"try cancel ${label}_[2-{tasks}] user={user}")


def chain(site):
    """A training run that continues from job to job."""
    links, user = site.between(2, 6), site.user()
    shape, gpus = draw_shape(site)
    options = f"{shape} {draw_times(site, gpus * links)}"
    yield submission(site, user, options)
    yield f"repeat {links - 1} " + submission(site, user, f"{options} -d{site.rng.choice(['afterok', 'afterany'])}:$last")


def workflow(site):
    """Many small jobs, and some that wait for all of them. They are held until the whole graph is submitted."""
    rng, user = site.rng, site.user()
    width = rng.choice([5, 10, 10, 20, 20, 50, 300, 1000])
    yield f"repeat {width} " + submission(site, user, f"-H -n1 -t20 runs={rng.randint(60, 900)}")
    parents = site.jobs.pop()[0]
    condition = rng.choice(["afterok", "afterany", "afternotok"])
    yield f"repeat {site.between(1, 10)} " + submission(site, user, f"-d{condition}:${parents} -n1 -t20 runs=300")
    # The scheduling of a deep queue is left to the benchmarks.
    verb = "release" if width <= 50 and site.chance(0.7) else "cancel"
    site.later(site.between(1, HOUR), f"try {verb} ${parents} user={user}")


def change_job(site):
    if not site.jobs:
        return
    rng = site.rng
    label, user = rng.choice(site.jobs[-12:])
    verb = rng.choice(["update", "update", "update", "cancel", "cancel", "hold", "requeue", "top", "signal"])
    options = ""
    if verb == "update":
        options = rng.choice([f"-t{site.between(10, 2000)}", f"-q{rng.choice(site.qos)}", f"-p{rng.choice(site.partitions)}", "-N1",
                              "--nice=50", "--comment=later", "throttle=2", "-dafterany:$running", "clear=dependency", "now"])
    elif verb == "signal":
        options = "10"
    elif verb == "hold":
        site.later(site.between(60, DAY), f"try release ${label} user={user}")
    yield f"try {verb} ${label} {options} user={user}"


def cancel_own_jobs(site):
    """scancel --me"""
    user = site.user()
    labels = [f"${label}" for label, owner in site.jobs[-40:] if owner == user]
    for label in labels[:-3]:
        yield f"try cancel {label} user={user}"
    if labels:
        yield f"try cancel {','.join(labels[-3:])} user={user}"


# The weight of each activity.
ACTIVITIES = {single_job: 100, cpu_job: 10, reserved_job: 6, heterogeneous_job: 2, array: 8, chain: 4, workflow: 2, change_job: 30,
              cancel_own_jobs: 1}

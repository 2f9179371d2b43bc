"""The generator of sites and jobs for all checkers of the scheduler.

A seed switches each feature on or off by itself, so that any two of them meet. A checker names those that it cannot judge."""
import dataclasses
import random

from layout import ANY_GPU, CPU, DAY, FOREIGN_NODES, FOREIGN_USER, GPUS, HOUR, MINUTE, QOS, Account, Job, Limit, Partition, Site, Span

# The chance of each. Those of the second group are options that only the checks within the runner understand.
PLAIN_FEATURES = {"priorities": 0.85, "responsive": 0.4, "backfill options": 0.7, "partitions": 0.5, "partition lists": 0.4,
                  "foreign partition": 0.2, "blocks": 0.4, "gpu types": 0.4, "arrays": 0.7, "limits": 0.4, "reservations": 0.25,
                  "preemption": 0.55, "grace": 0.65, "quotas": 0.6, "departments": 0.45, "quota limits": 0.35, "no borrowing": 0.5,
                  "drains": 0.35, "no time limits": 0.3, "checkpoints": 0.3}
OPAQUE_FEATURES = {"hardware": 0.3, "requests": 0.35, "shards": 0.15, "shared cpus": 0.12, "switches": 0.2, "heterogeneous jobs": 0.25,
                   "other limits": 0.25, "suspension": 0.25, "preemption options": 0.4, "share idle": 0.25, "plan bounds": 0.3,
                   "no backfill": 0.06, "slices": 0.25, "job options": 0.3, "interventions": 0.25}
FEATURES = PLAIN_FEATURES | OPAQUE_FEATURES


class Draw:
    def __init__(self, seed, needs=(), without=(), is_large=False):
        assert {*needs, *without} <= FEATURES.keys(), (needs, without)
        self.rng, self.is_large = random.Random(seed), is_large
        self.features = {name for name, chance in FEATURES.items() if self.chance(chance) or name in needs} - set(without)

    def chance(self, probability):
        return self.rng.random() < probability

    def has(self, feature, probability=1):
        return feature in self.features and self.chance(probability)

    def pick(self, *choices):
        return self.rng.choice(choices)

    def between(self, low, high):
        """A whole number for which each order of magnitude is equally likely."""
        return round(low * (high / low) ** self.rng.random())


# ---- the site: each function returns more of its fields ----

def draw_nodes(draw, _):
    block_size = draw.has("blocks") * (4 if draw.is_large else draw.pick(2, 2, 3))
    if draw.is_large:
        nodes = max(draw.pick(2, 4, 4, 8, 8, 12, 16, 16, 32), 2 * block_size)
    else:
        nodes = block_size * draw.pick(2, 6 // block_size) if block_size else draw.rng.randint(2, 6)
    return {"nodes": nodes, "block_size": block_size, "switch_size": 0 if block_size else draw.has("switches") * draw.pick(2, 4),
            "gpu_types": ("h100", "a100") * draw.has("gpu types"), "shards": draw.has("shards"),
            "has_foreign": draw.has("foreign partition")}


def draw_hardware(draw, site):
    if not draw.has("hardware"):
        return {}
    gpus = draw.pick(2, 4, 8) if not draw.is_large else draw.pick(4, 8, 8)

    def one_kind(threads):
        return f"cpus={4 * gpus * threads} sockets=2 threads={threads} mem={64000 * gpus} weight={draw.pick(1, 1, 2)}"

    select = draw.pick("CR_Core_Memory", "CR_Core_Memory", "CR_CPU_Memory", "CR_Socket", "CR_CPU,CR_LLN")
    select += draw.pick("", ",LL_SHARED_GRES", ",MULTIPLE_SHARING_GRES_PJ") * site.shards
    return {"gpus": gpus, "hardware": tuple(one_kind(draw.pick(1, 1, 2)) for _ in site.gpu_types or [""]), "cpu_nodes": draw.pick(0, 1, 2),
            "settings": (*site.settings, f"SelectTypeParameters={select}", "DefMemPerCPU=2000")}


def draw_preemption(draw, site):
    fields = {"grace": draw.pick(0, MINUTE, 2 * MINUTE), "minimum_run": draw.pick(0, 10, 10, 30) * MINUTE} if draw.has("grace") else {}
    if not draw.has("preemption"):
        return fields
    more = [draw.pick("PreemptParameters=strict_order", "PreemptParameters=reorder_count=1")] * draw.has("preemption options", 0.5)
    return fields | {"preemption": draw.pick("qos", "partition_prio"), "youngest_first": not more and draw.chance(0.2),
                     "preempt_mode": "SUSPEND,GANG" if draw.has("suspension") else draw.pick("REQUEUE", "CANCEL"),
                     "settings": (*site.settings, *more)}


def draw_partitions(draw, site):
    everything = range(1, site.nodes + site.cpu_nodes + 1)
    partitions = [Partition("main", everything)]
    if site.preemption == "partition_prio":
        partitions += [Partition("owners", everything, 2), Partition("urgent", everything, 3)]
    if draw.has("partitions"):
        tier = draw.pick(1, 2) if draw.has("priorities") else 1
        first = site.nodes // 2 + 1 if draw.chance(0.5) else draw.rng.randint(1, site.nodes)
        partitions.append(Partition("upper", range(first, site.nodes + 1), tier))
        if first > 1 and draw.has("partition lists"):
            partitions.append(Partition("lower", range(1, first), tier))

    def options():
        words = {draw.pick("OverSubscribe=FORCE:2", "OverSubscribe=YES:3"): draw.has("shared cpus"),
                 f"PreemptMode={draw.pick('OFF', 'CANCEL', 'REQUEUE')}": site.preemption and draw.has("preemption options", 0.3),
                 draw.pick("MaxCPUsPerNode=12", "MaxCPUsPerSocket=4", "ExclusiveUser=YES", "LLN=YES"): draw.has("hardware", 0.15)}
        return " ".join(word for word, is_set in words.items() if is_set)

    return {"partitions": tuple(dataclasses.replace(partition, options=options()) for partition in partitions)}


def divide(draw, amount, parts, unit):
    """Mostly all of AMOUNT, and sometimes less or more."""
    amount = max(amount + unit * draw.pick(0, 0, 0, 0, -1, 1), 0)
    step = draw.pick(1, unit, unit)
    cuts = sorted(draw.rng.randint(0, amount) // step * step for _ in range(parts - 1))
    return [high - low for low, high in zip([0, *cuts], [*cuts, amount])]


def draw_quotas(draw, site, teams):
    """For each of so many TEAMS: its TRES and its quota."""
    if site.gpu_types and draw.chance(0.6):
        kinds = [site.gpu_types[team % len(site.gpu_types)] for team in range(teams)]
        amounts = {kind: divide(draw, site.gpus * sum(site.type_of(node) == kind for node in range(1, site.nodes + 1)),
                                kinds.count(kind), site.gpus) for kind in site.gpu_types}
        return [(f"{ANY_GPU}:{kind}", amounts[kind].pop()) for kind in kinds]
    tres, unit = (CPU, 4 * site.gpus) if draw.chance(0.15) else (ANY_GPU, site.gpus)
    return [(tres, amount) for amount in divide(draw, site.nodes * unit, teams, unit)]


def draw_accounts(draw, site):
    numbers = iter(range(1, 100))

    def account(name, parent, tres=ANY_GPU, quota=None):
        users = tuple(f"user{next(numbers)}" for _ in range(draw.pick(1, 1, 2)))
        if quota is None or not draw.has("quotas"):
            return Account(name, parent, users, draw.between(1, 100))
        borrow, lend = (draw.rng.randint(0, most) if draw.has("quota limits", 0.35) else None for most in (2 * site.gpus, quota))
        return Account(name, parent, users, draw.between(1, 100), tres, quota, borrow, lend)

    quotas = draw_quotas(draw, site, draw.rng.randint(2, 6 if draw.is_large else 3))
    accounts = [account(f"team{number}", "root", *quota) for number, quota in enumerate(quotas, 1)]
    if draw.has("departments"):
        tres, quota = quotas[0]
        accounts += [account(f"group{number}", "team1", tres, part) for number, part in enumerate(divide(draw, quota, 2, site.gpus), 1)]
    more = ["PreemptParameters=share_idle"] * (draw.has("quotas") and draw.has("share idle"))
    return {"accounts": (*accounts, account("guests", "root")), "settings": (*site.settings, *more)}


def other_limit(draw, site):
    """One limit of an association, which ordinary work runs into."""
    gpus = site.nodes * site.gpus
    return draw.pick(f"GrpTRES=gres/gpu={gpus * 3 // 4}", f"GrpTRES=cpu={2 * gpus}", f"MaxJobs={gpus // 4 + 1}", f"GrpJobs={gpus // 2}",
                     f"GrpTRESRunMins=gres/gpu={gpus * 24 * 60}", f"GrpTRES=node={site.nodes * 3 // 4}", "MaxJobsAccrue=4")


def draw_limits(draw, site):
    limits, records = [], []
    for account in site.accounts:
        users = tuple(user for each in site.accounts if account.name in (each.name, each.parent) for user in each.users)
        if draw.has("limits", 0.8 if account.name == "team1" else 0.25):
            limits.append(Limit(f"account {account.name}", users, site.gpus * draw.rng.randint(1, site.nodes), counts_gpus=True))
        elif draw.has("other limits", 0.4):
            records.append(f"account {account.name} {other_limit(draw, site)}")
        if draw.has("limits", 0.12):
            user = account.users[0]
            limits.append(Limit(f"user {user} account={account.name}", (user,), draw.rng.randint(1, site.nodes), counts_gpus=False))
    if draw.has("other limits"):
        gpus = site.nodes * site.gpus
        records += ["qos low usagefactor=500", f"qos high GrpTRES=gres/gpu={gpus // 2} {draw.pick('', 'flags=DenyOnLimit')}".strip(),
                    f"qos normal {draw.pick(f'MaxJobsPerUser={gpus // 4 + 1}', f'MaxTRESPerUser=gres/gpu={gpus * 3 // 4}')}"]
    return {"limits": tuple(limits), "records": tuple(records)}


def draw_policy(draw, site):
    fields = {"multifactor": draw.has("priorities", 0.8),
              "budget": draw.has("slices") * draw.between(2000 if draw.is_large else 20, 100000)}
    if fields["multifactor"]:
        fields["age_weight"], fields["fairshare_weight"] = draw.pick((0, 0), (0, 0), (1000, 0), (0, 10000))
        fields["responsive"] = draw.has("responsive")
    if draw.has("backfill options"):
        fields |= {"window": draw.pick(1, 2, 24) * HOUR, "min_age": draw.pick(0, 0, 0, 30 * MINUTE),
                   "array_plans": draw.pick(20, 20, 20, 2), "limit_stop": draw.chance(0.3)}
    bound = draw.pick("bf_max_job_test=1", "bf_max_job_test=3,bf_resolution=1", "bf_max_job_user=2", "bf_resolution=600")
    more = {f"SchedulerParameters={bound}": draw.has("plan bounds"), "SchedulerType=sched/builtin": draw.has("no backfill"),
            "Licenses=solver:4": draw.has("job options")}
    return fields | {"settings": (*site.settings, *(setting for setting, is_set in more.items() if is_set))}


def draw_spans(draw, site):
    first, start = draw.rng.randint(1, site.nodes), draw.rng.randint(1, 8) * HOUR
    reservation = Span(range(first, draw.rng.randint(first, site.nodes) + 1), start, start + draw.rng.randint(1, 3) * HOUR)
    first, start = draw.rng.randint(1, site.nodes), draw.between(1, 240) * MINUTE + 30
    drain = Span(range(first, first + 1), start, start + draw.rng.randint(1, 8) * HOUR)
    return {"reservations": (reservation,) * draw.has("reservations"), "drains": (drain,) * draw.has("drains")}


def draw_site(draw):
    """It has no jobs yet."""
    site = Site(nodes=0, partitions=(), accounts=(), multifactor=False, has_foreign=False)
    for part in (draw_nodes, draw_hardware, draw_preemption, draw_partitions, draw_accounts, draw_limits, draw_policy, draw_spans):
        site = dataclasses.replace(site, **part(draw, site))
    return site


# ---- a job ----

def draw_shape(draw, site, job):
    """Another way to ask for about the same resources. Some contradict the site, and are refused."""
    kind, total = f"{job.gpu_type}:" * bool(job.gpu_type and not job.type_as_feature), job.width * job.gpus
    if site.shards and draw.chance(0.5):
        return draw.pick(f"--gres=shard:{draw.pick(1, 2, 3)}", "--gres=mps:50", "-n2 --gres-per-task=shard:1")
    if not draw.has("requests", 0.6):
        return ""
    gres = f"--gres=gpu:{kind}{job.gpus}"
    shape = draw.pick(f"--gpus={kind}{total} --cpus-per-gpu={draw.pick(1, 4)}", f"-n{total} --gpus-per-task={kind}1 -c2",
                      f"-N{job.width} {gres} --exclusive", f"-N{job.width}-{job.width + 1} {gres}", f"-n{job.width * job.cpus}",
                      f"-N{job.width} {gres} --ntasks-per-node={job.gpus} -c4", f"-N{job.width} {gres} --mem={job.gpus * 15000}",
                      f"-N{job.width} {gres} --mem-per-gpu=4000")
    rare = ["--contiguous", "--spread-job", "--use-min-nodes", "--exclusive-user", "--time-min=5", f"-wn{draw.rng.randint(1, site.nodes)}",
            *["--switches=1", "--switches=1 --switches-wait=200"] * bool(site.switch_size),
            *["--segment=2", "--exclusive-topo"] * bool(site.block_size)]
    return " ".join([shape, *(option for option in rare if draw.chance(0.05))])


def draw_options(draw, site, job):
    rare = ["--no-requeue", "--requeue=expedite", "--no-kill", f"--begin={draw.between(1, DAY)}", "-Lsolver:2", "-Lsolver:3",
            f"--deadline={draw.between(HOUR, 5 * DAY)}", "--mail-type=ALL", f"-xn{draw.rng.randint(1, site.nodes)}",
            "-Jnightly -dsingleton", "--wait-all-nodes", "--borrow=yes", "exit=1", f"-a0-{job.tasks}%2" * (job.tasks > 1)]
    options = [option for option in rare if option and draw.has("job options", 0.03)] + ["-s"] * draw.has("shared cpus", 0.6)
    if job.tasks == 1 and draw.has("heterogeneous jobs", 0.05 if draw.is_large else 0.15):
        options.append(f": -p{job.partition.name} -q{QOS[job.qos]} -t{job.time_limit // MINUTE} {draw.pick('-n2 -c2', '--gres=gpu:1')}")
    return " ".join(options)


def draw_job(draw, site, submitted, **fixed):
    """A job with the FIXED fields, but no wider than its partition, its GPU type and its limits allow."""
    qos = fixed.pop("qos", draw.rng.randrange(len(QOS))) if draw.has("priorities") or site.preemption else 1
    by_tier = site.preemption == "partition_prio" and draw.chance(0.8)
    partition = fixed.pop("partition", site.partitions[qos] if by_tier else draw.pick(*site.partitions))
    minutes = fixed.pop("minutes", draw.rng.randint(10, 300))
    width = draw.between(1, site.nodes // 2) if draw.is_large and draw.chance(0.3) else 1
    job = Job("", submitted, draw.pick(*site.account_of), partition, qos,
              width=width if draw.is_large else draw.pick(1, 1, 1, 2, 3, site.nodes),
              gpus=min(draw.pick(1, 1, 2, 3, site.gpus, site.gpus), site.gpus), cpus=draw.pick(1, 2, 4, 4, 10),
              time_limit=0 if draw.has("no time limits", 0.8) else minutes * MINUTE,
              run_time=draw.pick(minutes, draw.rng.randint(1, minutes)) * MINUTE, tasks=draw.pick(3, 5) if draw.has("arrays", 0.25) else 1,
              borrows=not draw.has("no borrowing", 0.2), checkpoints=draw.has("checkpoints", 0.5), type_as_feature=draw.chance(0.3))
    fixed.pop("qos", None)
    if site.gpu_types and draw.chance(0.5):
        job = dataclasses.replace(job, gpu_type=site.type_of(draw.pick(*partition.nodes)))
    if draw.has("partition lists", 0.4) and len(site.partitions) > 1:
        job = dataclasses.replace(job, other_partition=draw.pick(*(each for each in site.partitions if each != partition)))
    job = dataclasses.replace(job, **fixed)
    widths = [limit.amount // job.gpus for limit in site.limits if limit.counts_gpus and job.user in limit.users]
    widths.append(sum(job.gpu_type in ("", site.type_of(node)) for node in job.partition.nodes))
    job = dataclasses.replace(job, width=min(job.width, *widths), tasks=job.tasks if draw.has("arrays") else 1)
    return dataclasses.replace(job, shape=draw_shape(draw, site, job), options=draw_options(draw, site, job))


# ---- the jobs of a small site ----

def mixed_queue(draw, site):
    """Bursts of jobs of all sizes."""
    now = 0
    for _ in range(draw.rng.randint(8, 18)):
        now += draw.pick(0, 0, draw.rng.randint(1, 60)) * MINUTE
        yield draw_job(draw, site, now)


def wide_job_in_stream(draw, site):
    """One user submits small jobs that overlap, for longer than the wide job of another may have to wait."""
    users = [user for user, account in site.account_of.items() if "team1" in (account.name, account.parent)]
    wide_user, small_user = draw.rng.sample(users if len(users) > 1 else list(site.account_of), 2)
    common = {"qos": draw.rng.randrange(len(QOS)), "partition": site.partitions[0], "other_partition": None, "tasks": 1}
    minutes = draw.rng.randint(40, 90)
    yield draw_job(draw, site, MINUTE, user=wide_user, width=site.nodes, gpus=site.gpus, minutes=draw.pick(120, 1440), **common)
    for submitted in range(0, 4 * (minutes * MINUTE + site.window) + HOUR, (minutes - draw.rng.randint(1, 20)) * MINUTE)[:30]:
        yield draw_job(draw, site, submitted, user=small_user, width=1, minutes=minutes, run_time=minutes * MINUTE, **common)


def urgent_jobs_on_full_nodes(draw, site):
    """Long jobs of different ages fill the site, and then jobs of a higher priority arrive."""
    now = 0
    for _ in range(draw.rng.randint(site.nodes, 2 * site.nodes + 2)):
        now += draw.between(1, 200) * MINUTE
        yield draw_job(draw, site, now, qos=draw.pick(0, 0, 1), minutes=1440, run_time=DAY, tasks=1)
    for _ in range(draw.rng.randint(2, 5)):
        now += draw.rng.randint(1, 90) * MINUTE
        yield draw_job(draw, site, now, qos=draw.pick(1, 2, 2), tasks=draw.pick(1, 1, 1, 2))


def team_bursts(draw, site):
    """Teams take turns with bursts of work. All copy the same few scripts, so that equal requests meet."""
    scripts = [draw_job(draw, site, 0, minutes=draw.pick(60, 240, 720), width=draw.pick(1, 1, 1, 2, 3))
               for _ in range(draw.rng.randint(2, 5))]
    now = 0
    for _ in range(draw.rng.randint(3, 6)):
        user = draw.pick(*site.account_of)
        for _ in range(draw.rng.randint(1, site.nodes + 1)):
            script = dataclasses.asdict(draw.pick(*scripts))
            kept = {key: script[key] for key in ("width", "gpus", "cpus", "gpu_type", "type_as_feature", "time_limit", "qos")}
            partition = Partition(**script["partition"])
            yield draw_job(draw, site, now, user=user if draw.chance(0.75) else draw.pick(*site.account_of), partition=partition,
                           minutes=script["time_limit"] // MINUTE or 720, **kept)
            now += draw.pick(0, 1, draw.rng.randint(1, 20)) * MINUTE
        now += draw.between(1, 90) * MINUTE


def with_jobs(draw, site):
    workloads = [mixed_queue, mixed_queue, team_bursts, wide_job_in_stream]
    workloads += [urgent_jobs_on_full_nodes] * 4 * bool(site.preemption) + [team_bursts] * 6 * site.has_quotas
    jobs = list(draw.pick(*workloads)(draw, site))
    # The jobs of the foreign partition come together with others, so that a run without them stops at the same times.
    for job in draw.rng.sample(jobs, 2 * site.has_foreign):
        jobs.insert(0, draw_job(draw, site, job.submitted, user=FOREIGN_USER, partition=site.foreign, other_partition=None, gpus=GPUS,
                                width=FOREIGN_NODES, minutes=draw.rng.randint(200, 900), tasks=1))
    jobs.sort(key=lambda job: job.submitted)
    jobs = [dataclasses.replace(job, name=f"j{number}", submitted=job.submitted + MINUTE) for number, job in enumerate(jobs, 1)]
    return dataclasses.replace(site, jobs=tuple(jobs))

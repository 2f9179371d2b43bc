"""Draws a small GPU site and its submissions from a seed. Times are seconds since the start, and nodes are numbers from 1."""
import dataclasses
import random

MINUTE, HOUR = 60, 3600
GPUS, CPUS = 4, 16  # of each node
QOS = ("low", "normal", "high")
ACCOUNT_OF = {"alice": "team", "bob": "team", "carol": "lab", "dave": "guests"}
LOCAL_USERS = ("alice", "bob", "carol")
FOREIGN_USER = "dave"
FOREIGN_NODES = 2
QOS_WEIGHT = 100000


@dataclasses.dataclass(frozen=True)
class Partition:
    name: str
    nodes: range
    tier: int = 1


@dataclasses.dataclass(frozen=True)
class Limit:
    """Of the account `team`, or of one of its users."""
    users: tuple
    amount: int
    counts_gpus: bool  # or else jobs

    def share(self, job):
        if job.user not in self.users:
            return 0
        return job.width * job.gpus if self.counts_gpus else 1


@dataclasses.dataclass(frozen=True)
class Reservation:
    nodes: range
    start: int
    end: int


@dataclasses.dataclass(frozen=True)
class Job:
    """A submission. GPUS and CPUS are for each of its WIDTH nodes."""
    name: str
    submitted: int
    user: str
    partition: Partition
    qos: int  # an index into QOS
    width: int
    gpus: int
    cpus: int
    time_limit: int
    run_time: int
    tasks: int = 1


@dataclasses.dataclass(frozen=True)
class Site:
    nodes: int  # without those of the foreign partition
    partitions: tuple
    multifactor: bool  # or else priority/basic, where --nice stands for the QOS
    responsive: bool = False
    fresh_priorities: bool = False  # They are recalculated between the submissions and the scheduler's decision.
    age_weight: int = 0
    fairshare_weight: int = 0
    block_size: int = 0
    preemption: str = ""
    requeue: bool = False
    youngest_first: bool = False
    window: int = 24 * HOUR
    min_age: int = 0
    array_plans: int = 20
    limit_stop: bool = False
    limits: tuple = ()
    reservations: tuple = ()
    jobs: tuple = ()

    @property
    def foreign(self):
        return Partition("foreign", range(self.nodes + 1, self.nodes + FOREIGN_NODES + 1))

    @property
    def similar_priority(self):
        """The bound on the points of `responsive` (scheduling.md, Shorter waits)."""
        return self.age_weight + (self.fairshare_weight or QOS_WEIGHT) // 10


def node_list(nodes):
    return f"n[{nodes[0]}-{nodes[-1]}]"


def configuration(site):
    yield f"nodes {site.nodes + FOREIGN_NODES} cpus={CPUS} gpu={GPUS}"
    for partition in (*site.partitions, site.foreign):
        yield f"partition {partition.name} Nodes={node_list(partition.nodes)} PriorityTier={partition.tier}"
    yield "config AccountingStorageEnforce=limits,qos AccountingStorageTRES=gres/gpu"
    yield (f"config SchedulerParameters=bf_window={site.window // MINUTE},bf_min_age_reserve={site.min_age},"
           f"bf_max_job_array_resv={site.array_plans}" + (",assoc_limit_stop" if site.limit_stop else ""))
    if site.multifactor:
        yield (f"config PriorityType=priority/multifactor PriorityWeightQOS={QOS_WEIGHT} PriorityWeightAge={site.age_weight} "
               f"PriorityWeightFairshare={site.fairshare_weight}")
    if site.fresh_priorities:
        yield "config PriorityCalcPeriod=0:01"
    if site.responsive:
        yield "config MusterSchedulerPolicy=responsive"
    if site.preemption:
        yield f"config PreemptType=preempt/{site.preemption} PreemptMode={'REQUEUE' if site.requeue else 'CANCEL'}"
        if site.youngest_first:
            yield "config PreemptParameters=youngest_first"
    if site.block_size:
        yield f"config TopologyPlugin=topology/block BlockSizes={site.block_size}"
        for first in range(1, site.nodes + 1, site.block_size):
            yield f"switch b{first} Nodes={node_list(range(first, first + site.block_size))}"


def setup_lines(site):
    yield from configuration(site)
    for level, name in enumerate(QOS):
        yield f"qos {name} priority={50 * level}" + (f" preempt={','.join(QOS[:level])}" if level else "")
    for account in sorted(set(ACCOUNT_OF.values())):
        yield f"account {account} qos={','.join(QOS)}"
    for user, account in ACCOUNT_OF.items():
        yield f"user {user} account={account}"
    for limit in site.limits:
        owner = "account team" if len(limit.users) > 1 else f"user {limit.users[0]} account=team"
        yield f"{owner} {'GrpTRES=gres/gpu' if limit.counts_gpus else 'GrpJobs'}={limit.amount}"
    for number, held in enumerate(site.reservations):
        yield f"resv r{number} create start={held.start} end={held.end} nodes={node_list(held.nodes)} users=root"


def submit_line(site, job):
    line = (f"submit user={job.user} --job-name={job.name} -p {job.partition.name} -q {QOS[job.qos]} -N{job.width} -n{job.width} "
            f"-c{job.cpus} --gres=gpu:{job.gpus} -t{job.time_limit // MINUTE}")
    if not site.multifactor:
        line += f" --nice={1000 * (len(QOS) - 1 - job.qos)}"
    return line + (f" -a0-{job.tasks - 1}" if job.tasks > 1 else "")


def draw_layout(rng, preempts):
    block_size = rng.choice((0, 0, 2, 3))
    nodes = block_size * rng.choice((2, 6 // block_size)) if block_size else rng.randint(2, 6)
    everything = range(1, nodes + 1)
    preemption = rng.choice(("qos", "partition_prio")) if preempts else ""
    partitions = [Partition("main", everything)]
    if preemption == "partition_prio":
        partitions += [Partition("owners", everything, 2), Partition("urgent", everything, 3)]
    elif not preemption and rng.random() < 0.5:
        partitions.append(Partition("part", range(rng.randint(1, nodes), nodes + 1), rng.choice((1, 2))))
    return Site(nodes, tuple(partitions), multifactor=rng.random() < 0.8, block_size=block_size, preemption=preemption,
                requeue=rng.random() < 0.5, youngest_first=rng.random() < 0.2)


def draw_policy(rng, site, needs_limit):
    limits, reservations = [], []
    if needs_limit or rng.random() < 0.3:
        limits.append(Limit(("alice", "bob"), GPUS * rng.randint(1, site.nodes), counts_gpus=True))
    if rng.random() < 0.15:
        limits.append(Limit(("alice",), rng.randint(1, 4), counts_gpus=False))
    if rng.random() < 0.3:
        first, start = rng.randint(1, site.nodes), rng.randint(1, 8) * HOUR
        reservations.append(Reservation(range(first, rng.randint(first, site.nodes) + 1), start, start + rng.randint(1, 3) * HOUR))
    age_weight, fairshare_weight = rng.choice(((0, 0), (0, 0), (1000, 0), (0, 10000)))
    responsive = site.multifactor and rng.random() < 0.5
    return dataclasses.replace(
        site, responsive=responsive, fresh_priorities=responsive and rng.random() < 0.6,
        age_weight=age_weight, fairshare_weight=fairshare_weight,
        window=rng.choice((1, 2, 2 if needs_limit else 24)) * HOUR, min_age=rng.choice((0, 0, 0, 30 * MINUTE)),
        array_plans=rng.choice((20, 20, 20, 2)), limit_stop=rng.random() < 0.3, limits=tuple(limits), reservations=tuple(reservations))


def draw_job(rng, site, submitted, **fixed):
    """A job that the site can run, with the FIXED fields as far as its limits allow."""
    qos = fixed.pop("qos", rng.randrange(len(QOS)))
    partition = site.partitions[qos] if site.preemption == "partition_prio" else rng.choice(site.partitions)
    minutes = fixed.pop("minutes", rng.randint(10, 300))
    job = Job("", submitted, rng.choice(LOCAL_USERS), partition, qos, width=rng.choice((1, 1, 1, 2, 3, site.nodes)),
              gpus=rng.choice((1, 1, 2, 3, GPUS, GPUS)), cpus=rng.choice((1, 2, 4, 4, 10)), time_limit=minutes * MINUTE,
              run_time=rng.choice((minutes, rng.randint(1, minutes))) * MINUTE, tasks=rng.choice((1, 1, 1, 1, 1, 3, 5)))
    job = dataclasses.replace(job, **fixed)
    widths = [limit.amount // job.gpus for limit in site.limits if limit.counts_gpus and job.user in limit.users]
    return dataclasses.replace(job, width=min(job.width, len(job.partition.nodes), *widths))


def mixed_queue(rng, site):
    """Bursts of jobs of all sizes."""
    now = 0
    for _ in range(rng.randint(8, 18)):
        now += rng.choice((0, 0, rng.randint(1, 60))) * MINUTE
        yield draw_job(rng, site, now)


def wide_job_in_stream(rng, site):
    """One user submits small jobs that overlap, for longer than the wide job of a colleague may have to wait."""
    common = {"qos": rng.randrange(len(QOS)), "partition": site.partitions[0], "tasks": 1}
    minutes = rng.randint(40, 90)
    yield draw_job(rng, site, MINUTE, user="bob", width=site.nodes, gpus=GPUS, minutes=rng.choice((120, 1440)), **common)
    for submitted in range(0, 4 * (minutes * MINUTE + site.window) + HOUR, (minutes - rng.randint(1, 20)) * MINUTE)[:30]:
        yield draw_job(rng, site, submitted, user="alice", width=1, minutes=minutes, run_time=minutes * MINUTE, **common)


def urgent_jobs_on_full_nodes(rng, site):
    """Long jobs of different ages fill the site, and then jobs arrive that may preempt them."""
    now = 0
    for _ in range(rng.randint(site.nodes, 2 * site.nodes + 2)):
        now += int(200 ** rng.random()) * MINUTE
        yield draw_job(rng, site, now, qos=rng.choice((0, 0, 1)), minutes=1440, run_time=24 * HOUR, tasks=1)
    for _ in range(rng.randint(2, 5)):
        now += rng.randint(1, 90) * MINUTE
        yield draw_job(rng, site, now, qos=rng.choice((1, 2, 2)), tasks=rng.choice((1, 1, 1, 2)))


def draw(seed):
    rng = random.Random(seed)
    workload = (mixed_queue, urgent_jobs_on_full_nodes, mixed_queue, wide_job_in_stream)[seed % 4]
    preempts = workload is urgent_jobs_on_full_nodes or (workload is mixed_queue and rng.random() < 0.2)
    site = draw_policy(rng, draw_layout(rng, preempts), needs_limit=workload is wide_job_in_stream and rng.random() < 0.5)
    jobs = list(workload(rng, site))
    # The jobs of the foreign partition come together with others, so that a run without them stops at the same times.
    for job in rng.sample(jobs, 2):
        jobs.insert(0, draw_job(rng, site, job.submitted, user=FOREIGN_USER, partition=site.foreign, gpus=GPUS, width=FOREIGN_NODES,
                                minutes=rng.randint(200, 900), tasks=1))
    jobs.sort(key=lambda job: job.submitted)
    jobs = [dataclasses.replace(job, name=f"j{number}", submitted=job.submitted + MINUTE) for number, job in enumerate(jobs, 1)]
    return dataclasses.replace(site, jobs=tuple(jobs))

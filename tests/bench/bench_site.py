"""Every kind of request on a large site, and on a tenth of it: how long each holds the controller's core thread.

There is one controller, since each does the same work. Nodes are simulated (agents.c). All times are CPU times."""
import pathlib
import statistics
import struct
import subprocess
import time

import harness
import machine_speed
import pins
import wire
from bench_scale import simulated_nodes
from harness import USER

# Limits in milliseconds are for the reference machine of machine_speed.py.
STALL_TARGET_MS = 50
RATIO_TARGET = 15
FLAT_RATIO_TARGET = 2
NOISE_MS = 5
QUERIES = ("sshare -U", "sprio -j")
HEARTBEATS = "nothing but heartbeats, for 11 s"
REPEATS = 3
CHILDREN = 30
USERS_PER_ACCOUNT = 9
ASK_DIAG, DIAG_REPLY = 26, 25
TIMEOUT_SEC = 1800

# Priorities are renewed and jobs are purged only where that is measured.
SETTINGS = {"PriorityType": "priority/multifactor", "PriorityWeightFairshare": "10000", "PriorityWeightAge": "1000",
            "PriorityCalcPeriod": "600", "AccountingStorageEnforce": "associations,limits,qos", "MinJobAge": "86400",
            "MaxNodeCount": "20000", "ScronParameters": "enable", "SlurmdTimeout": "3000"}


def start_controller(bench):
    """A cluster without a real agent."""
    cluster = bench.cluster(SETTINGS, controllers=1, nodes=1, gpus=0, start=False)
    harness.local.prepare(cluster.c)
    cluster.c["nodes"] = {}
    harness.local.launch(cluster.c, "c1")
    harness.wait_until("the controller", 60, lambda: cluster.run("sinfo").code == 0)
    return cluster


class Site:
    """A cluster of PERCENT of the full size, and what has been measured on it."""

    def __init__(self, bench, percent):
        self.bench = bench
        self.nodes, self.wide, self.associations, self.reservations, self.jobs, self.steps, self.parents = (
            max(int(count * percent / 100), 2) for count in (10000, 4096, 10000, 1000, 1000000, 10000, 1000))
        self.cluster = start_controller(bench)
        self.pid = harness.local.child_of(self.cluster.c, "c1")
        self.all_nodes = "v[1-%d]" % self.nodes
        self.results, self.query_ms, self.failed = {}, {}, 0
        self.slowness, self.heartbeats = {}, {}
        self.heartbeat_counter = pathlib.Path(self.cluster.dir, "heartbeats")

    def metrics(self):
        reply = wire.request(self.cluster.socket("c1"), wire.field(ASK_DIAG, b""), 300)
        rows = map(wire.fields, wire.fields(wire.one(reply, DIAG_REPLY))[1])
        return {(wire.one(row, 1) + wire.one(row, 2, b"")).decode(): struct.unpack("<d", struct.pack("<Q", wire.one(row, 3)))[0]
                for row in rows}

    def cpu_ms(self, thread_name=None):
        """Of the core thread, or of the threads with that name."""
        tasks = [pathlib.Path("/proc/%d/task/%d" % (self.pid, self.pid))]
        if thread_name:
            tasks = [task for task in tasks[0].parent.iterdir() if (task / "comm").read_text().strip() == thread_name]
        return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks) / 1e6

    def count_heartbeats(self):
        return struct.unpack("=Q", self.heartbeat_counter.read_bytes())[0]

    def wait_for_gap(self):
        """Nodes that got their last order together send their heartbeats together, which costs more than most actions."""
        counts = []

        def is_gap():
            counts.append(self.count_heartbeats())
            return len(counts) > 1 and counts[-1] - counts[-2] <= self.nodes // 100
        harness.wait_until("a gap between the heartbeats", TIMEOUT_SEC, is_gap, 0.05)

    def wait_quiet(self):
        """Until the log has stopped growing, and the query database has all of it."""
        positions = []

        def is_quiet():
            metrics = self.metrics()
            positions.append(metrics["muster_position"])
            return positions[-3:] == [positions[-1]] * 3 and not metrics["muster_projector_lag_entries"]
        harness.wait_until("the controller to finish", TIMEOUT_SEC, is_quiet, 0.06)

    def run(self, *words, **options):
        """A command's output. A failure is counted."""
        result = self.cluster.run(*words, timeout=TIMEOUT_SEC, **options)
        if result.code != 0:
            self.failed += 1
            self.bench.say("%s: exit code %s: %s", " ".join(result.words)[:100], result.code, result.err.strip()[-300:])
        return result.out

    def sbatch(self, *words, user=USER):
        return int(self.run("sbatch", "--parsable", "-t", "600", *words, "--wrap", "true", user=user) or 0)

    def wait_state(self, job, state):
        harness.wait_until("job %d to be %s" % (job, state), TIMEOUT_SEC,
                           lambda: self.run("squeue", "-h", "-t", "all", "-j", job, "-o", "%T").strip() == state, 0.3)

    def measure(self, name, action, repeats=1, requests=1):
        """Records the longest stall of all repeats, and the least total: the others may include nodes' heartbeats.

        The total is divided by REQUESTS, for an action that makes more requests at a larger site."""
        stalls, totals, failed = [], [], self.failed
        slowness_before = machine_speed.slowness()
        for _ in range(repeats):
            self.wait_for_gap()
            self.run("sdiag", "--reset")
            before, began, heartbeats_before = self.cpu_ms(), time.monotonic(), self.count_heartbeats()
            value = action()
            self.wait_quiet()
            totals.append((self.cpu_ms() - before, time.monotonic() - began, self.count_heartbeats() - heartbeats_before))
            stalls.append(self.metrics()["muster_loop_stall_cpu_max_seconds"] * 1e3)
        total_ms, wall_sec, heartbeats = min(totals)
        self.heartbeats[name] = heartbeats / requests
        self.results[name] = max(stalls), total_ms / requests, self.failed - failed
        self.slowness[name] = max(slowness_before, machine_speed.slowness())  # A virtual machine's speed changes within seconds.
        self.bench.say("%d nodes: %-60s stall %7.1f ms, total %9.1f ms, %d failed, slowness %.2f, %.2f s, %d heartbeats",
                       self.nodes, name, *self.results[name], self.slowness[name], wall_sec / requests, self.heartbeats[name])
        return value

    def command(self, name, *commands, repeats=1):
        """Measures command lines, whose words are separated by spaces."""
        self.measure(name, lambda: [self.run(*line.split()) for line in commands], repeats)

    def reconfigure(self, old, new):
        conf = pathlib.Path(self.cluster.dir, "muster.conf")
        harness.check(old in conf.read_text(), "the configuration has no %s", old)
        conf.write_text(conf.read_text().replace(old, new))
        self.run("scontrol", "reconfigure")


def load_accounts(site):
    lines = ["Cluster - '%s'" % site.cluster.c["name"], "Parent - 'root'", "User - '%s':DefaultAccount='root'" % USER]
    for account in range(site.associations // (USERS_PER_ACCOUNT + 1)):
        lines += ["Parent - 'root'", "Account - 'a%d'" % account, "Parent - 'a%d'" % account]
        lines += ["User - 'u%d-%d':DefaultAccount='a%d'" % (account, user, account) for user in range(USERS_PER_ACCOUNT)]
    path = pathlib.Path(site.cluster.home, "accounts")
    path.write_text("\n".join(lines) + "\n")
    site.run("sacctmgr", "-i", "load", "file=%s" % path)


def create_reservations(site):
    """All but one, which is measured by itself. Half of them leave the choice of nodes to the cluster."""
    for i in range(site.reservations - 1):
        nodes = "NodeCnt=4" if i % 2 else "Nodes=v[%d-%d]" % (site.nodes - 3, site.nodes)
        site.run("scontrol", "create", "reservation", "ReservationName=r%d" % i, "StartTime=now+%dhours" % (48 + 2 * i),
                 "Duration=60", "Users=" + USER, nodes)


def measure_queries(site, label, job):
    """The readers' CPU time, each time after a submission."""
    for words in (["sshare", "-U"], ["sprio", "-j", job]):
        times = []
        for _ in range(REPEATS):
            site.sbatch("-H")
            site.wait_quiet()
            before = site.cpu_ms("query")
            harness.check(USER in site.run(*words, "-l", user=USER), "%s shows nothing", words[0])
            times.append(site.cpu_ms("query") - before)
        site.query_ms[" ".join(words[:2]), label] = min(times)


def fill(site):
    """Nine tenths of the queue are held, and the others wait for a partition that is full. Returns a waiting job."""
    partitions = "PartitionName=debug Nodes=ALL Default=YES"
    site.reconfigure(partitions, partitions + "\nPartitionName=full Nodes=v[1-2]")
    site.measure("sacctmgr load of all associations", lambda: load_accounts(site))
    site.wait_state(site.sbatch("-p", "full", "-N", 2, "--exclusive", "--comment=stay"), "RUNNING")

    def start_jobs():
        site.sbatch("-a", "1-%d" % site.nodes, "-c", 16, "-J", "running", "--comment=stay", user=None)
        harness.wait_until("running jobs", TIMEOUT_SEC, lambda: site.metrics()['muster_jobsstate="running"'] > site.nodes, 0.3)
    site.measure("start as many jobs as there are nodes", start_jobs)
    site.measure("create a reservation, mean of all", lambda: create_reservations(site), requests=max(site.reservations - 1, 1))
    job = site.sbatch("-p", "full")
    site.command("submit a tenth of the queue, eligible", "muster bench submit -c 256 -p full --run -n %d" % (site.jobs // 10))
    measure_queries(site, "short", job)
    site.command("submit the rest, held", "muster bench submit -c 64 -n %d" % (site.jobs - site.jobs // 10))
    measure_queries(site, "long", job)
    harness.check(site.metrics()['muster_jobsstate="pending"'] >= site.jobs, "the queue is too short")
    return job


def measure_reads(site, job):
    site.measure(HEARTBEATS, lambda: time.sleep(11))
    site.command("squeue, sinfo, sacct, sshare, sprio, sdiag, scontrol show", "squeue -u " + USER, "sinfo", "sacct -j %d" % job,
                 "sshare -U", "sprio -j %d" % job, "sdiag", "scontrol ping", "scontrol show node v1", "scontrol show reservation",
                 repeats=REPEATS)


def measure_small_jobs(site, job):
    site.measure("sbatch", lambda: site.sbatch("-p", "full"), REPEATS)
    site.measure("sbatch --wait of a job that runs", lambda: site.sbatch("--wait"), REPEATS)
    site.measure("sbatch --array and scancel", lambda: site.run("scancel", site.sbatch("-H", "-a", "1-1000")), REPEATS)
    site.command("sbatch --test-only", "sbatch --test-only -t 60 --wrap true", repeats=REPEATS)
    site.command("sbatch --test-only for all nodes", "sbatch --test-only -t 60 --exclusive -N %d --wrap true" % site.nodes,
                 repeats=REPEATS)
    site.command("scontrol hold, release, update, top", "scontrol hold %d" % job, "scontrol release %d" % job,
                 "scontrol update jobid=%d timelimit=500" % job, "scontrol top %d" % job, repeats=REPEATS)
    site.command("strigger --set and --clear", "strigger --set --fini --jobid=%d --program=/bin/true" % job,
                 "strigger --clear --jobid=%d" % job, repeats=REPEATS)
    site.measure("scrontab", lambda: site.run("scrontab", "-", stdin="@yearly true\n", user=USER), REPEATS)
    running = site.sbatch("--comment=stay")
    site.wait_state(running, "RUNNING")
    site.command("scontrol suspend, resume, requeue", *("scontrol %s %d" % (verb, running) for verb in ("suspend", "resume", "requeue")))


def measure_dependencies(site):
    site.run("scontrol", "create", "PartitionName=parents", "Nodes=v1")
    site.run("muster", "bench", "submit", "-p", "parents", "-n", site.parents)
    parents = site.run("squeue", "-h", "-p", "parents", "-o", "%i").split()
    harness.equal(len(parents), site.parents, "parents")
    site.measure("submit %d jobs that wait for a thousandth of the queue" % CHILDREN,
                 lambda: [site.sbatch("-p", "full", "-d", "afterany:" + ":".join(parents), user=None) for _ in range(CHILDREN)])
    site.command("scancel of those parents", "scancel -p parents")


def count_steps(site, job):
    return len(site.run("sacct", "-nP", "-j", job, "-o", "jobid").split()) - 1


def measure_large_jobs(site):
    """srun launches tasks without the controller, which sees the allocation and the reports of the steps."""
    def start(nodes, steps):
        job = site.sbatch("-N", nodes, "--comment=steps=%d" % steps)
        site.wait_state(job, "RUNNING")
        site.wait_quiet()
        harness.wait_until("%d steps" % steps, TIMEOUT_SEC, lambda: count_steps(site, job) >= steps, 1)
        return job

    def cancel(job):
        site.run("scancel", job)
        site.wait_state(job, "CANCELLED")

    wide = site.measure("wide job: start, and a step on all its nodes", lambda: start(site.wide, 1))
    with subprocess.Popen(["muster", "wait", str(wide)], env=harness.local.environment(site.cluster.c),
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        site.command("wide job: signal", "scancel -s USR1 %d" % wide)
        site.measure("wide job: scancel, until all nodes have reported", lambda: cancel(wide))
    busy = site.measure("job with many steps: run them", lambda: start(1, site.steps))
    site.measure("job with many steps: scancel", lambda: cancel(busy))


def measure_nodes(site):
    update = "scontrol update NodeName="
    site.command("drain and resume a node", update + "v3 State=DRAIN Reason=test", update + "v3 State=RESUME", repeats=REPEATS)
    chosen = site.run("scontrol", "-o", "show", "reservation", "r1").split(" Nodes=")[1].split()[0]
    site.command("drain the nodes that half of the reservations have", update + chosen + " State=DRAIN Reason=test")
    site.command("drain and resume all nodes", update + site.all_nodes + " State=DRAIN Reason=test",
                 update + site.all_nodes + " State=RESUME")
    site.command("features of all nodes", update + site.all_nodes + " AvailableFeatures=fast")
    site.command("weight of all nodes", update + site.all_nodes + " Weight=2")
    site.command("weight of a node", update + "v3 Weight=5", repeats=REPEATS)
    site.command("create and delete a node", "scontrol create NodeName=extra CPUs=4 State=CLOUD", "scontrol delete NodeName=extra",
                 repeats=REPEATS)
    site.command("reserve all nodes, extend and delete that",
                 "scontrol create reservation ReservationName=all StartTime=now+24hours Duration=60 Users=root Nodes=ALL",
                 "scontrol update ReservationName=all Duration=120", "scontrol delete ReservationName=all", repeats=REPEATS)


def measure_administration(site):
    accounts = "account=" + ",".join("a%d" % i for i in range(max(site.associations // 100, 1)))
    site.command("sacctmgr add and delete of a user", "sacctmgr -i add user new account=a0", "sacctmgr -i delete user new", repeats=REPEATS)
    site.command("sacctmgr add and delete of a QOS", "sacctmgr -i add qos new", "sacctmgr -i delete qos new", repeats=REPEATS)
    site.command("sacctmgr modify of a tenth of the users", "sacctmgr -i modify user where %s set MaxJobs=100" % accounts)
    site.command("sacctmgr delete of a tenth of the users", "sacctmgr -i delete user where " + accounts)
    site.command("scontrol update partition", "scontrol update PartitionName=debug MaxTime=10-0", repeats=REPEATS)
    site.command("scontrol update of OverTimeLimit", "scontrol update PartitionName=debug OverTimeLimit=5")
    site.run("scontrol", "delete", "PartitionName=parents")
    site.command("scontrol reconfigure that changes all nodes back", "scontrol reconfigure")
    site.command("scontrol reconfigure", "scontrol reconfigure")
    site.measure("scontrol reconfigure with another PriorityType",
                 lambda: site.reconfigure("PriorityType=priority/multifactor", "PriorityType=priority/basic"))


def measure_mass_changes(site):
    def count(*options):
        return len(site.run("squeue", "-h", "-o", "%i", *options).split())

    def cancel(*options):
        site.run("scancel", *options)
        harness.wait_until("the cancelled jobs to end", TIMEOUT_SEC, lambda: not count(*options), 1)

    def purge():
        site.reconfigure("MinJobAge=86400", "MinJobAge=1")
        harness.wait_until("the purge", TIMEOUT_SEC, lambda: not count("-t", "CANCELLED", "-n", "running"), 1)

    site.measure("scancel of a tenth of the queue", lambda: cancel("-p", "full", "-t", "PENDING"))
    site.measure("scancel of the running jobs", lambda: cancel("-n", "running"))
    site.measure("purge of the ended jobs", purge)


def measure_site(bench, percent):
    site = Site(bench, percent)
    with simulated_nodes(site.cluster, site.nodes, "--heartbeats", site.heartbeat_counter):
        job = fill(site)
        measure_reads(site, job)
        measure_small_jobs(site, job)
        measure_dependencies(site)
        measure_large_jobs(site)
        measure_nodes(site)
        measure_administration(site)
        measure_mass_changes(site)
    site.cluster.down()
    return site


def judge_sites(large, small):
    """An action can meet more heartbeats of each node at the large site. Those do not count as its growth."""
    judgement = pins.Judgement("large_site")
    heartbeat_ms = large.results[HEARTBEATS][1] / large.heartbeats[HEARTBEATS]
    for name, (stall_ms, total_ms, _) in large.results.items():
        _, small_total_ms, _ = small.results[name]
        total_ms -= heartbeat_ms * max(large.heartbeats[name] - small.heartbeats[name] * large.nodes / small.nodes, 0)
        slowness, small_slowness = large.slowness[name], small.slowness[name]
        judgement.at_most(name, "stall", stall_ms / slowness, STALL_TARGET_MS)
        judgement.at_most(name, "growth", (total_ms / slowness - NOISE_MS) / (small_total_ms / small_slowness), RATIO_TARGET)
    slowness = statistics.median(large.slowness.values())
    for command in QUERIES:
        short_ms, long_ms = large.query_ms[command, "short"], large.query_ms[command, "long"]
        judgement.at_most(command, "growth", (long_ms - NOISE_MS * slowness) / short_ms, FLAT_RATIO_TARGET)
    judgement.at_most("total", "failed requests", large.failed + small.failed, 0)
    return judgement


def bench_large_site(bench):
    """The full size has 10,000 nodes, 10,000 associations, 1,000 reservations and a million jobs."""
    percent = bench.sized(3, 10, 100)
    large, small = measure_site(bench, percent), measure_site(bench, percent / 10)
    for name, (stall_ms, total_ms, failed) in large.results.items():
        small_stall_ms, small_total_ms, small_failed = small.results[name]
        bench.row(name, stall_ms, "ms", at_a_tenth=round(small_stall_ms), core_ms=round(total_ms), core_ms_at_a_tenth=round(small_total_ms),
                  ratio=total_ms / small_total_ms, failed=failed + small_failed)
    for command in QUERIES:
        short_ms, long_ms = large.query_ms[command, "short"], large.query_ms[command, "long"]
        bench.row(command + ": the readers' CPU time", long_ms, "ms", with_a_tenth_of_the_queue=short_ms, ratio=long_ms / short_ms)
    bench.row("failed requests", small.failed + large.failed, "", target=0)
    bench.row("slowness against the reference machine", statistics.median(large.slowness.values()), "")
    bench.conclude(judge_sites(large, small))

"""What squeue --at and a move of the web page's time slider cost, against the baseline release."""
import statistics
import time

import benchlib
import release_build
import rest
from bench_scale import simulated_nodes
from harness import Skip, check, equal, local, wait_until

MOVES, TARGET = 5, 4


def fill(cluster, nodes, jobs):
    """The simulated nodes leave before the jobs start, so none ends. A tenth run, and the others are held."""
    with simulated_nodes(cluster, nodes) as commands:
        pass
    commands.run("muster", "bench", "submit", "-c", 256, "-n", jobs - jobs // 10)
    commands.run("muster", "bench", "submit", "-c", 256, "-n", jobs // 10, "--run")
    wait_until("the jobs to start", 600, lambda: len(commands.lines("squeue", "-h", "-t", "R", "-o", "%i")) == jobs // 10, 1)
    return commands


def measure(bench, nodes, jobs, build=None):
    """Median seconds and CPU seconds by kind of request. BUILD replaces the controller, the commands and the web server."""
    cluster = bench.cluster({"SlurmdTimeout": "0", "AuthAltTypes": "auth/jwt"}, controllers=1, nodes=1, gpus=0, start=False)
    if build:
        cluster.c["nodes"]["n1"]["build"], cluster.c["build"] = cluster.c["build"], build
    local.up(cluster.c)
    commands = fill(cluster, nodes, jobs)
    client = rest.Client(rest.serve(cluster), rest.token_of(cluster))

    def mark():
        commands.run("scontrol", "update", "nodename=v1", "comment=%f" % time.time())
        return "@%d" % client.get(rest.MUSTER + "cluster").ok()["meta"]["as_of"]["position"]

    def distant_mark():
        """Enough jobs change for another checkpoint to be written."""
        for limit in range(1, 4):
            commands.run("scontrol", "update", "jobid=" + ",".join(map(str, range(1, 701))), "timelimit=%d" % limit)
        return mark()

    def get(path):
        return client.get(rest.MUSTER + path).ok()

    def clocks():
        servers = benchlib.controller_pids(cluster) + [local.child_of(cluster.c, "web")]
        return time.perf_counter(), benchlib.cpu_of(servers) + benchlib.commands_cpu()

    def sample(name, function, argument):
        before = clocks()
        function(argument)
        samples.setdefault(name, []).append([end - start for end, start in zip(clocks(), before)])

    samples, period = {}, "from=%d&to=%d" % (time.time() - 3600, time.time() + 3600)
    movers = {"squeue --at": lambda at: commands.run("squeue", "--at", at),
              "slider on the queue": lambda at: equal(get("queue?at=" + at)["total"], jobs, "jobs in the queue"),
              "slider on the timeline":
                  lambda at: equal(get("plan?%s&at=%s" % (period, at))["totals"]["running"], jobs // 10, "running jobs")}
    moments = [mark() for _ in range(MOVES * len(movers))]
    distant = [distant_mark() for _ in range(3)]
    mark()
    for name in list(movers) * MOVES:
        at = moments.pop()
        sample(name + ", new moment", movers[name], at)
        sample(name + ", cached moment", movers[name], at)
    for at in reversed(distant):
        sample("squeue --at, new checkpoint", movers["squeue --at"], at)
    equal(len(commands.lines("squeue", "-h", "--at", at)), jobs, "listed jobs")
    plan = client.get(rest.MUSTER + "plan?%s&at=%s" % (period, at))
    check(plan.ok()["aggregated"] and len(plan.text) < 200000, "the plan has %d bytes", len(plan.text))
    sample("timeline of a new period", get, "timeline?" + period)
    sample("slider on the usage view", get, "usage?" + period)
    cluster.down()
    return {name: [statistics.median(column) for column in zip(*rows)] for name, rows in samples.items()}


def bench_page_slider(bench):
    """A controller caches moments and the checkpoints before them, so each is timed when it is first asked for."""
    if not release_build.available():
        raise Skip("the released commit is not in this repository")
    nodes, jobs = bench.sized((100, 5000), (1000, 100000), (1000, 100000))
    build = release_build.build_optimized("cli/muster", "log/ctld/musterd", "cli/web/muster-web", version=benchlib.BASELINE_RELEASE)
    released = measure(bench, nodes, jobs, build)
    for name, (took, cpu) in measure(bench, nodes, jobs).items():
        old, old_cpu = released[name]
        bench.row("%s, %d jobs" % (name, jobs), took * 1e3, "ms", released_ms=round(old * 1e3), ratio=old / took,
                  **({"target": TARGET} if ", new" in name else {}), cpu_ms=round(cpu * 1e3), released_cpu_ms=round(old_cpu * 1e3))

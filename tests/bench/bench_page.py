"""What squeue --at and a move of the web page's time slider cost, against the previous release; and how soon large views appear."""
import statistics
import time

import benchlib
import gpu_site
import rest
from bench_scale import simulated_nodes
from browser import Browser
from harness import check, equal, local, wait_until

MOVES = 5
# Gives the milliseconds from a change of the address until a frame with the selected element has been drawn.
OPEN_VIEW = """const [address, selector] = arguments, began = performance.now();
               location.hash = address;
               return new Promise(function look(resolve) {
                 const isShown = document.querySelector(selector);
                 requestAnimationFrame(() => (isShown ? setTimeout(() => resolve(performance.now() - began)) : look(resolve)));
               })"""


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
    nodes, jobs = bench.sized((100, 5000), (1000, 100000), (1000, 100000))
    build = benchlib.baseline_build()
    released = measure(bench, nodes, jobs, build)
    for name, (took, cpu) in measure(bench, nodes, jobs).items():
        old, old_cpu = released[name]
        bench.row("%s, %d jobs" % (name, jobs), took * 1e3, "ms", released_ms=round(old * 1e3), ratio=old / took,
                  cpu_ms=round(cpu * 1e3), released_cpu_ms=round(old_cpu * 1e3))


def time_view(bench, b, what, address, selector):
    samples = []
    for _ in range(MOVES):
        b.go("/none")
        b.wait_for("main", "No such page")
        samples.append(b.script(OPEN_VIEW, address, selector))
    b.wait_for(selector)
    b.screenshot(what.replace(" ", "-"))
    bench.row(what, statistics.median(samples), "ms", slowest_ms=round(max(samples)))


def bench_page_views(bench):
    """My jobs has an array of which all tasks but ten have ended. For the other views, every GPU has a job."""
    nodes, tasks = bench.sized((96, 1000), (1008, 10000), (10000, 100000))
    settings = {"AuthAltTypes": "auth/jwt", "MaxArraySize": str(tasks + 1), "MaxJobCount": "1000000", "MinJobAge": "2"}
    with gpu_site.running(bench, local.find_build(), nodes, controllers=1, settings=settings) as site:
        url = rest.serve(site.cluster)
        b = Browser(bench.dir + "/browser")
        try:
            b.driver.set_script_timeout(120)
            b.driver.get("%s/#/none?token=%s" % (url, rest.token_of(site.cluster)))
            array = site.commands.lines("sbatch", "--parsable", "-H", "-A", gpu_site.OWNER, "--array=1-%d" % tasks, "--mem=1",
                                        "--wrap=true")[0]
            time_view(bench, b, "My jobs, %d pending tasks" % tasks, "/jobs", "#active .progress")
            b.go("/none")
            site.commands.run("scontrol", "release", "%s_[11-%d]" % (array, tasks))
            wait_until("the tasks to end", 1800, lambda: site.commands.lines("squeue", "-h", "-o", "%r") == ["JobHeldUser"], 2)
            time_view(bench, b, "My jobs, %d ended tasks" % tasks, "/jobs", "#active .progress")
            b.go("/none")
            site.fill()
            for color in ("state", "team", "use"):
                time_view(bench, b, "map of %d nodes by %s" % (nodes, color), "/nodes?color=" + color, ".gpu-map")
            running = site.commands.lines("squeue", "-h", "-tR", "-w", "v1", "-o", "%i")[0]
            for view, selector in (("attention", "#faults .tiles"), ("jobs", "#active .progress"), ("queue", "#jobs td"),
                                   ("timeline", ".tiles"), ("node/v1", "#node-gpus"), ("job/" + running, ".facts"),
                                   ("array/" + array, "#ended td"), ("usage", ".tiles"), ("shares", "#shares td"), ("audit", "#acts td"),
                                   ("search/team1", "#results td")):
                time_view(bench, b, "%s with %d nodes" % (view.partition("/")[0], nodes), "/" + view, selector)
        finally:
            b.close()

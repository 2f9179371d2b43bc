"""The long listings of a queue of held jobs, and the cost of one sbatch, beside the previous release or $MUSTER_BENCH_BASELINE."""
import contextlib
import resource
import statistics
import time

import benchlib
import harness
import rest

local = harness.local
LISTINGS = ("squeue", "squeue --json", "squeue --yaml", "squeue -O all")
ROUNDS, SUBMISSIONS = 5, 200


def get_jobs(client):
    connection, response = client.open("GET", rest.SLURM + "jobs")
    with contextlib.closing(connection):
        harness.equal(response.status, 200, "the status of GET /jobs")
        while response.read(1 << 20):
            pass


def start(bench, build, jobs):
    """The calls to time, by name. The controller, the commands and the web server are those of BUILD."""
    cluster = bench.cluster({"AuthAltTypes": "auth/jwt"}, controllers=1, nodes=1, gpus=0, start=False)
    cluster.c["nodes"]["n1"]["build"], cluster.c["build"] = cluster.c["build"], build
    local.up(cluster.c)
    commands, client = benchlib.Commands.of(cluster), rest.Client(rest.serve(cluster), rest.token_of(cluster))
    commands.run("muster", "bench", "submit", "-c", 16, "-n", jobs)
    calls = {line: lambda line=line: commands.run(*line.split()) for line in LISTINGS}
    calls["GET /jobs"] = lambda: get_jobs(client)
    calls["sbatch"] = lambda: commands.run("sbatch", "-H", "-o", "/dev/null", "--wrap", "true")
    return cluster, calls


def sample(cluster, call):
    """Milliseconds, those of CPU time in the command and the web server, and the command's page faults."""
    def counters():
        used = resource.getrusage(resource.RUSAGE_CHILDREN)
        return time.perf_counter() * 1e3, (used.ru_utime + used.ru_stime + benchlib.cpu_of([web])) * 1e3, used.ru_minflt

    web = local.child_of(cluster.c, "web")
    before = counters()
    call()
    return [end - start for end, start in zip(counters(), before)]


def bench_listings(bench):
    """The builds take turns, so that both meet the same load."""
    jobs = bench.sized(1000, 10000, 100000)
    baseline = benchlib.baseline_build("cli/muster", "log/ctld/musterd", "cli/web/muster-web")
    sites = [start(bench, build, jobs) for build in (local.find_build(), baseline)]
    for name in sites[0][1]:
        pairs = [[sample(cluster, calls[name]) for cluster, calls in sites] for _ in range(SUBMISSIONS if name == "sbatch" else ROUNDS)]
        (ms, cpu_ms, faults), (old_ms, old_cpu_ms, old_faults) = (map(statistics.median, zip(*side)) for side in zip(*pairs))
        bench.row("%s, %d jobs" % (name, jobs), ms, "ms", baseline_ms=round(old_ms, 1), ratio=old_ms / ms, cpu_ms=cpu_ms,
                  baseline_cpu_ms=old_cpu_ms, faults=round(faults), baseline_faults=round(old_faults))

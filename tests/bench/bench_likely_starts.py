"""How near the likely start comes to the real one, on real traces. MUSTER_TRACES names the directory that has them.

A trace is simulated into an archive, and a history server is asked about jobs as they were a second after their submission.
$MUSTER_BENCH_BASELINE adds the answers of another build's command."""
import gzip
import os
import time

import gpu_site
import swf_waits
import team_runs
from bench_traces import KTH, trace_path, wide_site
from harness import local
from history_server import HistoryServer
from why_claims import moment

NEAR_SEC = 600


def score(bench, name):
    """Of the archive in the directory NAME."""
    server, own = HistoryServer(os.path.join(bench.dir, name), ""), local.find_build()
    os.rename(os.path.join(server.dir, "view"), server.view)

    def ask(build, command, *words):
        return server.run(build, "cli/muster", command, "-M", "yearly", *words, zone=os.environ.get("TZ", ":/etc/localtime"))
    with server.running(own):
        jobs = {}
        for line in ask(own, "sacct", "-anDXP", "-S1971-01-01", "-ojobid,submit,start").split():
            job, submitted, started = line.split("|")
            jobs.setdefault(job, (moment(submitted), moment(started)))
        waited = [(job, submitted, started - submitted) for job, (submitted, started) in jobs.items() if started > submitted + 1]
        sample = waited[::max(len(waited) // bench.sized(100, 300, 3000), 1)]
        for label, build in gpu_site.builds().items():
            near = 0
            for job, submitted, wait in sample:
                at = time.strftime("%Y-%m-%dT%H:%M:%S", time.localtime(submitted + 1))
                likely = moment(ask(build, "squeue", "--at", at, "-h", "-j", job, "-OStartLikely:30")) - submitted
                near += likely >= 0 and abs(likely - wait) <= max(NEAR_SEC, min(likely, wait))
            bench.row(f"{name}, {label}: likely starts within ten minutes or a factor of two", 100 * near / len(sample), "%",
                      sample=len(sample), waited=len(waited))


def bench_likely_starts_philly(bench):
    """A week without time limits."""
    team_site, jobs = wide_site()
    team_runs.simulate(bench, team_site, jobs, team_site.limits("QuotaTRES"), ["--into", os.path.join(bench.dir, "Philly")])
    score(bench, "Philly")


def bench_likely_starts_kth(bench):
    """The first 60 days, with their time limits, on 100 nodes."""
    trace = os.path.join(bench.dir, "kth.swf")
    with gzip.open(trace_path(KTH), "rt") as whole, open(trace, "w") as file:
        file.writelines(line for line in whole if line.startswith(";") or int(line.split()[swf_waits.SUBMIT]) < 60 * team_runs.DAY)
    team_runs.run(os.path.join(team_runs.BUILD, team_runs.HISTORY), "sim", "--swf", trace, "--procs", "100", "--nodes", "100",
                  "--into", os.path.join(bench.dir, "KTH"))
    score(bench, "KTH")

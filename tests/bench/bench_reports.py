"""sreport against the previous release, on one query database that the latter wrote.

Generating a million jobs takes over ten minutes. MUSTER_BENCH_VIEW names the view directory of an earlier
`muster sim --year --into` by the previous release with this configuration; it is copied."""
import os
import statistics
import time

import benchlib
from harness import equal, local
from history_server import HistoryServer

NODES = """NodeName=n[1-24] CPUs=64 RealMemory=256000
PartitionName=all Nodes=ALL Default=YES MaxTime=UNLIMITED PriorityTier=1
PartitionName=urgent Nodes=n[1-8] MaxTime=1-0 PriorityTier=10 PreemptMode=OFF
PartitionName=debug Nodes=n[1-2] MaxTime=1:00:00 PriorityTier=2"""
REPORTS = ["cluster Utilization", "cluster AccountUtilizationByUser", "user TopUsage", "reservation Utilization",
           "job SizesByAccount flatview format=cluster,accounts,size0,size1,size2,size3,size4"]


def measure(server, build, report, repeats):
    """The median time in seconds, and the output. The zone's midnight is not that of the roll-ups."""
    times = []
    for _ in range(repeats):
        began = time.perf_counter()
        output = server.sreport(build, "-nP", "-t", "Seconds", *report.split(), "start=2025-01-01", "end=2026-01-01",
                                zone="America/New_York")
        times.append(time.perf_counter() - began)
    return statistics.median(times), output


def bench_reports(bench):
    build = local.find_build()
    release = benchlib.baseline_build("cli/muster", "log/ctld/musterd", "log/ctld/muster-history")
    server = HistoryServer(bench.dir, NODES)
    if "MUSTER_BENCH_VIEW" in os.environ:
        server.copy(os.environ["MUSTER_BENCH_VIEW"])
    else:
        server.generate(release, bench.sized(10000, 50000, 1000000), "--users", 200, "--load", 80, "--seed", 1, "--begin", 1735689600)
    with server.running(release):
        released = {report: measure(server, release, report, 5) for report in REPORTS}
    with server.running(build):
        for report, (released_seconds, expected) in released.items():
            seconds, output = measure(server, build, report, 5)
            equal(sorted(output.splitlines()), sorted(expected.splitlines()), "sreport %s beside the previous release's" % report)
            bench.row("sreport %s of a year" % report, seconds * 1000, "ms", released=released_seconds * 1000,
                      ratio=released_seconds / seconds)

"""sreport against the released commit, on one query database that the released commit wrote.

Generating a million jobs takes over ten minutes. MUSTER_BENCH_VIEW names the view directory of an earlier
`muster sim --year --into` by the released commit with this configuration; it is copied."""
import os
import statistics
import time

import release_build
from harness import equal, local
from history_server import HistoryServer

NODES = """NodeName=n[1-24] CPUs=64 RealMemory=256000
PartitionName=all Nodes=ALL Default=YES MaxTime=UNLIMITED PriorityTier=1
PartitionName=urgent Nodes=n[1-8] MaxTime=1-0 PriorityTier=10 PreemptMode=OFF
PartitionName=debug Nodes=n[1-2] MaxTime=1:00:00 PriorityTier=2"""
REPORTS = ["cluster Utilization", "cluster AccountUtilizationByUser", "user TopUsage", "reservation Utilization",
           "job SizesByAccount flatview format=cluster,accounts,size0,size1,size2,size3,size4"]  # 0.1.0 has a wrong "% of cluster".
TARGET = 20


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
    release = release_build.build_optimized("cli/muster", "log/ctld/musterd", "log/ctld/muster-history")
    server = HistoryServer(bench.dir, NODES)
    if "MUSTER_BENCH_VIEW" in os.environ:
        server.copy(os.environ["MUSTER_BENCH_VIEW"])
    else:
        server.generate(release, bench.sized(10000, 50000, 1000000), "--users", 200, "--load", 80, "--seed", 1, "--begin", 1735689600)
    with server.running(release):
        released = {report: measure(server, release, report, 1) for report in REPORTS}
    with server.running(build):
        began = time.perf_counter()
        days = server.wait_for_rollups(1800)
        bench.row("roll-ups of a released database, built once", time.perf_counter() - began, "s", days=days)
        for report, (released_seconds, expected) in released.items():
            seconds, output = measure(server, build, report, 5)
            equal(sorted(output.splitlines()), sorted(expected.splitlines()), "sreport %s beside the released commit's" % report)
            bench.row("sreport %s of a year" % report, seconds * 1000, "ms", released=released_seconds * 1000,
                      ratio=released_seconds / seconds, target=TARGET)

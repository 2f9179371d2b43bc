"""Usage roll-ups seen from outside: far dates, and a query database that release 0.1.0 wrote without them."""
import json
import os
import pathlib
import re
import resource
import signal

from harness import check, equal, test
from history_server import HistoryServer
from stored_clusters import special_case, unpack

NODES = """NodeName=n[1-4] CPUs=16
PartitionName=all Nodes=ALL Default=YES MaxTime=UNLIMITED PriorityTier=1
PartitionName=urgent Nodes=n[1-2] MaxTime=1-0 PriorityTier=10 PreemptMode=OFF"""
WORKLOAD = ["--users", 20, "--load", 1, "--begin", 1759017600]  # 300 jobs take about two months from 2025-09-28
REPORTS = [["cluster", "Utilization"], ["cluster", "UtilizationByNode"],
           ["-T", "cpu,node,billing", "cluster", "AccountUtilizationByUser", "format=accounts,login,tresname,used"],
           ["job", "SizesByAccount", "flatview", "format=cluster,accounts,size0,size1,size2,size3,size4"],
           ["reservation", "Utilization"], ["user", "TopUsage"]]
WINDOWS = [("UTC", "2025-01-01", "2027-01-01"), ("Australia/Lord_Howe", "2025-10-05", "2025-10-06"),
           ("America/New_York", "2025-10-11T13:14:15", "2025-11-03T01:02:03")]


def all_reports(server, build):
    """The lines are sorted, because release 0.1.0 ordered accounts differently."""
    return {" ".join([*report, zone]): sorted(server.sreport(build, "-nP", "-t", "Seconds", *report, "start=" + start, "end=" + end,
                                                             zone=zone).splitlines())
            for report in REPORTS for zone, start, end in WINDOWS}


def with_idle_reservation(reports):
    """Release 0.1.0 charged nobody for the idle reservation r0. Today its user u7 pays, with the accounts above that user."""
    def charged(line):
        return re.sub(r"^(a11\|u7\|cpu\||(?:a11|a9|a5|a3|a1|root)\|\|cpu\||yearly\|u7\|\|a11\|)(\d+)",
                      lambda found: found[1] + str(int(found[2]) + 300672), line)

    return {name: [charged(line) for line in lines] for name, lines in reports.items()}


def limit_command():
    resource.setrlimit(resource.RLIMIT_AS, (500 << 20, 500 << 20))
    resource.setrlimit(resource.RLIMIT_CPU, (5, 5))


@test(build="plain")
def test_far_dates(t):
    build, server = os.environ["MUSTER_BUILD"], HistoryServer(t.dir, NODES)
    server.generate(build, 100, *WORKLOAD, "--seed", t.seed)
    with server.running(build):
        for report in REPORTS:
            near = server.sreport(build, "-nP", "-t", "Seconds", *report, "start=2025-09-01", "end=2035-01-01")
            check(near or report[0] == "reservation", "sreport %s is empty", report)
            for start in ("2025-09-01", "1970-01-01", "1970-01-02"):
                far = server.sreport(build, "-nP", "-t", "Seconds", *report, "start=" + start, "end=9999-01-01", preexec_fn=limit_command)
                equal(far, near, "sreport %s from %s to 9999" % (" ".join(report), start))
        equal(server.sreport(build, "-nP", "cluster", "Utilization", "start=9000-01-01", "end=9999-01-01", preexec_fn=limit_command),
              "yearly|0|0|0|0|0|0\n", "a period after the cluster's history")


def days_to_roll_up(server, directory, build):
    """Counts them in a copy of the server's database."""
    undisturbed = HistoryServer(directory, NODES)
    undisturbed.copy(server.view)
    with undisturbed.running(build):
        return undisturbed.wait_for_rollups(60)


def kill_at_write(server, write, build):
    child = server.start(build, LD_PRELOAD=os.path.join(build, "tests/cluster/libkill_at_write.so"), MUSTER_KILL_AT_WRITE=str(write))
    try:
        equal(child.wait(60), -signal.SIGKILL, "the end of the server at write %d" % write)
    finally:
        child.kill()
    server.run(build, "log/ctld/muster-history", "log", "verify", server.dir)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_rollups_of_released_database(t):
    build, server = os.environ["MUSTER_BUILD"], HistoryServer(os.path.join(t.dir, "a"), NODES)
    unpack(special_case("no-rollups"), server.dir)
    expected = with_idle_reservation(json.loads(pathlib.Path(server.dir, "reports.json").read_text()))
    days = days_to_roll_up(server, os.path.join(t.dir, "b"), build)

    os.symlink(server.view, os.path.join(server.dir, "view"))  # where muster-history looks

    # The first few writes store the longest job duration and the progress of the search for dropped records, and mark the
    # database. Their number depends on the length of the log. Each further one stores a day.
    for write in (1, 2, 2, 2, 2, 2, 2, 8):
        kill_at_write(server, write, build)
    left = days_to_roll_up(server, os.path.join(t.dir, "c"), build)
    check(left < days, "no day was stored before the kills")
    for write in (4, 6):
        kill_at_write(server, write, build)
    with server.running(build):
        equal(server.wait_for_rollups(60), left - 3 - 5, "the days that were left to do")
        equal(all_reports(server, build), expected, "the reports from roll-ups")

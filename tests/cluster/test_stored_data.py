"""The data that each release stored opens whole, and its cluster reaches the current feature version without a command."""
import json
import os
import pathlib

import release_data
from harness import TOP, USER, Cluster, Test, check, equal, test, wait_until
from marked_jobs import Job
from release_data import check_answers, check_exports, check_results
from stored_clusters import start_agent, stored_cluster
from test_upgrade import wait_upgraded

# The releases that could drop job records. A controller searches their logs once.
DROPPED_RECORDS = ("0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0")


def open_fixture(t: Test, version: str) -> tuple[Cluster, dict]:
    """Returns a cluster that is not started, and the content of expected.json."""
    fixture = pathlib.Path(TOP, "tests/logs/release-" + version)
    expected = json.loads((fixture / "expected.json").read_text())
    return stored_cluster(t, str(fixture / "data.tar.xz"), **expected.get("cluster", {"settings": release_data.SETTINGS})), expected


def start_fixture(t: Test, version: str) -> tuple[Cluster, dict]:
    """Starts c1 and n1, and checks the stored answers."""
    c, expected = open_fixture(t, version)
    c.start("c1")
    wait_upgraded(c)
    check_answers(c, expected["answers"], "from the stored state")
    if version in DROPPED_RECORDS:
        c.wait_logged("c1", "Job records restored from the log")
    check("-> COMPLETED (final)" in c.run("muster", "events").ok().out, "the stored events lack the ends of jobs")
    start_agent(c, "n1")
    return c, expected


def check_quota_whatif(c: Cluster) -> None:
    """A what-if applies today's rules to an old history, which may be older than quotas."""
    words = ["muster", "whatif", "backup", "--from", "@2", "--json", "--replays", "0"]
    limited = json.loads(c.run(*words, "--set", "account:physics:QuotaTRES=cpu=1", "account:physics:BorrowTRES=cpu=0").ok().out)
    physics, = (account for account in limited["accounts"] if account["name"] == "physics")
    check(physics["what_if"]["started"] < physics["real"]["started"], "the quota holds back no job: %s", physics)


def finish_fixture(t: Test, c: Cluster, expected: dict) -> None:
    """The stored jobs end with their results, and the stored exports open."""
    release_data.release_pending(c)
    check_results(c, expected["results"])
    check_quota_whatif(c)
    check_exports(t, c, expected["answers"], expected["backup"])


def check_fixture(t: Test, version: str) -> None:
    finish_fixture(t, *start_fixture(t, version))


@test(seconds=240)
def test_release_fixture(t: Test) -> None:
    check_fixture(t, "0.1.0")


@test(seconds=240, prolog=False)
def test_release_fixture_0_2(t: Test) -> None:
    check_fixture(t, "0.2.0")


@test(seconds=240, prolog=False)
def test_release_fixture_0_3(t: Test) -> None:
    check_fixture(t, "0.3.0")


@test(seconds=240, prolog=False)
def test_release_fixture_0_4(t: Test) -> None:
    check_fixture(t, "0.4.0")


@test(seconds=240, prolog=False)
def test_release_fixture_0_5(t: Test) -> None:
    check_fixture(t, "0.5.0")


@test(seconds=240, prolog=False)
def test_release_fixture_0_6(t: Test) -> None:
    check_fixture(t, "0.6.0")


@test(seconds=240, prolog=False)
def test_release_fixture_0_7(t: Test) -> None:
    """The file still names the deleted options. The service replaces the replica that the node's reboot has ended."""
    c, expected = start_fixture(t, "0.7.0")
    warnings = c.run("musterd", "-t", "-n", "c1").ok().err
    for option in expected["cluster"]["settings"]["SlurmctldParameters"].split(","):
        check(option + ": accepted, but without effect" in warnings, "no warning about %s: %s", option, warnings)
    equal(c.run("sinfo", "-h", "-R", "-S", "N", "-o", "%N|%E").ok().out.splitlines(),
          ["n1|GPU 1 drained: ECC", "n2|gpu 0 (GPU-00000000): Xid 79"], "the drains")

    def new_replicas() -> list[dict]:
        service, = json.loads(c.run("muster", "services", "llm", "--json", user=USER).ok().out)["services"]
        newest_stored_job = max(map(int, expected["results"]))
        return [replica for replica in service["replicas"] if replica["state"] == "RUNNING" and replica["job_id"] > newest_stored_job]

    replica, = wait_until("a new replica", 60, new_replicas)
    equal(replica["address"], "", "the address of a replica whose script starts no server")
    shown = c.run("scontrol", "-d", "show", "job", replica["job_id"]).ok().out
    check("(IDX:0)" in shown, "the replica does not have the GPU that is in service: %s", shown)
    c.run("scancel", "--name=llm", user=USER).ok()
    finish_fixture(t, c, expected)


@test(sizes="ci full", prolog=False)
def test_restore_beside_a_released_spool(t: Test) -> None:
    """Backup and spool are those of a release that could not follow a restore. The spool has the end of a job that runs in the backup."""
    c, expected = open_fixture(t, "0.1.0")
    state = os.path.join(c.dir, "state/c1")
    os.rename(state, state + ".replaced")
    c.run("muster", "restore", "backup", state, "--name=c1").ok()
    c.start("c1")
    wait_upgraded(c)
    start_agent(c, "n1")
    wait_until("the hold", 60, lambda: "held after a restore" in c.run("squeue", "-h", "-n", "limited", "-o", "%r").ok().out)
    c.run("scontrol", "release", "restored").ok()
    wait_until("a cycle", 60, lambda: "Assoc" in c.run("squeue", "-h", "-n", "limited", "-o", "%r").ok().out)
    release_data.release_pending(c)
    check_results(c, expected["results"])
    c.run("sacctmgr", "-i", "add", "user", "root", "Account=physics").ok()
    Job(c, "new", "-A", "physics").completes_once()

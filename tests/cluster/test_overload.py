"""Readers cannot stop the cluster: abandoned queries, spreading, rate limits, and sdiag's view of them."""
import json
import signal

import wire
from harness import USER, check, equal, local, test, wait_until

ASK_QUERY, ASK_DIAG, WHAT_JOBS = 20, 26, 1


def metric(c, controller, name):
    """One controller's own value."""
    rows = wire.fields(wire.one(wire.request(c.socket(controller), wire.field(ASK_DIAG, b"")), 25, b""))[1]
    bits, = [wire.one(row, 3) for row in map(wire.fields, rows) if wire.one(row, 1) == name.encode()]
    return int(memoryview(bits.to_bytes(8, "little")).cast("d")[0])


def statistics(c, *words, **more):
    return json.loads(c.run("sdiag", "--json", *words, **more).ok().out)["statistics"]


@test(sizes="ci full")
def test_abandoned_queries(t):
    c = t.cluster(controllers=1, nodes=1)
    c.run("muster", "bench", "submit", "-c", "8", "-n", "2000", timeout=120).ok()
    local.signal_daemon(c.c, "c1", signal.SIGSTOP)
    try:
        for _ in range(100):  # fewer than the listen queue holds
            peer = wire.Peer(c.socket("c1"))
            query = wire.field(ASK_QUERY, wire.field(1, WHAT_JOBS) + wire.field(20, "@%d" % t.draw.randrange(100, 250)))
            peer.socket.sendall(b"\0SP\0\0\x30\0\0" + peer.frame(b"\x80\0\0\1" + wire.envelope(query)))
            peer.socket.shutdown(1)
            t.after.append(peer.socket.close)
    finally:
        local.signal_daemon(c.c, "c1", signal.SIGCONT)
    job = c.sbatch("--wrap", "true", user=USER)
    equal(c.wait_ended(job)[job][0], "COMPLETED", "a job submitted during the flood")
    wait_until("dropped queries", 30, lambda: metric(c, "c1", "muster_queries_abandoned_total"))


@test(sizes="ci full")
def test_reads_are_spread_and_sdiag_adds_them_up(t):
    c = t.cluster(nodes=1)
    wait_until("another leader than the first controller", 60,
               lambda: c.run("muster", "controller", "transfer", "c2") and c.leader() == "c2")
    c.wait_ended(c.sbatch("--wrap", "true"))
    before = {name: metric(c, name, "muster_queries_total") for name in c.controllers()}
    for _ in range(60):
        c.run("squeue", "-h", user=USER).ok()
    check(all(metric(c, name, "muster_queries_total") > count for name, count in before.items()), "a controller got no query")
    seen = statistics(c)
    check(seen["schedule_cycle_max"] > 0, "sdiag has no cycle time: %s", seen)
    equal([row["value"] for row in seen["metrics"] if row["name"] == "muster_leader"], [1], "whose metrics sdiag shows")
    users = {row["user"]: row["count"] for row in seen["rpcs_by_user"]}
    types = {row["message_type"]: row["count"] for row in seen["rpcs_by_message_type"]}
    check(users[USER] >= 60 and users[USER] % 60 == 0 and types["REQUEST_JOBS_INFO"] >= 60, "counts of 60 squeue: %s %s", users, types)
    equal(types["REQUEST_SUBMIT"], 1, "submissions")
    equal(set(seen["rpcs_by_message_type"][0]),
          {"type_id", "message_type", "count", "total_time", "average_time", "queued", "dropped", "cycle_last", "cycle_max"},
          "v0.0.41 fields")
    old = json.loads(c.run("sdiag", "--json=v0.0.40").ok().out)["statistics"]
    for row in old["rpcs_by_user"] + old["rpcs_by_message_type"]:
        equal(row["average_time"], row["total_time"] // row["count"], "v0.0.40 average_time")
    ids = [row["type_id"] for row in statistics(c, "-i")["rpcs_by_message_type"]]
    equal(ids, sorted(ids), "the order of sdiag -i")
    check("statistics by user\n" in c.run("sdiag").ok().out, "the text has no table of users")


@test()
def test_rate_limit(t):
    c = t.cluster(controllers=1, nodes=1, settings={"SlurmctldParameters": "rl_enable,rl_bucket_size=3,rl_refill_period=3600",
                                                    "PrivateData": "jobs"})
    equal([row["user"] for row in statistics(c, user="daemon")["rpcs_by_user"]], ["daemon"], "users that a user sees")
    words = ("sbatch", "-H", "--wrap", "true")
    equal([c.run(*words, user=USER).code for _ in range(4)], [0, 0, 0, 1], "exit codes with three tokens")
    c.run(*words, user=USER).refused("rate limit")
    equal([c.run(*words).code for _ in range(5)], [0] * 5, "root's exit codes")
    for last in (["squeue"], ["squeue"], ["srun", "true"]):
        c.run(*last, user="bin").ok()  # srun gets through with the last token
    c.run("squeue", user="bin").refused("rate limit")

    def configure(old, new):
        path = c.dir + "/muster.conf"
        with open(path) as f:
            c.script(f.read().replace(old, new), path)
        return c.run("scontrol", "reconfigure")
    configure("period=3600", "period=1").ok()
    wait_until("the new limit", 30, lambda: c.run(*words, user=USER).code == 0)
    equal([c.run(*words, user=USER).code for _ in range(6)], [0] * 6, "exit codes of commands that wait for a token")
    equal(len(c.run("squeue", "-h", "-u", USER).ok().out.splitlines()), 10, "the user's jobs")
    configure("size=3", "size=many").refused("rl_bucket_size", "many")
    configure("size=many", "size=3").ok()


@test(sizes="ci full")
def test_accounting_statistics(t):
    c = t.cluster(controllers=3, nodes=1)
    c.wait_ended(c.sbatch("--wrap", "true"))
    for _ in range(10):
        c.run("squeue").ok()
        c.run("sinfo").ok()
    for words, column in (([], "count"), (["ave_time"], "ave_time"), (["total_time"], "total_time")):
        table = c.run("sacctmgr", "show", "stats", *words).ok().out.split("statistics by ")[1]
        values = [int(word.split(":")[1]) for word in table.split() if word.startswith(column + ":")]
        check(len(values) > 1, "too few rows: %s", table)
        equal(values, sorted(values, reverse=True), "the order by " + column)
    c.kill("c1")
    check("controller c1" in c.run("sacctmgr", "-i", "clear", "stats").ok().err, "the controller that is down is not named")

"""What sacctmgr and sdiag count of the cluster as a whole."""
import json
import time

from harness import equal, test, wait_until


@test()
def test_cluster_events_follow_the_nodes(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MaxNodeCount": "4"})
    for change in ("create NodeName=x1 CPUs=7 State=CLOUD", "delete NodeName=x1"):
        # Changes within one second are one event.
        second = int(time.time())
        wait_until("the next second", 10, lambda: time.time() > second + 1.1)
        c.run("scontrol", *change.split()).ok()
    lines = c.run("sacctmgr", "-nP", "show", "event", "event=cluster", "format=clusternodes,start,end,tres").ok().out.splitlines()
    nodes, starts, ends, tres = zip(*(line.split("|") for line in lines[-3:]))
    equal(nodes, ("n1", "n1,x1", "n1"), "the nodes")
    equal(ends, starts[1:] + ("Unknown",), "the ends")
    equal([text.split(",")[1] for text in tres], ["cpu=4", "cpu=11", "cpu=4"], "the CPUs")


@test()
def test_sdiag_counts_cycles_at_the_plan_limit(t):
    c = t.cluster(controllers=1, nodes=1, settings={"SchedulerParameters": "bf_max_job_test=1"})

    def statistics():
        return json.loads(c.run("sdiag", "--json").ok().out)["statistics"]

    equal(statistics()["bf_exit"]["bf_max_job_test"], 0, "cycles at the limit without jobs")
    wait_until("a cycle at the limit", 30,
               lambda: c.sbatch("--exclusive", "-t5", "--wrap", "sleep 300") and statistics()["bf_exit"]["bf_max_job_test"])
    seen = statistics()
    equal((sum(seen["bf_exit"].values()), seen["bf_table_size"]), (seen["bf_cycle_counter"], 1), "all exits, and planned starts")

"""The generated week, and the page's aggregating routes on it, beside the commands."""
import collections
import statistics
import time

import rest
from harness import check, equal, local, test, wait_until
from rest import MUSTER

WEEK = 7 * 86400


def check_moment(c, client, second):
    at = "uts%d" % second
    listed = sorted(c.run("squeue", "-h", "-o", "%i %T", "--at", at).ok().out.splitlines())
    pages = [client.get(MUSTER + "queue?limit=10&offset=%d&at=%d" % (offset, second)).ok() for offset in range(0, len(listed), 10)]
    equal(sorted("%(id)s %(state)s" % job for page in pages for job in page["jobs"]), listed, "the queue at " + at)
    running = {line.split()[0] for line in listed if line.endswith("RUNNING")}
    period = "from=%d&to=%d" % (second - 3600, second + 86400)
    for path in ("timeline?" + period, "plan?%s&at=%d" % (period, second)):
        spans = [span for span in client.get(MUSTER + path).ok()["spans"]
                 if span["kind"] == "job" and span["from_usec"] <= second * 10**6 < (span["to_usec"] or 2**62)]
        equal({span["job"]["id"] for span in spans}, running, "the running jobs in " + path)
        holders = collections.Counter((span["node"], index) for span in spans for index in span["job"]["gpu_indexes"])
        equal(set(holders.values()), {1}, "how many jobs hold each GPU")


def check_usage(client, start, end):
    usage = client.get(MUSTER + "usage?from=%d&to=%d" % (start, end)).ok()
    spans = client.get(MUSTER + "timeline?from=%d&to=%d" % (start, end)).ok()["spans"]
    held, idle = collections.Counter(), 0
    for span in spans:
        if span["kind"] == "job":
            seconds = span["job"]["gpus"] * (min((span["to_usec"] or 2**62) // 10**6, end) - max(span["from_usec"] // 10**6, start))
            held[span["job"]["account"]] += seconds
            idle += seconds if span["job"]["name"] == "notebook" else 0
    equal({row["account"]: row["gpu_sec"] for row in usage["accounts"]}, dict(held, root=0),
          "GPU seconds by account")  # Root is charged for the CPUs of its reservation.
    equal((usage["allocated"]["idle_gpu_sec"], idle > 0), (idle, True), "GPU seconds of sessions without steps")
    labels = {(span["kind"], span["label"]) for span in spans if span["kind"] != "job"}
    check({("down", "power supply"), ("drained", "ECC errors on GPU 3"), ("reserved", "firmware")} <= labels, "the timeline has %s", labels)


def check_groups(c, client, start, end):
    """With many nodes the reply has shares instead of jobs. They must add up to the same GPU time."""
    period = "from=%d&to=%d" % (start, end)
    with open(c.dir + "/muster.conf", "a") as conf:
        conf.write("NodeName=spare[001-100] NodeAddr=127.0.0.1 Port=1 CPUs=64\n")
    c.run("scontrol", "reconfigure").ok()
    chart = client.get(MUSTER + "timeline?" + period).ok()
    equal((chart["aggregated"], chart["spans"], chart["rows"][0]["name"], sum(row["nodes"] for row in chart["rows"])),
          (True, [], "gpu[01-03]", 112), "the timeline of 112 nodes")
    seconds = sum(row["gpus"] * statistics.mean(row["percent"].get("job", [0])) / 100 for row in chart["rows"]) * (end - start)
    expected = client.get(MUSTER + "usage?" + period).ok()["allocated"]["gpu_sec"]
    check(abs(seconds - expected) < expected / 100, "the shares add up to %d GPU seconds, not %d", seconds, expected)
    equal(client.get(MUSTER + "timeline?nodes=gpu[01-03]&" + period).ok()["aggregated"], False, "whether one group is aggregated")


def check_simulated_nodes(c, client):
    """Runs of the week and of the present have GPU utilization. They end when they are cancelled or reach their limit."""
    def is_measured(job):
        gpus = client.get("%srun/%s" % (MUSTER, job)).ok()["run"]["gpus"]
        return gpus and all(gpu["mean_percent"] for gpu in gpus)
    ended = c.run("sacct", "-naX", "-S", "now-7days", "--name=final-run", "-o", "jobid").ok().out.strip()
    check(is_measured(ended), "job %s has no GPU utilization", ended)
    c.run("scancel", "-t", "PD", "-p", "gpu").ok()
    local.launch(c.c, "sim")
    rows = [line.split() for line in c.run("squeue", "-h", "-tR", "-S", "-e", "-o", "%A %j").ok().out.splitlines()]
    running = int(next(job for job, name in rows if name != "notebook"))
    wait_until("the GPU utilization of a running job", 60, lambda: is_measured(running))
    c.run("scontrol", "update", "job=%d" % running, "TimeLimit=1").ok()
    c.wait_ended(running, seconds=120)
    c.run("scancel", "-p", "gpu").ok()
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)


@test(sizes="ci full", build="plain", seconds=400)
def test_page_demo(t):
    c = t.cluster(controllers=1, nodes=0, web=True, name="demo", start=False)
    local.up_demo(c.c)
    local.stop(c.c, "sim")  # No job ends while the figures are compared.
    client = rest.Client(local.web_url(c.c), rest.token_of(c))
    cluster = client.get(MUSTER + "cluster?history").ok()
    start = cluster["history_start_usec"] // 10**6
    check(cluster["generated"] and WEEK <= time.time() - start < WEEK + 3600, "not a generated week: %s", cluster)
    for hours in (45, 160):
        check_moment(c, client, start + hours * 3600 + 1801)
    check_usage(client, start + 3600, start + WEEK - 3600)
    unchanged = client.get(MUSTER + "whatif?from=now-6hours").ok()
    equal((unchanged["what_if"], unchanged["all"]["what_if"], unchanged["moved"]), (unchanged["real"], unchanged["all"]["real"], []),
          "a what-if without a change")
    no_effect = client.get(MUSTER + "whatif?from=now-1day&set=KillWait%3D31").ok()["all"]
    equal((no_effect["what_if"], no_effect["sooner"], no_effect["later"]), (no_effect["real"], 0, 0), "a change without effect")
    for job in c.run("squeue", "-h", "-tPD", "-o", "%A").ok().out.split()[:3]:
        text = c.run("muster", "why", job).ok().out
        present, _, past = text.partition("It has waited")
        check(len(present.splitlines()) <= 24, "the present wait does not fit a screen:\n%s", text)
        check(len(past.splitlines()) <= 14, "the story of the wait is long:\n%s", text)
    check(any(unchanged["real"]["pending"]), "no job waited in the last six hours")
    for query, message in (("queue?sort=size", "sort"), ("queue?limit=0", "limit"), ("timeline?from=9&to=8", "earlier"),
                           ("timeline?nodes=gpu[", "gpu["), ("entry?seek=up", "seek"), ("whatif?set=NoSuchKey=1", "NoSuchKey")):
        client.get(MUSTER + query).refused(400, message)
    check_simulated_nodes(c, client)
    check_groups(c, client, start + 3600, start + WEEK - 3600)

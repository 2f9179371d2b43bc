"""muster gpus: its counts and holders, and that each largest request starts while one more GPU does not."""
import json
import re

from harness import USER, check, equal, test, wait_until
from test_explain import OTHER, has, reconfigure, wait_running, with_roles
from test_gpu_usage import use
from test_gpus import cluster

SLEEP = ("--wrap", "sleep 300")


def gpus(c, *options, user=USER):
    (only,) = json.loads(c.run("muster", "gpus", "--json", *options, user=user).ok().out)["types"]
    return only


def state_and_reason(c, job):
    return c.run("squeue", "-h", "-j", job, "-o", "%T %r").ok().out.split()


def cancel(c, job):
    c.run("scancel", job).ok()
    wait_until("the end of job %d" % job, 60, lambda: not c.run("squeue", "-h", "-j", job).out)


def check_one_more_waits(c, request):
    more = re.sub(r"(--gpus=\S*?)\d+ ", r"\g<1>%d " % (request["gpus"] + 1), request["options"])
    submitted = c.run("sbatch", "--parsable", *more.split(), *SLEEP, user=USER)
    if submitted.code:
        has(submitted.err, "not available")
        return
    job = int(submitted.out)
    wait_until("a decision", 60, lambda: state_and_reason(c, job) != ["PENDING", "None"])
    equal(state_and_reason(c, job)[0], "PENDING", "the state with " + more)
    cancel(c, job)


def check_requests(c, expected, *options):
    requests = gpus(c, *options)["requests"]
    equal({request["kind"]: request["gpus"] for request in requests}, expected, "the largest requests")
    text = c.run("muster", "gpus", *options, user=USER).ok().out
    for request in requests:
        has(text, request["options"] + "  # ")
        check_one_more_waits(c, request)
        job = c.sbatch(*request["options"].split(), *SLEEP, user=USER)
        wait_running(c, job)
        cancel(c, job)


@test(sizes="ci full", prolog=False)
def test_largest_request(t):
    c = with_roles(t, controllers=1, nodes=3, gpus=4, cpus=8, settings={"KillWait": "1", "AccountingStorageEnforce": "limits"})
    holder = c.sbatch("-wn1", "--gres=gpu:3", "--mem=10", "-t30", *SLEEP, user=OTHER)
    wait_running(c, holder)
    c.run("scontrol", "update", "NodeName=n3", "State=DRAIN", "Reason=fan").ok()
    seen = gpus(c)
    equal([seen[key] for key in ("total", "free", "used", "down")], [12, 5, 3, 4], "the counts")
    equal([(h["user"], h["account"], h["gpus"], h["jobs"]) for h in seen["holders"]], [(OTHER, "lab", 3, 1)], "the holders")
    check_requests(c, {"one_node": 4, "several_nodes": 5})

    # The free GPUs are planned for a wide job, so only a request that ends before it can have them.
    wide = c.sbatch("-N2", "--gres=gpu:4", "--mem=10", "-t30", *SLEEP, user=OTHER)
    wait_until("a plan", 60, lambda: state_and_reason(c, wide) == ["PENDING", "Resources"])
    has(gpus(c)["why_none"], "kept for pending jobs")
    check_requests(c, {"one_node": 4, "several_nodes": 5}, "-t", "10")
    cancel(c, wide)

    c.run("sacctmgr", "-i", "modify", "user", USER, "set", "GrpTRES=gres/gpu=2").ok()
    check_requests(c, {"one_node": 2})
    c.run("sacctmgr", "-i", "modify", "user", USER, "set", "GrpTRES=gres/gpu=-1").ok()
    c.run("sacctmgr", "-i", "modify", "account", "lab", "set", "QuotaTRES=gres/gpu=2").ok()
    c.run("scontrol", "update", "JobId=%d" % holder, "TimeLimit=120").ok()
    requests = gpus(c)["requests"]
    equal([(r["kind"], r["gpus"], r["options"].split()[-1]) for r in requests],
          [("one_node", 2, "--borrow=no"), ("borrowing", 5, "--borrow=yes")], "the requests under a quota")
    check_requests(c, {"one_node": 2, "borrowing": 5})

    c.run("muster", "gpus", "-p", "nowhere").refused('no partition "nowhere"')
    c.run("muster", "gpus", "--time", "soon").refused('--time is "soon"')
    reconfigure(c, "PrivateData=jobs")
    equal([(h["user"], h["gpus"], h["first_end_usec"]) for h in gpus(c)["holders"]], [(None, 3, None)], "private holders")
    equal(gpus(c, user=OTHER)["holders"][0]["user"], OTHER, "the holder as its user sees it")
    check(OTHER not in c.run("muster", "gpus", user=USER).ok().out, "the text names another user")
    reconfigure(c, "PrivateData=partitions")
    check("debug" not in c.run("muster", "gpus", user=USER).ok().out, "the text names a private partition")
    check_requests(c, {"one_node": 2, "borrowing": 5})
    has(gpus(c, "-p", "debug")["requests"][0]["options"], "-p debug ")
    reconfigure(c, "PrivateData=jobs,nodes")
    equal([gpus(c)[key] for key in ("total", "free", "holders")], [None, None, []], "the counts of private nodes")
    cancel(c, holder)


@test(sizes="ci full")
def test_busy_gpus(t):
    c = cluster(t, nvml=2, nodes=1)
    use(c, "n1", 80, "list=1")
    job = c.sbatch("--gres=gpu:2", *SLEEP, user=USER)
    wait_until("the mean utilization", 60, lambda: [holder["busy_percent"] for holder in gpus(c)["holders"]] == [40])
    has(c.run("muster", "gpus").ok().out, "None is free.", " 40% ")
    cancel(c, job)

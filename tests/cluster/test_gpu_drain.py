"""The drain of one GPU. tests/sched/scenarios/gpu_drain*.scn test what the scheduler makes of it."""
import json
import re

import rest
import wire
from harness import USER, check, equal, local, test, wait_until
from test_adoption import start_release
from test_compatibility import install
from test_upgrade import adopt


def update(c, words, **more):
    return c.run("scontrol", "update", *words.split(), **more)


def node(c, name="n1", *options):
    return json.loads(c.run("scontrol", *options, "--json", "show", "node", name).ok().out)["nodes"][0]


def drains(c, name="n1", *options):
    return [(drain["index"], drain["reason"]) for drain in node(c, name, *options)["drained_gpus"]]


def census(c):
    """Free, used and down."""
    kind = json.loads(c.run("muster", "gpus", "--json").ok().out)["types"][0]
    return kind["free"], kind["used"], kind["down"]


def start_holder(c, gpus):
    job = c.sbatch("--gres=gpu:%d" % gpus, "--mem=10", "-o", "gpus.%j", "--wrap", "echo $SLURM_JOB_GPUS; sleep 600", user=USER)
    return job, c.wait_text("gpus.%d" % job, "\n").strip()


def cancel(c, *jobs):
    c.run("scancel", *jobs).ok()
    c.wait_ended(*jobs)


@test()
def test_gpu_drain(t):
    c = t.cluster(controllers=1, nodes=1, cpus=4, gpus=4)
    job, held = start_holder(c, 1)
    equal(held, "0", "the first job's GPU")
    before = "@%d" % wire.digest(c.socket("c1"), 3)[0]
    update(c, "NodeName=n1 GPUs=0,2 State=DRAIN Reason=ECC").ok()
    equal((drains(c), node(c)["state"], census(c)), ([(0, "ECC"), (2, "ECC")], ["MIXED"], (2, 1, 1)), "the node with its job")
    equal(drains(c, "n1", "--at", before), [], "the drains before the request")
    equal(c.run("sinfo", "-hR", "-o", "%N|%E|%u").ok().out, "n1|GPU 0,2 drained: ECC|root\n", "sinfo -R")
    shown = c.run("scontrol", "-d", "show", "node", "n1").ok().out
    check(re.search(r"GresDrain=gpu:\S*2\(IDX:0,2\)\s+GresUsed=gpu:\S*1\(IDX:0\)", shown), "the devices: %s", shown)
    check("GPU 0,2 drained: ECC" in c.run("scontrol", "show", "node", "n1", "--history").ok().out, "the history lacks the drain")
    for words in (("events", "--node", "n1"), ("audit", "acts")):
        text = c.run("muster", *words).ok().out
        check("DRAIN_GPUS" in text and "0,2" in text, "muster %s lacks the drain: %s", words[0], text)

    wide = c.sbatch("--gres=gpu:3", "--mem=10", "--wrap", "true", user=USER)
    wait_until("its reason", 30, lambda: "ReqNodeNotAvail" in c.run("squeue", "-hj", wide, "-o", "%r").ok().out)
    why = c.run("muster", "why", wide).ok().out
    check("GPUs that it needs are drained on n1" in why and "GPU 0,2 drained: ECC" in why, "why: %s", why)

    for name in ("n1", "c1"):
        c.stop(name)
        c.start(name)
    c.wait_registered()
    c.run("scontrol", "reconfigure").ok()
    equal(c.states(job)[job][0], "RUNNING", "the job on the drained GPU")
    cancel(c, job)
    job, held = start_holder(c, 2)
    equal((held, census(c)), ("1,3", (0, 2, 2)), "the next job's GPUs and the counts")
    cancel(c, job)
    update(c, "NodeName=n1 GPUs=2 State=RESUME").ok()
    equal((c.wait_ended(wide)[wide][0], drains(c)), ("COMPLETED", [(0, "ECC")]), "the wide job and the drains after the resume")


@test()
def test_gpu_drain_refusals(t):
    c = t.cluster(controllers=1, nodes=1, gpus=2, settings={"MaxNodeCount": "2", "AuthAltTypes": "auth/jwt"})
    c.run("scontrol", "create", "NodeName=plain", "CPUs=1", "State=CLOUD").ok()
    for words, part in (("NodeName=n1 GPUs=1-2 State=DRAIN Reason=x", "has no GPU 2"),
                        ("NodeName=n1,plain GPUs=0 State=DRAIN Reason=x", "plain has no GPU 0"),
                        ("NodeName=n9 GPUs=0 State=DRAIN Reason=x", "node name"),
                        ("NodeName=n1 GPUs=all State=DRAIN Reason=x", "such as 0,5-6"),
                        ("NodeName=n1 GPUs= State=DRAIN Reason=x", "such as 0,5-6"),
                        ("NodeName=n1 GPUs=0 State=DRAIN", "Reason"),
                        ("NodeName=n1 GPUs=0 Reason=x", "State=DRAIN"),
                        ("NodeName=n1 GPUs=0 State=DOWN Reason=x", "State=DRAIN"),
                        ("NodeName=n1 GPUs=0 State=DRAIN Reason=x ResumeAfter=60", "no other setting")):
        update(c, words).refused(part)
    update(c, "NodeName=n1 GPUs=0 State=DRAIN Reason=x", user=USER).refused("Invalid user id")
    equal((drains(c), node(c)["state"], node(c)["reason"]), ([], ["IDLE"], ""), "the node after the refusals")

    client = rest.Client(rest.serve(c), rest.token_of(c))
    client.post(rest.SLURM + "node/n1", {"gpus": "1", "state": ["DRAIN"], "reason": "by REST"}).ok()
    drain, = client.get(rest.SLURM + "node/n1").ok()["nodes"][0]["drained_gpus"]
    equal((drain["index"], drain["reason"], drain["user"]), (1, "by REST", "root"), "the drain through REST")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_gpu_drain_before_adoption(t):
    """Release 0.6.0 does not know the GPUs of the request, and must not drain the node instead."""
    c, new = start_release(t, "0.6.0", gpus=2)
    request = "NodeName=n1 GPUs=1 State=DRAIN Reason=ECC"
    local.link_programs(new, c.dir)
    update(c, request).refused("muster adopt")
    install(c, new)
    c.wait_registered()
    update(c, request).refused("muster adopt")
    equal((drains(c), node(c)["state"]), ([], ["IDLE"]), "the node before the adoption")
    adopt(c)
    update(c, request).ok()
    equal(drains(c), [(1, "ECC")], "the drains after the adoption")

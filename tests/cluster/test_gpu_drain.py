"""The drain of one GPU. tests/sched/scenarios/gpu_drain*.scn test what the scheduler makes of it."""
import json
import os
import pathlib
import re

import rest
import test_gpus
import wire
from harness import USER, check, equal, local, test, wait_until
from test_monitoring import expect
from test_suspects import SCRIPT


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


@test(sizes="ci full")
def test_gpu_drain_follows_card(t):
    """The card before the drained one is removed."""
    c = test_gpus.cluster(t, nvml=3, nodes=1, cpus=4, settings=test_gpus.WITH_UUIDS)
    update(c, "NodeName=n1 GPUs=1 State=DRAIN Reason=ECC").ok()
    c.stop("n1")
    test_gpus.cards(c, "n1", lambda text: re.sub(r"card uuid=GPU-00000000 .*\n| links=\S+", "", text))
    conf = pathlib.Path(c.dir, "muster.conf")
    conf.write_text(conf.read_text().replace("gpu:h100:3", "gpu:h100:2"))
    c.run("scontrol", "reconfigure").ok()
    c.start("n1")
    wait_until("the drain at its new index", 60, lambda: drains(c) == [(0, "ECC")])
    equal(c.run("srun", "--gpus=1", "printenv", "NVIDIA_VISIBLE_DEVICES").ok().out, "GPU-00000002\n", "the card of a job")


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


@test()
def test_gpu_drain_undo(t):
    c = t.cluster(controllers=1, nodes=1, gpus=4)
    update(c, "NodeName=n1 GPUs=0 State=DRAIN Reason=first").ok()
    for words in ("GPUs=0-1 State=DRAIN Reason=second", "GPUs=0,3 State=RESUME"):
        update(c, "NodeName=n1 " + words).ok()
        c.run("muster", "undo", "--last", "--apply").ok()
        equal((drains(c), node(c)["state"]), ([(0, "first")], ["IDLE"]), "the node after undoing " + words)


@test(sizes="ci full")
def test_gpu_drain_reports(t):
    """A drained GPU counts as down from the end of its job."""
    def seconds():
        rows = c.run("sreport", "-nP", "-tsec", "-Tgres/gpu,cpu", "cluster", "utilization", "start=now-2hours", "end=now+2hours",
                     "format=TRESName,Allocated,Down").ok().out.split()
        return {name: (int(allocated), int(down)) for name, allocated, down in (row.split("|") for row in rows)}

    port, = local.free_ports(1)
    c = t.cluster(controllers=1, nodes=1, gpus=2, settings={"MusterMetrics": "127.0.0.1:%d" % port, "AccountingStorageTRES": "gres/gpu"})
    unavailable = 'muster_partition_gpus{partition="debug",state="unavailable"}'
    job, _ = start_holder(c, 1)
    start = seconds()
    update(c, "NodeName=n1 GPUs=0 State=DRAIN Reason=ECC").ok()
    expect(port, {'muster_gpu_drained{node="n1",gpu="0"}': 1, unavailable: 0, 'muster_gpus{state="allocated"}': 1})
    wait_until("three more seconds of the job", 90, lambda: seconds()["gres/gpu"][0] >= start["gres/gpu"][0] + 3)
    equal(seconds()["gres/gpu"][1], start["gres/gpu"][1], "the time down while the job runs")
    cancel(c, job)
    expect(port, {unavailable: 1, 'muster_gpus{state="allocated"}': 0})
    wait_until("time down", 90, lambda: seconds()["gres/gpu"][1] >= start["gres/gpu"][1] + 2)
    equal(seconds()["cpu"][1], start["cpu"][1], "the CPUs' time down")


@test(sizes="ci full")
def test_gpu_suspicion(t):
    c = t.cluster(controllers=1, nodes=2, cpus=4, gpus=4)
    script = c.script(SCRIPT)
    for user in (USER, "daemon", "bin", "sys", "games", "man", "lp"):
        c.sbatch("-a", "1-8", "--gres=gpu:1", "--mem=10", "-o", os.devnull, script, user=user)
        wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    command = json.loads(c.run("muster", "suspects", "--json").ok().out)["suspects"][0]["drain_command"]
    check("nodename=n2 gpus=1 state=drain" in command, "the remedy: %s", command)
    failed, well = (c.run("sacct", "-XnPa", "-s", state, "-Snow-1hour", "-Enow+1hour", "-oJobID").ok().out.split()[0]
                    for state in ("F", "CD"))

    def names_it(*words):
        text = c.run(*words).out
        return "GPU 1 of n2 is suspect: 7 of 7 runs" in text and command in text

    places = [("muster", "why", failed), ("scontrol", "-d", "show", "node", "n2"), ("muster", "doctor"),
              ("muster", "why", well), ("scontrol", "-d", "show", "node", "n1")]
    equal([names_it(*words) for words in places], [True, True, True, False, False], "where the suspicion appears")
    c.run("sh", "-c", command).ok()
    equal([index for index, _ in drains(c, "n2")], [1], "the drained GPUs")
    equal([names_it(*words) for words in places[1:3]], [False, False], "the advice after the drain")

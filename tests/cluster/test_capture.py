"""Captures: one decision in a file, which makes it again and names nobody."""
import os

import wire
from harness import USER, check, test, wait_until
from test_year import good, run

SITE = """ClusterName=observatory
SlurmctldHost=sim(127.0.0.1:1)
SelectTypeParameters=CR_CPU
SlurmdTimeout=0
PriorityType=priority/multifactor
PriorityWeightFairshare=1000
PreemptType=preempt/partition_prio
PreemptMode=REQUEUE
GresTypes=gpu
Licenses=spectrograph:3
NodeName=telescope[1-6] CPUs=16 Features=southwing Gres=gpu:nebula:2
NodeName=antenna[07-09] CPUs=8
PartitionName=darkroom Nodes=ALL Default=YES MaxTime=UNLIMITED PriorityTier=1
PartitionName=eclipse Nodes=telescope[1-2] MaxTime=1-0 PriorityTier=10 PreemptMode=OFF
"""


def silent(path, words):
    """None of WORDS is in the file, in whatever letters."""
    with open(path, "rb") as f:
        text = f.read().lower()
    found = [word for word in words if word.lower().encode() in text]
    check(not found, "%s still names %s", os.path.basename(path), ", ".join(found))
    check(len(text) > 200, "%s holds next to nothing", path)


@test(build="plain", seconds=180)
def test_capture(t):
    """What started a job, and why another waits: made again out of a file in which no word of either user is left."""
    c = t.cluster(controllers=1, nodes=2, cpus=2)
    words = ["chemistry", "hurried", "backroom", "quicksilver", "embargoed", "patience", "topsecret", "whisper", "visitors", "alibi", USER, c.c["name"], c.dir]
    c.run("sacctmgr", "-i", "add", "account", "chemistry", "description=alibi").ok()
    c.run("sacctmgr", "-i", "add", "qos", "hurried", "priority=5").ok()
    c.run("sacctmgr", "-i", "add", "user", USER, "account=chemistry", "qos=normal,hurried").ok()
    c.run("scontrol", "create", "partitionname=backroom", "nodes=n1,n2").ok()
    c.run("scontrol", "update", "nodename=n1", "features=quicksilver").ok()
    c.run("scontrol", "create", "reservation=visitors", "users=root", "nodes=n2", "starttime=now+10hours", "duration=60").ok()
    common = ["-p", "backroom", "-A", "chemistry", "--qos", "hurried", "-o", "/tmp/whisper", "--comment", "whisper", "--export", "TOPSECRET=alibi", "-t", "5"]
    runs = c.sbatch("-J", "embargoed", "-C", "quicksilver", "-n2", *common, "--wrap", "sleep 600 # topsecret", user=USER)
    waits = c.sbatch("-J", "patience", "-C", "quicksilver", "-n2", *common, "--wrap", "sleep 600 # topsecret", user=USER)
    wait_until("the first job to run", 30, lambda: "RUNNING" in c.run("squeue", "-h", "-j", runs, "-o", "%T").ok().out)
    wait_until("a reason for the other", 30, lambda: "Resources" in c.run("squeue", "-h", "-j", waits, "-o", "%r").ok().out)
    files = [os.path.join(t.dir, name) for name in ("runs", "waits", "changed", "mine")]
    for job, path in zip((runs, waits), files):
        said = c.run("muster", "capture", job, path).ok().out
        check("reduced to %d of" % (1 if job == runs else 2) in said, "muster capture says %r", said)
        silent(path, words)
        check("equal" in c.run("muster", "capture", "check", path).ok().out, "the capture of job %d is decided otherwise", job)
        check("equal" in c.run("muster", "audit", "replay", path).ok().out, "the audit does not take the capture of job %d", job)
    c.wait_logged("c1", "Capture of %d to %s, requested by root" % (runs, files[0]))
    # Another decision in its place is found.
    with open(files[0], "rb") as f:
        text = f.read()
    at = text.rfind(b"\x120-1") if b"\x120-1" in text else text.rfind(b"0-1")
    check(at > 0, "the capture holds no CPUs")
    with open(files[2], "wb") as f:
        f.write(text[:at] + text[at:].replace(b"0-1", b"1-1", 1))
    c.run("muster", "capture", "check", files[2]).refused("different")
    c.run("muster", "capture", "check", os.path.join(c.dir, "muster.conf")).refused("not a capture file")
    c.run("muster", "capture", runs, files[0]).refused("cannot create")
    c.run("muster", "capture", 99999, files[3]).refused("not found")
    c.run("muster", "capture", runs, os.path.join(c.home, "mine"), user=USER).refused()
    c.run("muster", "capture", "@%d" % (wire.digest(c.socket("c1"))[0] + 1000), files[3]).refused()


@test(sizes="ci full", build="plain", seconds=240)
def test_capture_year(t):
    """Decisions out of a site's history, taken here and there: each is made again by what was captured, and no node, partition or device of the site is named."""
    conf, store = os.path.join(t.dir, "site.conf"), os.path.join(t.dir, "store")
    with open(conf, "w") as f:
        f.write(SITE)
    good(run(t, "log/ctld/muster-history", "sim", "--generate", 1500, "--year", "--users", 20, "--procs", 120, "--conf", conf, "--begin", 1759017600,
             "--seed", t.draw.randrange(1, 1 << 30), "--into", store))
    lines = good(run(t, "log/ctld/muster-history", "log", "dump", store)).splitlines()
    decided = [line.split(".")[0] for line in lines if " decided " in line and ("start=" in line or "reason=" in line)]
    check(len(decided) > 100, "only %d decisions", len(decided))
    words = ["observatory", "spectrograph", "telescope", "antenna", "southwing", "nebula", "darkroom", "eclipse"]
    for at in t.draw.sample(decided, 12):
        path = os.path.join(t.dir, "capture" + at)
        good(run(t, "log/ctld/muster-history", "capture", at, path, "--from", store))
        silent(path, words)
        check("equal" in good(run(t, "log/ctld/muster-history", "capture", "check", path)), "the capture of %s is decided otherwise", at)

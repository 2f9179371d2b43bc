"""Dynamic nodes: slurmd -Z and -F, scontrol create and delete."""
import json
import os
import re

from harness import USER, check, equal, local, test, wait_until
from plain_hosts import Site
from test_first_start import HEAD, KEYS, N1, STATES

SETS = ("NodeSet=fast Feature=fast", "PartitionName=quick Nodes=fast", "PartitionName=fixed Nodes=n1")
MEMBERS = "sinfo -h -N -o %N:%R"


def start_head(t, *lines):
    site = Site(t)
    head = site.host("head")
    head.configure(*lines)
    head.run("slurmctld").ok()
    return site, head


def new_host(site, name, lines, label=None):
    host = site.host(name, label)
    host.configure(*lines)
    return host


def state(host, node):
    return host.run("scontrol -F show node %s | grep -o ' State=[^ ]*'" % node).ok().out.strip()[6:]


@test(sizes="ci full")
def test_dynamic_nodes(t):
    lines = HEAD + (N1, "GresTypes=gpu") + SETS
    site, head = start_head(t, *lines)
    one, two = new_host(site, "d1", lines), new_host(site, "d2", lines)
    devices = local.stand_in_devices(t.dir, "d1", 2)
    one.write("/etc/slurm/gres.conf", "NodeName=d[1-9] Name=gpu File=%s\n" % ",".join(devices))
    for words, part in (("--conf CPUs=1", "needs -Z"), ("-Z -F", "only one"), ("-Z --conf Cpuz=1", "did you mean CPUs"),
                        ("-Z --conf NodeName=x", "use -N"), ("-Z --conf Gres=fpga:1", "GresTypes"), ("-Z -N 'a[1-2]'", "one node")):
        one.run("slurmd " + words).refused(part)
    start_one = "slurmd -Z --conf 'Port=7011 CPUs=1 RealMemory=200 Gres=gpu:2 Feature=fast'"
    one.run(start_one).refused("MaxNodeCount is not set")
    lines += ("MaxNodeCount=4",)
    head.configure(*lines)
    head.run("scontrol reconfigure").ok()
    head.wait_output(STATES, "d1:idle")
    two.run("slurmd -Z --conf Port=7012").ok()
    members = ["d1:debug", "d1:quick", "d2:debug", "n1:debug", "n1:fixed"]
    equal(sorted(head.run(MEMBERS).ok().out.split()), members, "the partitions")
    equal(state(head, "d1"), "IDLE+DYNAMIC_NORM", "the state")
    check("NodeAddr=127.0.0.1 NodeHostName=d2" in head.run("scontrol show node d2").ok().out, "d2 has the wrong address")
    check("DYNAMIC_NORM" in json.loads(head.run("scontrol show node d1 --json").ok().out)["nodes"][0]["state"], "the flag in JSON")
    doctor = two.run("muster doctor").out
    check("d2 is node d2" in doctor and "PartitionName" not in doctor, "muster doctor: %s", doctor)
    equal(sorted(head.run("srun -w d1,d2 --mem=50 hostname", user=USER).ok().out.split()), ["d1", "d2"], "a step on both")
    equal(head.run("srun -p quick --gres=gpu:2 --mem=50 printenv SLURM_STEP_GPUS").ok().out, "0,1\n", "the GPUs")

    head.run("sbatch -w d1 --mem=50 -o /run/out --wrap 'echo running; until [ -e /run/go ]; do sleep 0.1; done'").ok()
    one.wait_output("cat /run/out", "running")
    head.run("scontrol delete nodename=d2,d1").refused("busy", "d1")
    head.run("scontrol delete nodename=d2", user=USER).refused("Invalid user id")
    head.run("scontrol reconfigure").ok()
    head.stop("slurmctld")
    one.stop("slurmd")
    head.run("slurmctld").ok()
    one.run(start_one + " && touch /run/go").ok()
    head.wait_output("sacct -n -X -j 3 -o State", "COMPLETED")
    equal(sorted(head.run(MEMBERS).ok().out.split()), members, "the partitions after a reconfiguration and restarts")

    # A deleted node stays away, and a new host can take its name.
    head.run("scontrol delete nodename=d1").ok()
    one.wait_output("cat /var/log/slurm/slurmd.log", "if it was deleted")
    check(not re.search(r"\bd1\b", head.run(STATES + "; muster node list").ok().out), "d1 or its key is still there")
    one.stop("slurmd")
    new_host(site, "d1", lines, "new").run("slurmd -Z --conf Port=7011").ok()
    head.run("srun -w d1,d2 --mem=50 true").ok()
    one.run(start_one).refused("Wrong node key")
    one.stop("slurmd")
    check("delete node d1" in head.run("muster audit acts").ok().out, "the deletion is not in the audit trail")

    # With manual enrollment only a host whose key was enrolled on a controller can add itself.
    head.configure(*lines, "MusterNodeEnrollment=manual")
    head.run("scontrol reconfigure").ok()
    three = new_host(site, "d3", lines)
    three.run("slurmd -Z --conf Port=7013").refused("Not enrolled")
    check("d3" not in head.run(STATES).ok().out, "d3 was added without a key")
    head.write("/run/d3.pub", three.read(KEYS + "/node.d3.pub"))
    head.run("muster node enroll d3 /run/d3.pub").ok()
    head.wait_output(STATES, "d3:idle")


@test(sizes="ci full", build="plain")
def test_bisect_dynamic_nodes(t):
    """muster bisect blames a deleted node, and also tries a created node and a power exclusion."""
    lines = HEAD + (N1, "MaxNodeCount=4")
    site, head = start_head(t, *lines)
    for name, port in (("d1", 7011), ("d2", 7012)):
        new_host(site, name, lines).run("slurmd -Z --conf Port=%d" % port).ok()
        head.wait_output(STATES, name + ":idle")
    two_jobs = "sbatch -W --array=1-2 --exclusive --mem=50 -t5 -o /dev/null --wrap 'sleep 3'"
    head.run(two_jobs).ok()
    head.wait_output(STATES, "d2:idle")
    head.run("scontrol create NodeName=f1 State=FUTURE && scontrol update SuspendExcNodes=d1 && scontrol delete NodeName=d2").ok()
    head.run(two_jobs).ok()
    good, bad = (line.split(".")[0] for line in head.run("muster log dump").ok().out.splitlines() if " submitted " in line)
    events = json.loads(head.run("muster bisect --metric wait:p99 --window 1 --json --good %s --bad %s" % (good, bad)).ok().out)["events"]
    equal(sorted(e["kind"] for e in events), ["nodes_changed", "nodes_changed", "power_exclusions"], "the candidates")
    equal(events[0]["pos"], max(e["pos"] for e in events), "the position that is blamed")
    check(events[0]["takes_back"] > 0.5 > events[1]["takes_back"], "the events are %s", events)


@test()
def test_future_nodes(t):
    lines = HEAD + SETS + (N1, "MaxNodeCount=9", "MusterHeartbeat=2", "SlurmctldParameters=enable_configless",
                           "NodeName=big Sockets=99 Feature=spare State=FUTURE")
    site, head = start_head(t, *lines)
    one, two, cloud = (site.host(name) for name in ("one", "two", "c1"))
    slurmd = "slurmd -f /nonexistent --conf-server 127.0.0.1 "
    one.run(slurmd + "-Fspare").refused("no free FUTURE node")
    head.run("scontrol create NodeName=f[1-2] Port=[7021-7022] Feature=spare,fast State=FUTURE").ok()
    head.wait_output(STATES, "f1:idle")
    two.run(slurmd + "-F").ok()
    equal(state(head, "f2"), "IDLE+DYNAMIC_FUTURE+DYNAMIC_NORM", "the state")
    check("NodeAddr=127.0.0.1 NodeHostName=two" in head.run("scontrol show node f2").ok().out, "f2 does not show its host")
    one.stop("slurmd")
    one.run(slurmd + "-Fspare").ok()
    hosts = head.run("srun -p quick -N2 --mem=50 sh -c 'echo $SLURMD_NODENAME@$(hostname)'").ok().out
    equal(sorted(hosts.split()), ["f1@one", "f2@two"], "the hosts")

    head.wait_output(STATES, "f1:idle")
    head.run("scontrol update nodename=f1 state=future").ok()
    one.wait_output("cat /var/log/slurm/slurmd.log", "was taken from this host")
    one.stop("slurmd")
    equal(state(head, "f1"), "FUTURE+DYNAMIC_NORM", "the state after the release")
    cloud.run(slurmd + "-F").ok()
    equal(head.run("srun -w f1 --mem=50 hostname").ok().out, "c1\n", "the next host")
    cloud.stop("slurmd")

    # An ordinary agent serves a node that scontrol has created.
    head.run("scontrol create NodeName=c1 Port=7023 CPUs=1 RealMemory=100 State=CLOUD").ok()
    cloud.run(slurmd).ok()
    equal(head.run("srun -w c1 --mem=50 printenv SLURMD_NODENAME").ok().out, "c1\n", "the cloud node")
    # A private file is not distributed, so hosts generate one.
    head.run("chmod 600 /etc/slurm/slurm.conf && scontrol reconfigure").ok()
    check("Nodes=fast" in cloud.wait_output("cat /run/slurm/conf/slurm.conf", "NodeSet=fast Feature=fast"), "the generated file")


@test(sizes="ci full")
def test_dynamic_nodes_failover(t):
    c = t.cluster(controllers=3, nodes=1, settings={"MaxNodeCount": "5"})
    c.run("scontrol", "create", "NodeName=d[1-3]", "CPUs=2", "State=FUTURE").ok()
    c.run("scontrol", "create", "PartitionName=all", "Nodes=ALL").ok()
    before = "@%d" % c.check_equal()[0]
    c.run("scontrol", "delete", "NodeName=d2").ok()
    leader = c.leader()
    c.kill(leader)
    wait_until("a new leader", 30, lambda: c.leader() != leader)
    c.run("scontrol", "create", "NodeName=e1", "State=FUTURE").ok()
    c.run("scontrol", "create", "NodeName=g[1-2]", "State=FUTURE").refused("6 nodes", "MaxNodeCount is 5")
    check("Nodes=d[1,3],e1,n1\n" in c.run("scontrol", "show", "partition", "all").ok().out, "the partition")
    equal(c.run("sinfo", "-F", "-h", "-p", "all", "-t", "future", "-o", "%N", "--at", before).ok().out, "d[1-3]\n", "the past")
    c.start(leader)
    events = c.run("muster", "events", "--node", "d2").ok().out
    check("create node d[1-3]" in events and "delete node d2" in events and "e1" not in events, "the events of d2: %s", events)
    local.write(os.path.join(c.dir, "topology.conf"), "SwitchName=s Nodes=n1,d[1-3]\n")
    with open(os.path.join(c.dir, "muster.conf"), "a") as conf, open(os.path.join(c.dir, "gres.conf"), "a") as gres:
        conf.write("TopologyPlugin=topology/tree\n")
        gres.write("NodeName=d[1-3] Name=gpu File=/dev/null\n")
    equal(c.run("scontrol", "reconfigure").ok().err, "", "warnings about dynamic nodes, which stay")
    job = c.sbatch("-o", os.devnull, "--wrap", "true")
    c.wait_ended(job)
    c.check_equal()
    state, capture = os.path.join(c.dir, "state", c.leader()), os.path.join(c.home, "capture")
    c.run("muster", "capture", job, capture, "--from", state).ok()
    c.run("muster", "capture", "check", capture).ok()
    c.run("muster", "whatif", "--from", "@1", "--set", "SchedulerType=sched/builtin").ok()

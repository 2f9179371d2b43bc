"""The watch on ports and PCIe links, with a simulated sysfs. tests/exec/hardware/links.c tests the thresholds."""
import json
import os
import pathlib
import re
import signal
import time

import rest
import wire
from harness import USER, check, equal, local, test, wait_until
from test_gpus import cards, cluster, drained, rescan
from test_monitoring import expect
from test_newer_commands import configure
from test_resume import ENABLED, runs

PORT = "mlx5_0/ports/1/"


def path(c, node, file):
    return pathlib.Path(c.dir, "sys", node, "class/infiniband", file)


def put(c, node, file, text):
    local.write(str(path(c, node, file)), text + "\n")


def shown(c, name, *options):
    return json.loads(c.run("scontrol", *options, "--json", "show", "node", name).ok().out)["nodes"][0]


def conditions(c, node, *options):
    return [(x["name"], x["device"], x["effect"]) for x in shown(c, node, *options)["conditions"]]


def wait_conditions(c, node, *wanted):
    wait_until("%s on %s" % (wanted, node), 60, lambda: conditions(c, node) == list(wanted), 0.3)


def watcher_of(c, node):
    agent = local.child_of(c.c, node)
    children = pathlib.Path("/proc/%d/task/%d/children" % (agent, agent)).read_text().split()
    pid, = (int(pid) for pid in children if b"--watch-links" in pathlib.Path("/proc/%s/cmdline" % pid).read_bytes())
    return pid


def registrations(c):
    return c.run("muster", "events").ok().out.count("register")


@test(prolog=False)
def test_port_down(t):
    """Every reader shows the condition. It ends no run, and the run that fails beside it resumes elsewhere."""
    port, = local.free_ports(1)
    c = t.cluster(controllers=1, nodes=3, gpus=0, infiniband=2,
                  settings={**ENABLED, "MusterMetrics": "127.0.0.1:%d" % port, "AuthAltTypes": "auth/jwt"})
    job = c.sbatch("--requeue=expedite", "-N2", "-o", "out", "--wrap",
                   'echo "on $SLURM_JOB_NODELIST"; [ -e fail ] && exit; until [ -e fail ]; do sleep 0.1; done; exit 1', user=USER)
    wait_until("the first run", 60, lambda: "on n[1-2]" in c.read("out", 60))
    put(c, "n2", PORT + "state", "1: DOWN")
    wait_conditions(c, "n2", ("PORT_DOWN", "mlx5_0/1", "hold"))
    later = c.sbatch("-w", "n2", "--wrap", "true", user=USER)
    for words in (("sinfo", "-R", "-o", "%E"), ("scontrol", "show", "node", "n2"), ("muster", "why", later), ("muster", "doctor"),
                  ("muster", "events")):
        wait_until("the port in %s" % (words,), 60, lambda: "mlx5_0/1: the port is down" in c.run(*words).out)
    expect(port, {'muster_node_condition{node="n2",condition="PORT_DOWN"}': 1, 'muster_node_drain{node="n2",kind="link"}': 1})
    page = rest.Client(rest.serve(c), rest.token_of(c)).get(rest.MUSTER + "node/n2").ok()
    check("the port is down" in page["node"]["reason"], "the page's node: %s", page)
    equal((c.states(job)[job][0], c.states(later)[later][0]), ("RUNNING", "PENDING"), "the jobs")
    moment = "@%d" % wire.digest(c.socket("c1"), 3)[0]

    pathlib.Path(c.home, "fail").touch()
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")
    equal([(run["cause"], run["nodes"]) for run in runs(c, job)], [("link_fault", "n[1-2]"), ("completed", "n[1,3]")], "its runs")
    put(c, "n2", PORT + "state", "4: ACTIVE")
    equal(c.wait_ended(later)[later][0], "COMPLETED", "the job that waited for the node")
    equal(conditions(c, "n2", "--at", moment), [("PORT_DOWN", "mlx5_0/1", "hold")], "the past")

    # The run fails before the agent's next look.
    quick = c.sbatch("--requeue=expedite", "--wrap",
                     '[ $SLURMD_NODENAME != n1 ] || { echo "1: DOWN" > %s; exit 1; }' % path(c, "n1", PORT + "state"))
    equal(c.wait_ended(quick)[quick][0], "COMPLETED", "the job that lost its port and failed at once")
    c.check_history()


@test(sizes="ci full", prolog=False, seconds=200)
def test_link_faults(t):
    """The stand-in plays each fault, on a node of its own."""
    c = t.cluster(controllers=1, nodes=7, gpus=0, cpus=1, infiniband=2,
                  settings={"MusterGpuTimeout": "20", "MusterDrainPercent": "100", "SlurmdTimeout": "15", "MusterHeartbeat": "2"})
    put(c, "n1", PORT + "rate", "200 Gb/sec (2X NDR)")
    put(c, "n2", "mlx5_0/device/current_link_width", "8")
    put(c, "n3", "mlx5_1/device/aer_dev_fatal", "SDES 1\nTOTAL_ERR_FATAL 1")
    path(c, "n4", "mlx5_1").rename(path(c, "n4", "../gone"))
    path(c, "n5", PORT + "state").unlink()
    os.mkfifo(path(c, "n6", PORT + "pipe"))
    path(c, "n6", PORT + "pipe").rename(path(c, "n6", PORT + "rate"))
    c.stop("n7")  # What was up is remembered.
    put(c, "n7", "mlx5_1/device/current_link_speed", "2.5 GT/s PCIe")
    c.start("n7")
    for node, condition in {"n1": ("PORT_SLOW", "mlx5_0/1", "hold"), "n2": ("PCIE_SLOW", "mlx5_0", "hold"),
                            "n3": ("PCIE_ERRORS", "mlx5_1", "drain"), "n4": ("ADAPTER_MISSING", "mlx5_1", "hold"),
                            "n5": ("SYSFS_UNREADABLE", "mlx5_0/1", "hold"), "n6": ("SYSFS_HANGS", "links", "hold"),
                            "n7": ("PCIE_SLOW", "mlx5_1", "hold")}.items():
        wait_conditions(c, node, condition)
        equal(shown(c, node)["state"], ["IDLE", "DRAIN"], "the state of " + node)
    drained(c, "n6", "reading sysfs hangs (class/infiniband/mlx5_0/ports/1/rate)")
    put(c, "n1", PORT + "rate", "400 Gb/sec (4X NDR)")
    put(c, "n2", "mlx5_0/device/current_link_width", "16")
    put(c, "n5", PORT + "state", "4: ACTIVE")
    put(c, "n6", PORT + "rate", "400 Gb/sec (4X NDR)")
    c.run("scontrol", "update", "nodename=n[3-4],n7", "state=resume").ok()
    c.wait_idle()
    os.kill(watcher_of(c, "n1"), signal.SIGKILL)
    put(c, "n1", PORT + "counters/symbol_error", "121")
    wait_conditions(c, "n1", ("PORT_ERRORS", "mlx5_0/1", "drain"))
    c.stop("n1")
    c.start("n1")
    equal([conditions(c, "n%d" % k) for k in range(2, 8)], [[]] * 6, "the nodes that have been repaired or resumed")
    drained(c, "n1", "symbol_error rose by 121")
    check("Not responding" not in c.run("muster", "events").ok().out, "an agent was silent")


@test(sizes="ci full", prolog=False, seconds=240)
def test_switch_flaps(t):
    """A third of the nodes flap together, and are held. One that flaps alone is drained."""
    c = t.cluster(controllers=1, nodes=6, gpus=0, cpus=1, infiniband=1, settings={**ENABLED, "MusterGpuTimeout": "8"})
    configure(c, "TopologyPlugin=topology/tree", "topology.conf",
              "SwitchName=leaf1 Nodes=n[1-2]\nSwitchName=leaf2 Nodes=n[3-6]\nSwitchName=top Switches=leaf[1-2]\n")
    job = c.sbatch("--requeue=expedite", "-w", "n[1-3]", "-o", "out",
                   "--wrap", "echo began; until [ -e go ]; do sleep 0.2; done", user=USER)
    wait_until("the job", 60, lambda: "began" in c.read("out", 60))
    for node in "n1", "n2", "n6":
        put(c, node, PORT + "counters/link_downed", "5")
    for node in "n1", "n2":
        drained(c, node, "outage at switch leaf1: mlx5_0/1: the port flaps")
        wait_conditions(c, node, ("PORT_FLAPPING", "mlx5_0/1", "hold"))
    wait_conditions(c, "n6", ("PORT_FLAPPING", "mlx5_0/1", "drain"))
    check("Condition=PORT_FLAPPING Effect=hold" in c.run("scontrol", "show", "node", "n1").ok().out, "the outage does not only hold n1")
    wait_until("the switch in muster doctor", 60, lambda: "2 of them at switch leaf1" in c.run("muster", "doctor").out)
    wait_until("the end of the conditions", 150, lambda: not any(conditions(c, node) for node in ("n1", "n2", "n6")), 2)
    equal([shown(c, node)["state"] for node in ("n1", "n2", "n6")], [["ALLOCATED"], ["ALLOCATED"], ["IDLE", "DRAIN"]], "the nodes")
    pathlib.Path(c.home, "go").touch()
    c.wait_ended(job)
    equal([run["cause"] for run in runs(c, job)], ["completed"], "the runs")
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_gpu_links(t):
    c = cluster(t, nvml=2, nodes=1, infiniband=1)
    slot = path(c, "n1", "../../bus/pci/devices/0000:11:00.0")
    slot.mkdir()
    (slot / "current_link_width").write_text("16\n")
    c.stop("n1")
    c.start("n1")
    wait_until("the GPU's link", 60, lambda: b"0000:11:00.0" in b"".join(f.read_bytes() for f in pathlib.Path(c.dir).rglob("link-health")))
    local.write(str(slot / "current_link_width"), "4\n")
    cards(c, "n1", lambda text: text + "fabric card=0 state=3 health=0x1a9\n")
    os.kill(local.child_of(c.c, "n1"), signal.SIGHUP)
    wait_conditions(c, "n1", ("PCIE_SLOW", "gpu 0000:11:00.0", "hold"), ("NVLINK_DEGRADED", "gpu 0", "hold"))


@test(sizes="ci full", prolog=False)
def test_nvlink_down(t):
    """A GPU with fewer links to NVSwitches than its peers has a condition, also while in use. Bridges and sleeping links are none."""
    c = cluster(t, nvml=4, nodes=1)

    def plug(*links):
        words = iter(links)
        cards(c, "n1", lambda text: re.sub(r"(?m)^(card .* cpus=\S+).*", lambda card: card[1] + " " + next(words), text))
        rescan(c)
    job = c.sbatch("--gres=gpu:4", "-o", "out", "--wrap", "echo began; until [ -e go ]; do sleep 0.2; done", user=USER)
    c.wait_text("out", "began")
    switch = "links=99:18"
    for healthy in (switch, switch, switch, "asleep=18"), ("links=1:4,2:4", "links=0:4,2:4", "links=0:4,1:4", ""):
        plug(switch, "links=99:17", switch, switch)
        wait_conditions(c, "n1", ("NVLINK_DEGRADED", "gpu 1", "hold"))
        time.sleep(2)  # The monitor reports meanwhile.
        equal(conditions(c, "n1"), [("NVLINK_DEGRADED", "gpu 1", "hold")], "the conditions of the busy node")
        plug(*healthy)
        wait_conditions(c, "n1")
    pathlib.Path(c.home, "go").touch()
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")


@test(sizes="ci full", prolog=False)
def test_healthy_links_log_nothing(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0, infiniband=2)
    path(c, "n1", "mlx5_1/ports/2").mkdir()
    put(c, "n1", "mlx5_1/ports/2/state", "1: DOWN")  # never cabled
    log = pathlib.Path(c.dir, "log/n1.log")
    before = registrations(c), log.read_text()
    for count in 10, 100, 0:
        for name in "symbol_error", "port_rcv_errors":
            put(c, "n1", PORT + "counters/" + name, str(count))
        put(c, "n1", PORT + "counters/port_xmit_wait", str(count * 1000))
        time.sleep(6)  # one scan
    equal((registrations(c), log.read_text()), before, "the registrations and the agent's log")
    put(c, "n1", "mlx5_1/ports/1/state", "1: DOWN")
    wait_conditions(c, "n1", ("PORT_DOWN", "mlx5_1/1", "hold"))

"""The backfill cycle of Slurm 24.11 on the site and the queue of tests/bench/cycle.c.

One slurmd answers for all nodes. The running jobs are allocations without a shell, so it has nothing to launch."""
import multiprocessing
import os
import pathlib
import re
import sys

import benchlib
import harness

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "compat"))
import casefile  # noqa: E402
import clusters  # noqa: E402
import execute  # noqa: E402

USERS, ACCOUNTS, CYCLES, BLOCK_NODES = 40, 8, 3, 16
# As in Muster, 500 jobs are planned within a day. Nothing interrupts a cycle, and its time is coarse, which makes it faster.
CONF = """NodeName=n[1-{nodes}] NodeAddr=127.0.0.1 Port=7001 CPUs=96 RealMemory=768000 Gres=gpu:8
PartitionName=main Nodes=n[1-{nodes}] Default=YES MaxTime=INFINITE State=UP
NodeName=spare NodeAddr=127.0.0.1 Port=7001
TreeWidth=4096
SlurmdTimeout=0
MaxJobCount=100000
MessageTimeout=100
SlurmctldDebug=error
PriorityWeightFairshare=10000
PriorityWeightAge=1000
PriorityCalcPeriod=1
PriorityWeightQOS=5000
PreemptType=preempt/qos
PreemptMode=REQUEUE
SchedulerParameters=defer_batch,batch_sched_delay=10,sched_interval=3600,bf_interval=2,\
bf_max_time=600,bf_continue,bf_max_job_test=500,bf_resolution=600,bf_yield_interval=10000000"""


class LargeSlurm(clusters.Slurm):
    def __init__(self, node_count, has_blocks):
        super().__init__({word: [] for word in casefile.DIRECTIVES} | {"accounts": ["none"]})
        self.nodes, self.node_count = {}, node_count
        self.directives["conf"] = [CONF.format(nodes=node_count)]
        self.has_blocks = has_blocks

    def start_daemons(self):
        with open("/etc/passwd", "a") as passwd:  # the namespace's own copy
            passwd.writelines("user%d:*:%d:65534::/tmp:/bin/sh\n" % (number, 4000 + number) for number in range(USERS))
        super().start_daemons()
        os.makedirs(clusters.DIR + "/spool/spare")
        self.launch("slurmd", "-D", "-N", "spare")


def add_accounts(commands, nodes):
    changes = ["add qos low", "add qos high priority=100 preempt=low"]
    for account in range(ACCOUNTS):
        users = ",".join("user%d" % number for number in range(account, USERS, ACCOUNTS))
        changes += ["add account team%d GrpTRES=gres/gpu=%d" % (account, nodes * 4),
                    "add user %s account=team%d qos=low,normal,high" % (users, account)]
    for change in changes:
        commands.run("sacctmgr", "-i", *change.split())


def add_blocks(commands, nodes):
    """Only after the running jobs: Slurm would refuse those that Muster has placed across blocks."""
    conf = pathlib.Path(commands.environment["SLURM_CONF"])
    blocks = ["BlockName=b%d Nodes=n[%d-%d]\n" % (n, n, n + BLOCK_NODES - 1) for n in range(1, nodes, BLOCK_NODES)]
    conf.with_name("topology.conf").write_text("".join(blocks))
    conf.write_text(conf.read_text() + "\nTopologyPlugin=topology/block\n")
    commands.run("scontrol", "reconfigure")
    harness.check("BlockName=b1 " in "".join(commands.lines("scontrol", "show", "topology")), "Slurm has no blocks")


def submit(commands, jobs):
    for user, account, qos, nodes, gpus, cpus, mib, minutes, place in jobs:
        request = ["-A", account, "-q", qos, "-N", nodes, "--gres=gpu:" + gpus, "-c", cpus, "--mem", mib, "-t", minutes]
        if place == "-":
            commands.run("sbatch", "--uid", user, *request, "-o", "/dev/null", "--wrap", "true")
        else:
            commands.run("setpriv", "--reuid", user, "--regid=65534", "--clear-groups", "salloc", "--no-shell", "-I", "-w", place, *request)


def backfill_statistics(commands):
    text = "\n".join(commands.lines("sdiag")).partition("Backfilling stats")[2]
    return {name: int(value) for name, value in re.findall(r"^\s*([\w ]+):\s*(\d+)$", text.partition("Latency")[0], re.M)}


def wait_for_cycles(commands, count):
    """Slurm begins a cycle only after a change."""
    def cycles():
        return backfill_statistics(commands)["Total cycles"]

    for _ in range(count):
        before = cycles()
        commands.run("scontrol", "update", "PartitionName=main", "State=UP")
        harness.wait_until("a backfill cycle", 900, lambda: cycles() > before, 0.5)


def measure_inside(cluster, jobs):
    commands = benchlib.Commands(cluster.environment, "/tmp")
    add_accounts(commands, cluster.node_count)
    harness.wait_until("idle nodes", 120, lambda: commands.lines("sinfo", "-h", "-o", "%T") == ["idle"], 0.5)
    submit(commands, [job for job in jobs if job[-1] != "-"])
    if cluster.has_blocks:
        add_blocks(commands, cluster.node_count)
    commands.run("scontrol", "update", "PartitionName=main", "State=DOWN")
    submit(commands, [job for job in jobs if job[-1] == "-"])
    wait_for_cycles(commands, 2)
    controller = [int(pid) for pid in commands.lines("pgrep", "-x", "slurmctld")]
    commands.run("sdiag", "--reset")
    before = benchlib.cpu_of(controller)
    wait_for_cycles(commands, CYCLES)
    cpu_sec, statistics = benchlib.cpu_of(controller) - before, backfill_statistics(commands)
    pending = commands.lines("squeue", "-h", "-t", "PD", "-o", "%Y")
    return {"sdiag_ms": statistics["Mean cycle"] / 1e3, "cpu_ms": cpu_sec * 1e3 / statistics["Total cycles"],
            "pending": len(pending), "planned": sum(nodes != "(null)" for nodes in pending)}


def measure(nodes, queue, has_blocks):
    """Figures by name, for the lines of `bench_cycle queue`."""
    cluster, jobs = LargeSlurm(nodes, has_blocks), [line.split() for line in queue]
    from_child, to_parent = multiprocessing.Pipe(duplex=False)
    child = execute.serve(cluster, casefile.CaseFile("cycle", cluster.directives, []),
                          lambda _: to_parent.send(measure_inside(cluster, jobs)))
    harness.check(os.waitpid(child, 0)[1] == 0, "the measurement of Slurm failed")
    return from_child.recv()

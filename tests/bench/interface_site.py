"""The site on which bench_interfaces.py times everything, at any size. Its jobs are drawn from a seed.

For each of its simulated 8-GPU nodes, it has an association, five ended jobs and ten in the queue. Of those, one or two run, one waits
for GPUs, and the others are held. One real node, in the partition `real`, serves the commands that talk to a step.
The names are those of tests/cluster/command_table.py."""
import contextlib
import pathlib
import random
import shlex
import subprocess
import time

import benchlib
import harness
import rest
import wire
from command_scene import ACCOUNT, USERS

local = harness.local
JOBS_PER_NODE, USERS_PER_ACCOUNT = 10, 9
SUBMITTERS = [USERS[role] for role in ("owner", "colleague", "other", "coordinator")]
TEAMS = [ACCOUNT, "open", "vision", "speech"]
SETTINGS = {"GresTypes": "gpu", "AccountingStorageTRES": "gres/gpu", "AccountingStorageEnforce": "limits,qos", "Licenses": "matlab:100",
            "PriorityType": "priority/multifactor", "PriorityWeightFairshare": "10000", "PriorityWeightAge": "1000",
            "AuthAltTypes": "auth/jwt", "ScronParameters": "enable", "MaxNodeCount": "20000", "DefMemPerCPU": "16",
            "SlurmdTimeout": "3000"}
OPTIONS = [["-t30", "-t4:00:00", "-t2-0"], ["--gpus-per-node=1", "--gpus-per-node=2", "--gpus-per-node=8", "--gpus=4", "--gres=gpu:h100:1"],
           ["", "", "", "-N2"], ["", "-c4", "--cpus-per-gpu=8"], ["", "--mem=32G", "--mem-per-gpu=64G"], ["", "", "", "", "-a1-20%4"],
           ["", "", "", "-Lmatlab:1"], ["", "", "-pdebug,long"], ["", "--mail-type=END,FAIL"], ["", "-ologs/%x-%j.out"]]


class Site:
    """NAMES has the values of the names in braces that the rows use."""

    def __init__(self, bench, build, nodes, seed):
        self.nodes, self.draw = nodes, random.Random(seed)
        self.cluster = bench.cluster(SETTINGS, controllers=1, nodes=1, gpus=0, start=False)
        self.cluster.c["nodes"]["n1"]["build"], self.cluster.c["build"] = self.cluster.c["build"], build
        local.up(self.cluster.c)
        self.commands = benchlib.Commands.of(self.cluster)
        self.names = {"owner": USERS["owner"], "account": ACCOUNT, "state": self.cluster.dir + "/state/c1", "nodes": nodes,
                      "tenth_of_nodes": max(nodes // 10, 1), "jobs": nodes * JOBS_PER_NODE, "cluster": self.cluster.c["name"]}

    def run(self, line):
        return self.commands.lines(*shlex.split(line))

    def count(self, options):
        return len(self.run("squeue -h -o %i " + options))

    def position(self):
        return wire.digest(self.cluster.socket("c1"))[0]

    def configure(self):
        """Returns a configuration that has only the simulated nodes."""
        conf, names = pathlib.Path(self.cluster.dir, "muster.conf"), "n[2-%d]" % (self.nodes + 1)
        lines = [line for line in conf.read_text().splitlines() if not line.startswith("PartitionName")]
        simulated = ["NodeName=%s NodeAddr=127.0.0.1 CPUs=128 RealMemory=1024000 Gres=gpu:h100:8" % names,
                     "PartitionName=debug Nodes=%s Default=YES" % names, "PartitionName=long Nodes=" + names,
                     "PartitionName=urgent Nodes=%s PriorityTier=2" % names]
        conf.write_text("\n".join([*lines, *simulated, "PartitionName=real Nodes=n1", ""]))
        conf.with_name("gres.conf").write_text("NodeName=%s Name=gpu Type=h100 File=/dev/nvidia[0-7]\n" % names)
        self.run("scontrol reconfigure")
        own = conf.with_name("simulated.conf")
        own.write_text("\n".join([*(line for line in lines if not line.startswith("NodeName")), *simulated, ""]))
        return own

    def add_accounts(self):
        lines = ["Cluster - '%s'" % self.names["cluster"]]
        for account in range(self.nodes // (USERS_PER_ACCOUNT + 1)):
            lines += ["Parent - 'root'", "Account - 'a%d'" % account, "Parent - 'a%d'" % account]
            lines += ["User - 'u%d-%d':DefaultAccount='a%d'" % (account, user, account) for user in range(USERS_PER_ACCOUNT)]
        pathlib.Path(self.cluster.home, "accounts").write_text("\n".join(lines) + "\n")
        self.run("sacctmgr -i load file=accounts")
        self.run("sacctmgr -i add account " + ",".join(TEAMS))
        self.run("sacctmgr -i add user %s account=%s" % (",".join(SUBMITTERS), ",".join(TEAMS)))

    def submit(self, options, user=USERS["owner"], command="true"):
        return self.cluster.sbatch(*shlex.split(options), "--wrap", command, user=user)

    def submit_drawn(self, count):
        for user in SUBMITTERS:
            lines = ["-J %s-%d -A %s %s" % (self.draw.choice(("train", "eval", "préparer")), self.draw.randrange(1000),
                                            self.draw.choice(TEAMS), " ".join(map(self.draw.choice, OPTIONS)))
                     for _ in range(count // len(SUBMITTERS))]
            self.cluster.run("xargs", "-P4", "-L1", "sbatch", "--comment=stay", "--wrap=true", user=user, timeout=1800,
                             stdin="".join(line.rstrip() + "\n" for line in lines)).ok()

    def add_history(self):
        for user, team in zip(SUBMITTERS, TEAMS):
            self.submit("-A %s -a1-%d -t10 --gpus-per-node=%d" % (team, 5 * self.nodes // len(TEAMS), self.draw.choice((1, 2, 4))), user)
        self.names["done"] = self.names["preempted"] = self.submit("-preal -A " + ACCOUNT, command="srun echo done")
        self.names["failed"] = self.submit("-preal -a1-2", user=None, command="false")
        self.commands.wait_empty()
        for number in range(max(self.nodes // 50, 1)):
            self.run("scontrol create reservation ReservationName=r%d StartTime=now+%ddays Duration=60 NodeCnt=2 Users=root"
                     % (number, 10 + number))
        self.names["earlier"] = "@%d" % self.position()

    def add_queue(self):
        half = self.nodes // 2
        self.names["array"] = self.submit("-a1-%d --gpus-per-node=8 -c32 -t2-0 --comment=stay" % half)
        self.submit("-a1-%d --gpus-per-node=4 -c16 -t1-0 --comment=stay" % (2 * (self.nodes - half)), USERS["colleague"])
        harness.wait_until("a full cluster", 1800, lambda: not self.count("-t PD"), 0.5)
        self.names["job"] = self.submit("-preal -t1-0 -A " + ACCOUNT, command="srun sh -c 'seq 100; sleep 86400'")
        harness.wait_until("its step", 60, lambda: "%d.0" % self.names["job"] in self.run("squeue -h -s -o %i"))
        self.submit_drawn(self.nodes)
        self.names["pending"] = self.submit("--gpus=8 -t60 -A " + ACCOUNT)
        self.names["own"] = self.submit("--gpus=8 -t60", USERS["other"])
        self.names["held"] = self.submit("-H")
        self.run("muster bench submit -c 16 -n %d" % (self.names["jobs"] - self.count("")))
        self.run("scontrol update nodename=n2 comment=checked")
        self.names["drain"] = self.run("muster audit acts")[-1].split()[0]

    def new_moment(self):
        """A past position that no query has asked about, so that no cache has it."""
        position = self.position()
        self.run("scontrol update jobid=%d comment=%d" % (self.names["held"], position))
        return "@%d" % position

    def servers_cpu(self):
        """Seconds of the controller's and the web server's threads, also of those that have ended."""
        return sum(time.clock_gettime((~pid << 3) | 2) for pid in self.server_pids)  # clock_getcpuclockid(3)

    def core_thread_cpu(self):
        return int(pathlib.Path("/proc/{0}/task/{0}/schedstat".format(self.server_pids[0])).read_text().split()[0]) / 1e9

    def serve(self):
        self.url, self.token = rest.serve(self.cluster, "--rate=100000"), rest.token_of(self.cluster)
        self.client = rest.Client(self.url, self.token)
        self.server_pids = [local.child_of(self.cluster.c, name) for name in ("c1", "web")]


@contextlib.contextmanager
def running(bench, build, nodes, seed):
    """The controller, the commands, the web server and the simulated nodes are those of BUILD."""
    site = Site(bench, build, nodes, seed)
    program = benchlib.simulated_nodes_program(site.cluster)
    with subprocess.Popen([program, site.configure(), "--enroll", "--seconds", "86400"], stdout=subprocess.DEVNULL) as agents:
        def are_idle():
            harness.check(agents.poll() is None, "the simulated nodes ended")
            return site.run("sinfo -hr -p debug -t idle -o %D") == [str(nodes)]
        try:
            harness.wait_until("all simulated nodes", 600, are_idle, 0.5)
            site.add_accounts()
            site.add_history()
            site.add_queue()
            site.serve()
            yield site
        finally:
            agents.kill()
            site.cluster.run("scancel", "-p", "real")
    site.cluster.down()

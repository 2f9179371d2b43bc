"""A private Slurm 24.11, tuned for many short jobs, from the files of tests/compat/slurm_root.py.

It has one controller, no cgroups and no accounting, and does not sync a submission. All its sockets are on loopback."""
import concurrent.futures
import multiprocessing
import os
import pathlib
import socket
import subprocess

import benchlib
import harness
from compat import slurm_root
from driver import isolation

CONF = """ClusterName=bench
SlurmctldHost={host}(127.0.0.1)
SlurmctldPort={port}
SlurmUser=root
AuthInfo=socket={dir}/munge.sock
CommunicationParameters=NoInAddrAny,NoCtldInAddrAny
StateSaveLocation={dir}/state
SlurmctldPidFile={dir}/slurmctld.pid
SlurmdSpoolDir={dir}/spool-%n
SlurmdPidFile={dir}/%n.pid
SlurmdLogFile={dir}/%n.log
SlurmctldDebug=error
SlurmdDebug=error
SlurmdParameters=config_overrides
MpiDefault=none
ReturnToService=2
MaxJobCount=250000
MaxArraySize=100001
MinJobAge=5
MessageTimeout=60
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
AccountingStorageType=accounting_storage/none
JobAcctGatherType=jobacct_gather/none
PriorityType=priority/basic
SchedulerType=sched/backfill
SchedulerParameters=defer,batch_sched_delay=1,sched_min_interval=200000,sched_interval=5,default_queue_depth=1000,\
bf_continue,bf_interval=30,bf_max_job_test=500,bf_resolution=600,bf_yield_interval=1000000
{nodes}
PartitionName=main Nodes=ALL Default=YES MaxTime=INFINITE State=UP
"""
NODE = "NodeName=slurm%d NodeHostname=localhost NodeAddr=127.0.0.1 Port=%d CPUs=%d RealMemory=16000"
# The PID namespace ends slurmd's steps with it.
SLURMD = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "/usr/sbin/slurmd", "-D", "-N"]


class Slurm:
    """A context manager that gives the benchlib.Commands of a running cluster in DIRECTORY."""

    def __init__(self, directory, nodes, cpus):
        self.dir, self.nodes, self.daemons = directory, nodes, []
        self.environment = dict(os.environ, SLURM_CONF=directory + "/slurm.conf", PATH="/usr/sbin:/usr/bin")
        port, *node_ports = harness.local.free_ports(1 + nodes)
        lines = [NODE % (number, node_port, cpus) for number, node_port in enumerate(node_ports, 1)]
        os.makedirs(directory + "/state")
        pathlib.Path(directory, "cgroup.conf").write_text("CgroupPlugin=disabled\n")
        pathlib.Path(directory, "slurm.conf").write_text(
            CONF.format(host=socket.gethostname().split(".")[0], port=port, dir=directory, nodes="\n".join(lines)))

    def start(self, *words):
        with open(self.dir + "/daemons.log", "a") as log:
            self.daemons.append(subprocess.Popen(words, env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def wait_until(self, what, condition):
        def ready():
            ended = [daemon.args for daemon in self.daemons if daemon.poll() is not None]
            harness.check(not ended, "%s ended: %s", ended, pathlib.Path(self.dir, "daemons.log").read_text()[-1000:])
            return condition()
        harness.wait_until(what, 60, ready)

    def idle_nodes(self):
        ran = subprocess.run(["sinfo", "-h", "-N", "-t", "idle", "-o", "%N"], env=self.environment, capture_output=True)
        return len(ran.stdout.split())

    def __enter__(self):
        try:
            key = pathlib.Path(self.dir, "munge.key")
            key.touch(0o600)
            key.write_bytes(os.urandom(128))
            self.start("munged", "--foreground", "--force", "--num-threads=10", "--key-file=%s" % key,
                       "--socket=%s/munge.sock" % self.dir, "--pid-file=%s/munge.pid" % self.dir, "--seed-file=%s/munge.seed" % self.dir)
            self.wait_until("munged", lambda: os.path.exists(self.dir + "/munge.sock"))
            self.start("/usr/sbin/slurmctld", "-D")
            for number in range(1, self.nodes + 1):
                self.start(*SLURMD, "slurm%d" % number)
            self.wait_until("Slurm's nodes", lambda: self.idle_nodes() == self.nodes)
        except BaseException:
            self.__exit__()
            raise
        return benchlib.Commands(self.environment, self.dir)

    def __exit__(self, *_):
        for daemon in reversed(self.daemons):
            daemon.kill()
            daemon.wait()


def call_in_namespace(root, shape, function, arguments):
    harness.check(isolation.libc.unshare(isolation.CLONE_NEWNS) == 0, "cannot create a mount namespace")
    isolation.mount("none", "/", flags=isolation.MS_REC | isolation.MS_PRIVATE)
    isolation.mount("overlay", "/usr", "overlay", options="lowerdir=%s/usr:/usr" % root)
    if (root / "etc/alternatives").exists():
        isolation.mount("overlay", "/etc/alternatives", "overlay", options="lowerdir=%s/etc/alternatives:/etc/alternatives" % root)
    with Slurm(*shape) as commands:
        version, = commands.lines("sinfo", "--version")
        harness.check(slurm_root.VERSION in version, "%s has %s, not %s", root, version, slurm_root.VERSION)
        return function(commands, *arguments)


def call(directory, nodes, cpus, function, *arguments):
    """Returns FUNCTION(commands, *ARGUMENTS), called in a child process that has Slurm's files in /usr."""
    with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as child:
        return child.submit(call_in_namespace, slurm_root.find(), (directory, nodes, cpus), function, arguments).result()

"""Running a site without an operator at hand: configuration management, stateless nodes, containers, checks and backups."""
import contextlib
import os
import pathlib
import re
import signal
import threading
import time

import rest
import wire
from harness import TOP, USER, check, equal, local, size, test, wait_until
from plain_hosts import Site
from test_first_start import HEAD, LOGS, N1, STATES, start_pair

CONTROLLERS = ("c1", "c2", "c3")
LIMIT = "sinfo -h -o %l"
STATELESS = ("MusterNodeEnrollment=stateless", "MusterHeartbeat=1", "AuthInfo=cred_expire=5", "SlurmdSpoolDir=/var/spool/%n")
# The agent is the first process of a container, so killing it ends everything on the node at once.
CONTAINER = "unshare --pid --fork --kill-child --mount-proc"
# What container runtimes leave to an unprivileged container.
CAPABILITIES = "chown dac_override fowner fsetid kill setgid setuid setpcap net_bind_service sys_chroot".split()
UNPRIVILEGED = "setpriv --no-new-privs --bounding-set -all," + ",".join("+" + name for name in CAPABILITIES)
READ_ONLY_CGROUPS = "for m in $(awk '$3 ~ /^cgroup/ {print $2}' /proc/mounts); do mount -o remount,bind,ro $m; done"
AGENT_LOG = "cat /var/log/slurm/slurmd.log"


def shared_directory(t):
    directory = pathlib.Path(t.dir, "shared")
    directory.mkdir()
    directory.chmod(0o777)
    return directory


def boot(host, options="", wrapper=""):
    host.run("setsid %s %s slurmd -D %s >/dev/null 2>&1 &" % (CONTAINER, wrapper, options)).ok()


def power_off(host):
    for pid in host.pids("slurmd"):
        os.kill(pid, signal.SIGKILL)
    wait_until("the end of the node's processes", 30, lambda: not host.pids("slurmd|muster-shepherd|unshare"))
    host.run("rm -rf /etc/muster /var/spool/* /run/muster").ok()


def wait_states(host, expected, seconds=60):
    wait_until("the node states %s" % expected, seconds, lambda: sorted(host.run(STATES).out.split()) == sorted(expected))


class Controllers:
    def __init__(self, t):
        site = Site(t)
        self.host = {name: site.host(name) for name in CONTROLLERS}
        self.host["c1"].run("muster key make %s/keys" % t.dir).ok()
        for name, host in self.host.items():
            host.run("mkdir /etc/muster && cp -r %s/keys /etc/muster" % t.dir).ok()
            self.write(name, 1)
            host.run("setsid slurmctld -D >/dev/null 2>&1 &").ok()
        for host in self.host.values():
            host.wait_output(LIMIT, "1:00", 60)

    def write(self, name, minutes, *lines):
        hosts = ["SlurmctldHost=%s(127.0.0.1:%d)" % (other, 7100 + 10 * i) for i, other in enumerate(CONTROLLERS)]
        self.host[name].configure(*hosts, *LOGS, N1, "SlurmctldParameters=reconfig_on_restart",
                                  "PartitionName=debug Nodes=ALL Default=YES MaxTime=%d" % minutes, *lines)

    def restart(self, name, minutes=None):
        """Returns the time limit in minutes once the controller has offered its file."""
        host, log = self.host[name], "/var/log/slurm/slurmctld.log"
        if minutes:
            self.write(name, minutes)
        host.stop("slurmctld")
        host.run(": >%s && slurmctld" % log).ok()
        host.wait_output("cat " + log, "Configuration file")
        return self.limit()

    def limit(self):
        return int(self.host["c1"].run(LIMIT).ok().out.split(":")[0])


@test(sizes="ci full", seconds=240, prolog=False)
def test_restart_and_reload_apply_the_file(t):
    c = Controllers(t)
    c1, c2, c3 = c.host.values()
    equal(c.restart("c1", 2), 2, "the limit after the first file has changed")
    equal(c.restart("c2"), 2, "the limit after a restart with the old file")
    equal(c.restart("c2", 1), 2, "the limit after a restart with a new copy of the old file")
    c1.run("scontrol update PartitionName=debug MaxTime=9").ok()
    equal(c.restart("c2", 2), 9, "what scontrol has set, after a restart with the active file")
    c2.run("slurmctld --reload").ok()
    equal(c.limit(), 9, "what scontrol has set, after a reload of the active file")
    c3.run("slurmctld --reload").refused("out of date", "scontrol reconfigure")

    c.write("c3", 3)  # It misses this round and the next.
    equal(c.restart("c2", 4), 4, "the limit after the next change")
    equal(c.restart("c3"), 4, "the limit after a restart with a file that was never active")
    equal(c.restart("c2", 2), 2, "the limit after the change was taken back")

    c.write("c3", 4)
    c3.run("slurmctld --reload").ok()
    equal(c.limit(), 4, "the limit after a reload")
    c.write("c3", 5, "MaxJobCuont=1")
    c3.run("slurmctld --reload").refused("MaxJobCuont")
    c3.run("sbatch -H -o /dev/null --wrap true && sed -i '/Cuont/d; s/=debug/=other/' /etc/slurm/slurm.conf").ok()
    c3.run("slurmctld --reload").refused("is not applied", "Partition debug has jobs")
    equal(c.restart("c3"), 4, "the limit after a restart with a file that the cluster refuses")


@test(sizes="ci full", prolog=False)
def test_agent_reload(t):
    site, head, node = start_pair(t, "SelectTypeParameters=CR_CPU_Memory")
    node.run("slurmd -c").ok()
    agent, = node.pids("slurmd")
    reload = "slurmd --reload %d" % agent
    head.run("sbatch --mem=10 -o /run/out --wrap 'echo running; until [ -e /run/go ]; do sleep 0.1; done'").ok()
    node.wait_output("cat /run/out", "running")
    node.run(reload).ok()
    node.write("/etc/slurm/cgroup.conf", "ConstrainRAMSpace=perhaps\n")
    node.run(reload).refused("ConstrainRAMSpace")
    node.run("slurmd --reload x").refused("process ID")
    node.write("/etc/slurm/cgroup.conf", "ConstrainRAMSpace=no\n")
    node.run(reload).ok()
    wait_until("the second registration", 30, lambda: node.run(AGENT_LOG).out.count("registered n1") == 2)
    equal(node.run(AGENT_LOG).out.count("starting again"), 1, "the agent's restarts")
    node.run("touch /run/go").ok()
    head.wait_output("sacct -n -X -j 1 -o State", "COMPLETED")
    head.run("srun --mem=10 python3 -c 'text = \"x\" * 90000000'").ok()


@test(prolog=False)
def test_replaced_configuration_directory(t):
    """Kubernetes updates a ConfigMap by pointing the link ..data to a new directory, and deletes the old one."""
    site = Site(t)
    head, node = site.host("head"), site.host("n1")
    for host in (head, node):
        host.configure(*HEAD, N1)
        host.run("cd /etc/slurm && mkdir ..1 && mv slurm.conf ..1 && ln -s ..1 ..data && ln -s ..data/slurm.conf .").ok()
    head.run("slurmctld -s").ok()
    node.run("slurmd").ok()
    wait_states(head, ["n1:idle"])
    for host in (head, node):
        host.run("cd /etc/slurm && cp -r ..1 ..2 && sed -i 's/Default=YES/& MaxTime=7/' ..2/slurm.conf && "
                 "ln -s ..2 ..new && mv -T ..new ..data && rm -r ..1").ok()
    head.run("slurmctld --reload").ok()
    head.run("sbatch -W -o /run/out --wrap 'srun %s'" % LIMIT)
    equal(node.read("/run/out"), "7:00\n", "the output of a step")


def submit_endless(head, runs, node):
    """The first run never ends."""
    script = "echo $SLURM_JOB_ID:${SLURM_RESTART_COUNT:-0} >>%s; [ $SLURM_RESTART_COUNT ] || exec sleep infinity" % runs
    head.run("sbatch -w %s -o /dev/null --wrap '%s'" % (node, script), user=USER).ok()


def wait_runs(runs, expected):
    wait_until("the runs %s" % expected, 90, lambda: runs.exists() and len(runs.read_text().split()) >= len(expected))
    equal(sorted(runs.read_text().split()), sorted(expected), "the runs")


@test(sizes="ci full", seconds=300, prolog=False)
def test_power_cut_of_stateless_nodes(t):
    """The nodes fail alone and return at once, and then the controller fails with them. Every other node has a new boot ID."""
    count = size("stateless_nodes")
    names = ["n%d" % (i + 1) for i in range(count)]
    lines = HEAD + STATELESS + ("NodeName=n[1-{0}] NodeAddr=127.0.0.1 Port=[7001-{1}] CPUs=1".format(count, 7000 + count),)
    site, runs = Site(t), shared_directory(t) / "runs"
    head, rack = site.host("head"), site.host("rack")
    head.configure(*lines, "SlurmctldParameters=enable_configless")
    head.run("slurmctld").ok()

    def boot_all(round_):
        for i, name in enumerate(names):
            boot_id = pathlib.Path(t.dir, "boot-" + name)
            boot_id.write_text("%032x\n" % (1000 * round_ * (i % 2) + i + 1))
            boot(rack, "--conf-server 127.0.0.1 -N " + name,
                 "sh -c 'mount --bind %s /proc/sys/kernel/random/boot_id && exec \"$@\"' -" % boot_id)

    boot_all(0)
    expected = []
    for round_ in (1, 2):
        wait_states(head, [name + ":idle" for name in names], 120)
        jobs = range((round_ - 1) * count + 1, round_ * count + 1)
        for name in names:
            submit_endless(head, runs, name)
        expected += ["%d:0" % job for job in jobs]
        wait_runs(runs, expected)
        if round_ == 2:
            head.stop("slurmctld", signal.SIGKILL)
        power_off(rack)
        boot_all(round_)
        if round_ == 2:
            head.run("slurmctld").ok()
        expected += ["%d:1" % job for job in jobs]
        wait_runs(runs, expected)
    wait_states(head, [name + ":idle" for name in names])
    equal(head.run("sacct -n -X -a -o State").ok().out.split(), ["COMPLETED"] * 2 * count, "the jobs")
    equal(sorted(head.run("srun -N %d printenv SLURMD_NODENAME" % count, user=USER).ok().out.split()), sorted(names), "a step on all nodes")


@test(seconds=180, prolog=False)
def test_stateless_dynamic_node(t):
    lines = HEAD + STATELESS + ("MaxNodeCount=2", "TopologyPlugin=topology/block", "BlockName=b1", "BlockName=b2")
    site, runs = Site(t), shared_directory(t) / "runs"
    head, old, new = site.host("head"), site.host("pod", "old"), site.host("pod", "new")
    for host in (head, old, new):
        host.configure(*lines)
    head.run("slurmctld").ok()
    old.run("slurmd --conf Topology=b1").refused("TOPOLOGY:UNIT")
    boot(old, "-Z --conf 'NodeAddr=127.0.0.2 Topology=default:b1'")
    wait_states(head, ["pod:idle"])
    check("BlockName=b1 BlockIndex=0 Nodes=pod " in head.run("scontrol show topology").ok().out, "the node is not in its block")
    submit_endless(head, runs, "pod")
    wait_runs(runs, ["1:0"])

    key = head.run("muster node list").ok().out
    boot(new, "-Z --conf 'NodeAddr=127.0.0.3 Topology=default:b2'")
    new.wait_output(AGENT_LOG, "takes over when that one stays silent")
    head.run("srun --jobid 1 --overlap sleep 5", user=USER).ok()  # longer than three heartbeats
    equal((head.run("muster node list").ok().out, runs.read_text()), (key, "1:0\n"), "the key and the runs beside a working node")

    # The first host is only cut off. When it returns, it ends the job that has been requeued.
    agent, = old.pids("slurmd")
    os.kill(agent, signal.SIGSTOP)
    new.wait_output(AGENT_LOG, "registered pod", 60)
    os.kill(agent, signal.SIGCONT)
    wait_until("the end of the first run", 30, lambda: not old.pids("muster-shepherd"))
    wait_runs(runs, ["1:0", "1:1"])
    shown = head.run("scontrol show node pod; scontrol show topology").ok().out
    for part in ("NodeAddr=127.0.0.3", "Topology=default:b2", "BlockName=b1 BlockIndex=0 Nodes= ", "BlockName=b2 BlockIndex=1 Nodes=pod "):
        check(part in shown, "%s is missing from %s", part, shown)
    head.run("srun true", user=USER).ok()


@test(sizes="ci full", seconds=180, prolog=False)
def test_stateless_node_takes_new_definition(t):
    """A node of slurmd -Z grows and shrinks, and changes partitions. One that an administrator has defined stays as it is."""
    lines = HEAD + STATELESS + ("MaxNodeCount=2", "GresTypes=bandwidth", "SlurmdParameters=config_overrides", "NodeSet=fast Feature=fast",
                                "NodeSet=slow Feature=slow", "PartitionName=quick Nodes=fast", "PartitionName=cheap Nodes=slow")
    site, runs = Site(t), shared_directory(t) / "runs"
    head, pod = site.host("head"), site.host("pod")
    for host in (head, pod):
        host.configure(*lines)
    head.run("slurmctld").ok()

    def return_with(options, *expected):
        power_off(pod)
        boot(pod, "-Z " + options)
        shown = "sinfo -h -N -t idle,alloc,mix -n %s -o %%R,%%c,%%m,%%f,%%G" % ("made" if "-N made" in options else "pod")
        wait_until("the node as %s" % (expected,), 60, lambda: sorted(head.run(shown + " -r").ok().out.split()) == list(expected))

    return_with("--conf 'CPUs=1 RealMemory=1000 Feature=slow'", "cheap,1,1000,slow,(null)", "debug,1,1000,slow,(null)")
    submit_endless(head, runs, "pod")
    wait_runs(runs, ["1:0"])
    return_with("--conf 'CPUs=2 RealMemory=2000 Feature=fast Gres=bandwidth:4'",
                "debug,2,2000,fast,bandwidth:4", "quick,2,2000,fast,bandwidth:4")
    wait_runs(runs, ["1:0", "1:1"])
    head.run("scancel 1 && srun -p quick -c2 --mem=2000 --gres=bandwidth:4 true").ok()

    return_with("--conf 'CPUs=1 RealMemory=500'", "debug,1,500,(null),(null)")
    head.run("srun --mem=600 true").refused("emory")
    head.run("scontrol reconfigure").ok()
    head.stop("slurmctld")
    head.run("slurmctld").ok()
    equal(head.run("sinfo -h -N -o %R,%c,%m").ok().out, "debug,1,500\n", "the node after a reconfiguration and a restart")

    head.run("scontrol create NodeName=made CPUs=1 RealMemory=300 State=FUTURE").ok()
    return_with("-N made --conf 'CPUs=1 RealMemory=700'", "debug,1,300,(null),(null)")


@test(prolog=False)
def test_pause_of_the_controller_displaces_no_node(t):
    """A request for the node's name is the first thing that the controller sees after a pause of five heartbeats."""
    site, head, node = start_pair(t, *STATELESS)
    node.run("slurmd").ok()
    wait_states(head, ["n1:idle"])
    keys, controller = head.run("muster node list").ok().out, head.pids("slurmctld")[0]
    request_id = wire.field(1, int(time.time() * 1e6)) + wire.field(2, os.urandom(16))
    enroll = wire.field(1, request_id) + wire.field(130, wire.field(1, b"n1") + wire.field(2, os.urandom(32)))
    with wire.Peer(head.path("/run/muster/musterd.head.sock"), 60) as peer:
        peer.greet()
        os.kill(controller, signal.SIGSTOP)
        threading.Timer(5, os.kill, (controller, signal.SIGCONT)).start()
        reply = wire.fields(wire.one(wire.fields(peer.ask(wire.envelope(enroll))), 2, b""))
    check(b"another key" in wire.one(reply, 2, b""), "the reply is %r", reply)
    equal(head.run("muster node list").ok().out, keys, "the keys")


# Leaves processes behind in every way: a new session, a double fork, a changed mark, and a chain that forks and exits without end.
ESCAPES = """#!/bin/bash
cp /bin/sleep left; cp /usr/bin/python3 chain
setsid ./left 1000 &
(setsid env -i ./left 1000 &)
(ulimit -x 5; setsid ./left 1000 &)
srun --overlap sh -c 'setsid ./left 1000 >/dev/null 2>&1 &'
setsid ./chain -c 'import os, time
while os.path.exists("chain") and not os.fork(): time.sleep(0.002)' &
trap 'echo signalled' USR1
timeout 1 sh -c 'while :; do :; done'
echo running
until [ -e go ]; do sleep 0.1; done
"""


@test(sizes="ci full", seconds=180)
def test_node_without_cgroups(t):
    site, head, node = start_pair(t, "KillWait=2")
    work = shared_directory(t)
    node.run(READ_ONLY_CGROUPS).ok()
    boot(node, wrapper=UNPRIVILEGED)
    head.wait_output("sinfo -h -o %t:%E", "inval:No cgroups")
    node.stop("slurmd")
    node.write("/etc/slurm/cgroup.conf", "CgroupPlugin=disabled\n")
    boot(node, wrapper=UNPRIVILEGED)
    wait_states(head, ["n1:idle"])
    check(re.search(r"^ok +cgroups .*not confined", node.run("muster doctor").out, re.M), "muster doctor does not accept the setting")

    def states_of_left():
        return [pathlib.Path("/proc/%d/stat" % pid).read_text().rpartition(") ")[2][0] for pid in node.pids("left")]

    def start(job):
        head.run("sbatch -D %s -o out%d %s/job" % (work, job, work), user=USER).ok()
        head.wait_output("cat %s/out%d" % (work, job), "running", 60)
        wait_until("the script's background processes", 30, lambda: len(node.pids("left")) >= 3)
        equal(len(node.pids("left")), 3, "the processes that the script has left, after its step has ended")

    def wait_end(job, state):
        head.wait_output("sacct -n -X -j %d -o State" % job, state)
        wait_states(head, ["n1:idle"])
        equal(node.pids("left|chain"), [], "the processes after job %d" % job)

    (work / "job").write_text(ESCAPES)
    start(1)
    head.run("scontrol suspend 1").ok()
    wait_until("the suspension", 30, lambda: states_of_left() == ["T"] * 3)
    head.run("scontrol resume 1 && scancel --batch --signal USR1 1").ok()
    head.wait_output("cat %s/out1" % work, "signalled")
    check("T" not in states_of_left(), "a process has not resumed")
    (work / "go").touch()
    wait_end(1, "COMPLETED")
    cpu, rss = head.run("sacct -nP -j 1.batch -o TotalCPU,MaxRSS").ok().out.strip().split("|")
    check(cpu != "00:00:00" and rss not in ("", "0"), "the accounting has TotalCPU=%s MaxRSS=%s", cpu, rss)
    (work / "go").unlink()
    start(2)
    head.run("scancel 2").ok()
    wait_end(2, "CANCELLED")
    (work / "job").write_text(ESCAPES.replace("ulimit -x 5", "true").replace("not os.fork()", "not time.sleep(1)"))
    start(3)
    first_run = set(node.pids("left|chain"))  # The job is retried at once, and its second run has processes of the same names.
    for pid in node.pids("muster-shepherd"):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    wait_until("the end of the processes without their step daemon", 30, lambda: first_run.isdisjoint(node.pids("left|chain")))
    head.run("scancel 3").ok()


@test(prolog=False)
def test_disabled_cgroups_are_not_used(t):
    site, head, node = start_pair(t)
    node.write("/etc/slurm/cgroup.conf", "CgroupPlugin=disabled\n")
    node.configure(*HEAD, N1)
    node.run("slurmd").ok()
    check("/job_" not in head.run("srun cat /proc/self/cgroup").ok().out, "the job has a cgroup")
    wait_states(head, ["n1:idle"])


@test(sizes="ci full", prolog=False)
def test_doctor_checks_all_nodes(t):
    lines = HEAD + ("NodeName=n[1-4] NodeAddr=127.0.0.1 Port=[7001-7004] CPUs=1", "Epilog=/etc/slurm/epilog")
    site = Site(t)
    head, *nodes = [site.host(name) for name in ("head", "n1", "n2", "n3")]
    for host in (head, *nodes):
        host.configure(*lines)
    head.run("slurmctld").ok()
    for host in nodes:
        host.run("slurmd").ok()
    nodes[0].write("/etc/slurm/epilog", "#!/bin/sh\n", 0o755)
    head.run("scontrol update NodeName=n3 State=DRAIN Reason=test").ok()
    check("epilog" not in head.run("muster doctor").out, "the fault shows without --nodes")
    out = head.run("muster doctor --nodes").refused().out
    check(re.search(r"^FAULT +programs +on n\[2-3\]: Epilog: .*\n +fix: ", out, re.M), "the missing program is not reported: %s", out)
    check("n4: no agent" in out and "hosts of 3 nodes were checked" in out, "the nodes are not counted: %s", out)
    nodes[1].write("/etc/slurm/epilog", "#!/bin/sh\n", 0o755)
    out = head.run("muster doctor --nodes=n[1-2] --json").out
    check("Epilog" not in out and "hosts of 2 nodes" in out, "the second check: %s", out)
    check("does not have" in head.run("muster doctor --nodes=n9").refused().out, "an unknown node is accepted")
    check("as root" in head.run("muster doctor --nodes", user=USER).refused().out, "any user can start the checks")


@test(prolog=False)
def test_backup_rotation(t):
    head = Site(t).host("head")
    head.configure(*HEAD, N1, "SlurmUser=slurm")
    head.run("slurmctld").ok()
    head.run("muster backup /var/lib/backup/monday").refused("install -d -o slurm /var/lib/backup")
    head.run("muster backup /var/lib/monday").refused("let SlurmUser slurm write to /var/lib")
    rotate = os.path.join(TOP, "deploy/rotate-backups") + " /var/lib/backup "
    for keep in ("0", "''", "7d"):
        head.run(rotate + keep).refused("MUSTER_BACKUP_KEEP")
    head.run(rotate + "2").ok()
    first, = head.run("ls /var/lib/backup").ok().out.split()
    head.run("cd /var/lib/backup && mv %s muster-20200103T000000Z && cp -a muster-20200103T000000Z muster-20200102T000000Z && "
             "mkdir muster-20200104T000000Z muster-by-hand" % first).ok()
    head.run(rotate + "2").ok()
    kept = head.run("ls /var/lib/backup").ok().out.split()
    equal([kept[0], kept[2:]], ["muster-20200103T000000Z", ["muster-by-hand"]], "what is kept beside the new backup")
    head.run("chown root /var/lib/backup && " + rotate + "1").refused("Permission denied")
    equal(head.run("ls /var/lib/backup").ok().out.split(), kept, "the backups after a failure")
    head.run("test -e /var/lib/backup/%s/files.tar.gz" % kept[1]).ok()
    head.run("MUSTER_BACKUP_KEYS=1 " + rotate + "1").refused("MUSTER_BACKUP_KEYS")
    head.run("MUSTER_BACKUP_KEYS=no %s 1 && test ! -e /var/lib/plain/*/files.tar.gz" % rotate.replace("lib/backup", "lib/plain")).ok()
    for words in ("--keys", "/var/lib/restored --name head"):
        head.run("muster restore /var/lib/backup " + words).refused("name the directory of one backup")
    head.run("muster restore /var/lib/backup/%s /var/lib/restored --name head" % kept[1]).ok()

    # While the keys cannot be saved, the backups do not pile up, and the last one with keys stays.
    head.run("cd /var/lib/backup && chown slurm . && mv %s muster-20200105T000000Z && "
             "cp -a muster-20200105T000000Z muster-20200106T000000Z && "
             "rm muster-20200106T000000Z/files.tar.gz && truncate -s 65M /etc/slurm/large" % kept[1]).ok()
    head.run(rotate + "1").refused("lacks the keys")
    with_keys, newest, by_hand = head.run("ls /var/lib/backup").ok().out.split()
    equal([with_keys, by_hand], ["muster-20200105T000000Z", "muster-by-hand"], "what is kept beside a backup without keys")
    head.run("cd /var/lib/backup/%s && test -e BACKUP && test ! -e files.tar.gz" % newest).ok()


@test(sizes="ci full", prolog=False)
def test_change_to_the_standard_ports(t):
    """The last step of a migration. The peer port stays, and a job runs throughout."""
    site = Site(t)
    head, node, other = site.host("head"), site.host("n1"), site.host("n2")

    def start(*ports):
        for host in (head, node, other):
            host.configure(*ports, *HEAD[1:], "NodeName=n[1-2] NodeAddr=127.0.0.[1-2] CPUs=1")
        head.run("slurmctld && scontrol reconfigure").ok()
        node.run("slurmd").ok()
        other.run("slurmd").ok()

    start("SlurmctldHost=head(127.0.0.1)", "SlurmctldPort=7817", "SlurmdPort=7818")
    head.run("sbatch -w n1 -o /run/out --wrap 'echo running; until [ -e /run/go ]; do sleep 0.1; done; srun echo step'").ok()
    node.wait_output("cat /run/out", "running")
    head.stop("slurmctld")
    node.stop("slurmd")
    other.stop("slurmd")
    start("SlurmctldHost=head(127.0.0.1:6817:7819)")
    node.run("touch /run/go").ok()
    head.wait_output("sacct -n -X -j 1 -o State", "COMPLETED")
    equal(node.read("/run/out"), "running\nstep\n", "the job's output")
    head.run("srun -N2 true", user=USER).ok()
    check("FAULT" not in head.run("muster doctor").out, "muster doctor finds a fault")


@test(prolog=False)
def test_dynamic_node_starts_before_names_resolve(t):
    """Its name is not that of its host, which muster doctor --nodes must allow for."""
    site = Site(t)
    head, node = site.host("head"), site.host("pod")
    for host in (head, node):
        host.configure("SlurmctldHost=head", *HEAD[1:], "MaxNodeCount=2", "Epilog=/etc/slurm/absent")
    head.run("slurmctld").ok()
    node.run("slurmd -Z -N d1 --conf Port=7001").ok()
    equal(head.run(STATES).ok().out, "", "the nodes before the controller's name resolves")
    node.run("echo 127.0.0.1 head >>/etc/hosts").ok()
    wait_states(head, ["d1:idle"])
    head.wait_output("scontrol show node d1", "NodeAddr=127.0.0.1 ")
    out = head.run("muster doctor --nodes").refused().out
    check("on d1: Epilog: " in out, "the host was not checked as a node: %s", out)


@test(sizes="ci full", prolog=False)
def test_web_server_starts_before_the_controllers(t):
    """One host lacks the cluster's key, and the other the configuration too."""
    site = Site(t)
    head, login, bare = site.host("head"), site.host("login"), site.host("bare")
    for host in (head, login):
        host.configure(*HEAD, N1, "AuthAltTypes=auth/jwt", "SlurmctldParameters=enable_configless")
    head.run("slurmctld").ok()
    token = head.run("scontrol token", user=USER).ok().out.strip().partition("=")[2]
    head.stop("slurmctld")
    program = local.find_program(local.find_build(), "muster-web")
    for host, port in ((login, 6820), (bare, 6821)):
        t.after.append(lambda host=host: host.stop("muster-web"))
        host.run("SLURM_CONF_SERVER=127.0.0.1 setsid %s -u %s 127.0.0.1:%d >/var/log/web 2>&1 &" % (program, USER, port)).ok()

    def get_nodes(port):
        return rest.Client("http://127.0.0.1:%d" % port, token).get("/slurm/v0.0.41/nodes")

    login.wait_output("cat /var/log/web", "Serving HTTP")
    get_nodes(6820).refused(503, "No controller has answered")
    bare.wait_output("cat /var/log/web", "Waiting for the configuration", 60)
    head.run("slurmctld").ok()
    bare.wait_output("cat /var/log/web", "Serving HTTP", 60)
    for port in (6820, 6821):
        wait_until("an answer on port %d" % port, 60, lambda: get_nodes(port).status == 200)

"""The first start of controllers and nodes, with the commands and files that Slurm administrators use."""
import os
import signal
import socket
import struct

import wire
from harness import USER, check, equal, test, wait_until
from plain_hosts import Site
from test_munge import Munge
from tls_peer import NODE, TlsPeer

KEYS = "/etc/muster/keys"
PARTITION = "PartitionName=debug Nodes=ALL Default=YES"
LOGS = ("SlurmctldLogFile=/var/log/slurm/slurmctld.log", "SlurmdLogFile=/var/log/slurm/slurmd.log")
HEAD = ("SlurmctldHost=head(127.0.0.1)", PARTITION) + LOGS
N1, N2 = "NodeName=n1 NodeAddr=127.0.0.1 Port=7001 CPUs=1 RealMemory=100", "NodeName=n2 NodeAddr=127.0.0.1 Port=7002"
STATES = "sinfo -h -N -o %N:%t"


def start_pair(t, *lines):
    """A running controller, and the host of node n1 with the same slurm.conf."""
    site = Site(t)
    head, node = site.host("head"), site.host("n1")
    for host in (head, node):
        host.configure(*HEAD, N1, *lines)
    head.run("slurmctld").ok()
    return site, head, node


@test(sizes="ci full", prolog=False)
def test_host_name_in_file_names(t):
    """%N is the short host name, as in Slurm. The commands show the file that was written."""
    site = Site(t)
    head, node = site.host("head"), site.host("rack7.example")
    for host in (head, node):
        host.configure(*HEAD, N1)
    head.run("slurmctld").ok()
    node.run("slurmd -N n1").ok()
    head.run("sbatch -W -D %s -o b_%%N --wrap 'echo script; srun -o s_%%N echo step'" % t.dir).ok()
    equal(head.run("cd %s && cat b_rack7 s_rack7" % t.dir).ok().out, "script\nstep\n", "the files")
    for command in ("scontrol show job 1", "squeue -h -t all -O StdOut:0", "sacct -nPX -o StdOut"):
        head.wait_output(command, t.dir + "/b_rack7")
    equal(head.run("muster logs 1").ok().out, "script\n", "muster logs")


@test()
def test_first_start_on_one_host(t):
    site = Site(t)
    for name, lines in (
        ("a", ("SlurmctldHost=localhost", "NodeName=localhost")),
        ("b.example.org", ("SlurmctldHost=b.example.org", "SlurmUser=root", "NodeName=b.example.org")),
        ("c", ("SlurmctldHost=c", "SlurmUser=slurm", "NodeName=c CPUs=1", "ProctrackType=proctrack/linuxproc", "TaskPlugin=task/none",
               "SlurmctldPidFile=/run/slurm/slurmctld.pid", "SlurmdPidFile=/run/slurm/slurmd.pid", "SlurmdSpoolDir=/var/lib/slurm/slurmd",
               "StateSaveLocation=/var/lib/slurm/slurmctld/") + LOGS),
    ):
        host = site.host(name)
        host.configure(*lines, PARTITION)
        if name == "a":
            host.write("/etc/slurm/slurm.conf", "\ufeff" + "\r\n".join(lines + ("clustername=" + site.name, PARTITION)))
        done = host.run("umask 077; slurmctld -c && slurmd -c && sinfo -h -o %t").ok()
        equal(done.out, "idle\n", "the first start with " + lines[0])
        check("Created the cluster key" in done.err and "error" not in done.err, "messages of the first start: %s", done.err)
        equal(host.run("srun id -un", user=USER).ok().out, USER + "\n", "a user's first job")
        equal(host.run("cd %s; stat -c %%a . cluster.secret cluster.pub node.*.secret; ls cluster.* node.* | wc -l" % KEYS).out.split(),
              ["755", "600", "644", "600", "5"], "the modes and the number of the keys")
        host.run("slurmctld").refused("already running")
        host.run("slurmd").refused("already running")
        if name != "c":
            host.stop("slurmd|slurmctld")

    equal([int(host.read("/run/slurm/slurmctld.pid"))], host.pids("slurmctld"), "the PID file")
    host.run("mv /var/log/slurm/slurmd.log /var/log/slurm/old").ok()
    for pid in host.pids("slurmd|slurmctld"):
        os.kill(pid, signal.SIGUSR2)
    wait_until("a new log file", 10, lambda: host.exists("/var/log/slurm/slurmd.log"))
    host.run("scontrol ping").ok()
    host.stop("slurmd|slurmctld")
    host.run("slurmctld -c").refused("start without the option")
    host.run("mv %s/cluster.secret /etc/saved; slurmctld" % KEYS).refused("Restore that file")
    check(not host.exists(KEYS + "/cluster.secret"), "a new key was made for existing state")
    host.run("mv /etc/saved %s/cluster.secret; rm %s/cluster.pub" % (KEYS, KEYS)).ok()
    host.run("slurmctld -i").refused("-i is not supported")
    host.run("slurmctld -R -r -d -s -n 3 -L /var/log/slurm/c.log && slurmd -s -n 4 -L /var/log/slurm/n.log && srun true").ok()
    equal([os.getpriority(os.PRIO_PROCESS, host.pids(name)[0]) for name in ("slurmctld", "slurmd")], [3, 4], "nice values")
    equal(os.readlink("/proc/%d/cwd" % host.pids("slurmd")[0]), "/var/log/slurm", "the directory with -s")
    check("is starting" in host.read("/var/log/slurm/c.log") and "registered" in host.read("/var/log/slurm/n.log"), "the logs of -L")


@test(sizes="ci full")
def test_first_start_with_several_controllers(t):
    site = Site(t)
    hosts = [site.host(name) for name in ("h1", "h2", "h3")]
    for host in hosts:
        host.configure(*("SlurmctldHost=h%d(127.0.0.1:%d)" % (k, 6800 + 10 * k) for k in (1, 2, 3)), N1, PARTITION, *LOGS)
    first, second, third = hosts
    second.run("slurmctld").refused("muster controller join")
    with socket.create_server(("127.0.0.1", 6810)):
        first.run("slurmctld -c").refused("Address already in use")
    equal(first.run("slurmctld -c && sbatch --parsable -H --wrap true").ok().out, "1\n", "the first job of a cluster of one")
    first.stop("slurmctld")
    equal(first.run("slurmctld && squeue -h -o %i").ok().out, "1\n", "the queue after a restart")
    first.stop("slurmctld")

    for directory in ("/var/lib/muster", "/etc/muster"):
        first.remove(directory)
    second.run("muster key make " + KEYS).ok()
    check("belongs to no cluster yet" in second.run("slurmctld").ok().err, "a controller with a shared key did not wait")
    first.run("slurmctld").refused("h2 is already running")
    check(not first.exists(KEYS + "/cluster.secret"), "a second key was made")
    for host in (first, third):
        host.run("mkdir -p " + KEYS).ok()
        host.write(KEYS + "/cluster.secret", second.read(KEYS + "/cluster.secret"), 0o600)
        host.run("slurmctld").ok()
    third.wait_output("muster controller list | grep -c yes", "3")


@test()
def test_enrollment_of_a_new_node(t):
    site = Site(t)
    head, n1, n2 = site.host("head"), site.host("n1"), site.host("n2")
    for host in (head, n1, n2):
        host.configure(*HEAD, N1, "SlurmUser=slurm", "MusterHeartbeat=1")
    check("keeps running" in n1.run("slurmd").ok().err, "an agent that has no controller does not say so")
    n2.run("slurmd").refused("has no NodeName=n2, but it has NodeName=n1;", "keeps running")
    head.run("slurmctld").ok()
    head.configure(*HEAD, N1, N2, "SlurmUser=slurm", "MusterHeartbeat=1")
    head.run("scontrol reconfigure").ok()
    head.wait_output(STATES, "n1:idle\nn2:idle\n")
    equal(sorted(n1.run("srun -N2 hostname", user=USER).ok().out.split()), ["n1", "n2"], "a job on both nodes")
    equal(n2.read(KEYS + "/cluster.pub"), head.read(KEYS + "/cluster.pub"), "the stored cluster key")
    check(not n2.exists(KEYS + "/cluster.secret"), "a node has the cluster's secret")

    enrolled = head.run("muster node list").ok().out
    n2.run("muster node enroll n1 %s/node.n2.pub" % KEYS).refused("only on a controller's host")
    n2.run("muster node remove n1").refused("only on a controller's host")
    clone = site.host("n1", "clone")
    clone.configure(*HEAD, "NodeName=n1 NodeAddr=127.0.0.1 Port=7003", "SlurmUser=slurm")
    clone.run("slurmd").refused("Wrong node key", "muster node remove n1")
    equal((head.run("sinfo -h -R").ok().out, head.run("muster node list").out), ("", enrolled), "reasons and keys beside a clone")
    n1.stop("slurmd")
    head.wait_output("sinfo -R", "muster node remove n1")
    log = head.read("/var/log/slurm/slurmctld.log")
    equal(log.count("Wrong node key"), 1, "lines about the clone in the controller's log")
    head.run("muster node remove n1").ok()
    head.wait_output(STATES, "n1:idle\n")
    check(clone.read(KEYS + "/node.n1.pub").strip() in head.run("muster node list").out, "the new key is not enrolled")
    equal(head.run("sinfo -h -R").ok().out, "", "reasons at the end")
    n2.run("muster node enroll n2 %s/node.n2.pub && muster node enroll n3 %s/node.n2.pub" % (KEYS, KEYS)).ok()


@test(sizes="ci full", build="plain")
def test_enrollment_manual_and_refusals(t):
    site, head, node = start_pair(t, "MusterNodeEnrollment=manual")
    node.run("slurmd").refused("Not enrolled", "muster node enroll n1")
    check("muster node enroll n1 node.n1.pub" in head.wait_output("sinfo -R", "Not enrolled"), "the remedy is cut off")
    check("Reason=Not enrolled" in head.run("scontrol show node n1").ok().out, "scontrol does not show the refusal")
    node.run("muster node enroll n1 %s/node.n1.pub" % KEYS).refused("MusterNodeEnrollment=manual")
    node.configure(*HEAD, N1)
    node.run("scontrol reconfigure").refused("only on a controller's host")
    head.run("muster node enroll n1 " + node.read(KEYS + "/node.n1.pub")).ok()
    head.wait_output(STATES, "n1:idle\n")

    # Until the agent has handled that reply, the next one cannot show that it replaces it, and its faults give no reason.
    node.wait_output("cat /var/log/slurm/slurmd.log", "registered n1:")
    node.stop("slurmd")
    node.run("muster key make /etc/other && mv %s/cluster.pub /etc && cp /etc/other/cluster.pub %s" % (KEYS, KEYS)).ok()
    node.run("slurmd").refused("remove that file")
    head.wait_output("sinfo -R", "Wrong cluster key")
    node.stop("slurmd")
    node.run("mv /etc/cluster.pub %s && mv %s/node.n1.secret /etc && slurmd" % (KEYS, KEYS)).refused("Restore the secret")
    node.run("mv /etc/node.n1.secret " + KEYS).ok()

    skew = os.path.join(t.dir, "skew")
    with open(skew, "wb", buffering=0) as f:
        f.write(struct.pack("q", -7200 * 10 ** 6))
        library = os.path.join(os.environ["MUSTER_BUILD"], "tests/cluster/libskew.so")
        node.run("MUSTER_SKEW=%s LD_PRELOAD=%s slurmd" % (skew, library)).refused("behind the controllers'")
        head.wait_output("sinfo -R", "Wrong clock")
        os.pwrite(f.fileno(), struct.pack("q", 0), 0)
    head.wait_output(STATES, "n1:idle\n")
    equal(head.run("sinfo -h -R").ok().out, "", "reasons at the end")


@test()
def test_config_overrides(t):
    cpus = os.cpu_count() + 2
    site = Site(t)
    host = site.host("head")
    large = "NodeName=head CPUs=%d RealMemory=100000000" % cpus
    host.configure(*HEAD, large)
    done = host.run("slurmctld && slurmd && sinfo -h -o %t").ok()
    check(done.out == "inval\n" and "config_overrides" in done.err, "a node that is too small: %r %r", done.out, done.err)
    host.run("scontrol update nodename=head state=resume").refused("slurmd -C", "config_overrides")
    host.configure(*HEAD, "NodeName=head CPUs=1")
    host.run("scontrol reconfigure").ok()
    host.wait_output(STATES, "head:idle")
    host.configure(*HEAD, large)
    host.run("scontrol reconfigure").ok()
    host.wait_output(STATES, "head:inval")
    host.configure(*HEAD, large, "SlurmdParameters=config_overrides", "TaskPlugin=task/affinity,task/cgroup")
    equal(host.run("scontrol reconfigure").ok().err, "", "remarks on the configuration")
    host.wait_output(STATES, "head:idle")
    for _ in ("after scontrol reconfigure", "after a restart"):
        equal(host.run("srun -c%d printenv SLURM_CPUS_PER_TASK" % cpus).ok().out, "%d\n" % cpus, "one large task")
        host.run("sbatch -W -n%d -o /run/out --wrap 'srun --cpu-bind=cores echo x'" % cpus).ok()
        equal(host.read("/run/out"), "x\n" * cpus, "a step with a task on each CPU")
        host.stop("slurmd")
        equal(host.run("slurmd && sinfo -h -o %t").ok().err, "", "errors of the restart")


@test()
def test_refusal_needs_authentication(t):
    """An agent that sends a request of an unknown version is marked only if it has the node's key."""
    site, head, node = start_pair(t, "SlurmctldDebug=verbose")
    head.run("muster key make /etc/k n1 && muster key make /etc/k other && muster node enroll n1 /etc/k/node.n1.pub").ok()
    unknown = wire.field(2, b"muster-agent 9.1.0") + wire.field(999, b"")
    with TlsPeer(("127.0.0.1", 6817), head.path("/etc/k/node.other.secret")) as peer:
        peer.greet()
        for _ in range(20):
            peer.request(unknown, wire.field(NODE, "n1"))
    equal(head.run("sinfo -h -R").ok().out, "", "reasons after requests with another key")
    equal(head.read("/var/log/slurm/slurmctld.log").count("was refused"), 1, "lines about them in the controller's log")
    with TlsPeer(("127.0.0.1", 6817), head.path("/etc/k/node.n1.secret")) as peer:
        peer.greet().request(unknown, wire.field(NODE, "n1"))
    head.wait_output("sinfo -R", "Wrong version")
    version = head.run("slurmctld -V").ok().out.split()[-1].rstrip(")")
    check("the node has muster 9.1.0 and the controllers have " + version in head.run("sinfo -h -R -o %E").ok().out, "a version is missing")


@test()
def test_wrong_munge_key(t):
    """The reason appears whether or not the host has cluster.pub, but never on a node that works."""
    site, head, node = start_pair(t, N2, "NodeName=n3 NodeAddr=127.0.0.1 Port=7003")
    node.run("slurmd").ok()
    other = Munge(t, os.path.join(t.dir, "other"))
    for name, claimed in (("copy", "n1"), ("n2", "n2"), ("n3", "n3")):
        host = site.host(name)
        host.configure(*HEAD, N1, N2, "NodeName=n3 NodeAddr=127.0.0.1 Port=7003", "AuthInfo=socket=" + other.socket)
        if name == "n3":
            host.run("mkdir -p " + KEYS).ok()
            host.write(KEYS + "/cluster.pub", head.read(KEYS + "/cluster.pub"))
        host.run("slurmd -N " + claimed).refused("MUNGE")
    for name in ("n2", "n3"):
        head.wait_output("sinfo -R -n " + name, "Wrong MUNGE key")
    equal(head.run("sinfo -h -n n1 -o %t:%E").ok().out, "idle:none\n", "the working node whose name was claimed")

    host.stop("slurmd")
    host.configure(*HEAD, N1, N2, "NodeName=n3 NodeAddr=127.0.0.1 Port=7003")
    host.run("slurmd").ok()
    head.wait_output("sinfo -h -n n3 -o %t:%E", "idle:none")

    # Now that it is enrolled, the node reports the fault itself.
    host.stop("slurmd")
    host.configure(*HEAD, N1, N2, "NodeName=n3 NodeAddr=127.0.0.1 Port=7003", "AuthInfo=socket=" + other.socket)
    host.run("slurmd").ok()
    head.wait_output("sinfo -h -n n3 -o %t:%E", "inval:Wrong MUNGE key")
    check("Wrong MUNGE key" in head.run("sinfo -R -n n3").ok().out, "sinfo -R does not name the key")


@test(sizes="ci full", build="plain", prolog=False)
def test_new_node_with_wrong_clock(t):
    """The reason appears on a host with slurm.conf, one with cluster.pub too, and a configless one, but not on a node that works."""
    lines = (N2, "NodeName=n3 NodeAddr=127.0.0.1 Port=7003", "NodeName=n4 NodeAddr=127.0.0.1 Port=7004",
             "SlurmctldParameters=enable_configless")
    site, head, node = start_pair(t, *lines)
    node.run("slurmd").ok()
    with open(os.path.join(t.dir, "skew"), "wb", buffering=0) as skew:
        skew.write(struct.pack("q", -7200 * 10 ** 6))
        env = {"MUSTER_SKEW": skew.name, "LD_PRELOAD": os.path.join(os.environ["MUSTER_BUILD"], "tests/cluster/libskew.so")}
        late = Munge(t, os.path.join(t.dir, "late"), site.munge.secret, env)
        for name, options in (("copy", "-N n1"), ("n2", ""), ("n3", ""), ("n4", "--conf-server 127.0.0.1")):
            host = site.host(name)
            host.run("ln -sf %s /run/munge/munge.socket.2 && mkdir -p %s" % (late.socket, KEYS)).ok()
            if name != "n4":
                host.configure(*HEAD, N1, *lines)
            if name == "n3":
                host.write(KEYS + "/cluster.pub", head.read(KEYS + "/cluster.pub"))
            host.run("MUSTER_SKEW={MUSTER_SKEW} LD_PRELOAD={LD_PRELOAD} slurmd ".format(**env) + options).refused("MUNGE")
            if name == "copy":
                host.stop("slurmd")
            else:
                head.wait_output("sinfo -R -n " + name, "Wrong clock")
        equal(head.run("sinfo -h -n n1 -o %t:%E").ok().out, "idle:none\n", "the working node whose name was claimed")
        os.pwrite(skew.fileno(), struct.pack("q", 0), 0)
    head.wait_output("sinfo -h -o %N:%t:%E", "n[1-4]:idle:none", 90)


@test()
def test_host_name_differs(t):
    site = Site(t)
    for name, nearest in (("gpu12", "gpu012"), ("db", "db.example.org"), ("washer", "gpu[001-016],db.example.org")):
        host = site.host(name)
        host.configure(*HEAD, "NodeName=gpu[001-016]", "NodeName=db.example.org")
        host.run("slurmd").refused("has no NodeName=%s, but it has NodeName=%s;" % (name, nearest))

    def expect_host_line(verdict, text):
        line = next(line for line in host.run("muster doctor").out.splitlines() if line.split()[1:2] == ["host"])
        check(line.lower().startswith(verdict) and text + "; the nearest is NodeName=gpu[001-016]" in line, "doctor printed %s", line)

    expect_host_line("warn", "names washer, but an agent is trying to start here")
    host.stop("slurmd")
    expect_host_line("ok", "washer is a login host: no SlurmctldHost or NodeName line names it")
    host.run("mkdir -p /run/muster && touch /run/muster/agent.gpu003.sock").ok()
    expect_host_line("warn", "names washer, but an agent of node gpu003 has left its socket here")


@test()
def test_doctor_sees_a_waiting_agent(t):
    """An agent that cannot fetch the cluster's key has no socket yet, but it runs."""
    site, head, node = start_pair(t)
    node.configure(*HEAD, N1, "AuthInfo=socket=/run/no-munge")
    node.run("slurmd").refused("cluster.pub")
    out = node.run("muster doctor").refused("muster-agent is still starting for n1").out
    check("is not running for n1" not in out, "doctor printed %s", out)
    node.stop("slurmd")
    node.run("muster doctor").refused("muster-agent is not running for n1")

"""The agent's TCP port: its addresses, a bind that fails, and steps too large for one socket buffer."""
import os
import pwd
import socket

from harness import USER, check, equal, local, test, wait_until
from test_kills import need_netns
from test_munge import Munge, far


def netns_cluster(t, settings=None, **options):
    need_netns()
    munge = Munge(t, os.path.join(t.dir, "munge"))
    return t.cluster(netns=True, controllers=1, gpus=0, settings={"AuthInfo": "socket=" + munge.socket, **(settings or {})}, **options)


def inside(c, name):
    return "nsenter", "--net=/run/netns/" + local.netns_name(c.c, name)


def run_remote(c, *words, **more):
    """Runs a command as the test user in the controller's namespace, with TCP only."""
    return c.run(*inside(c, "c1"), "setpriv", "--reuid", USER, "--regid", pwd.getpwnam(USER).pw_gid, "--init-groups", *words,
                 env=far(c, "far"), **more)


def listening(c, node):
    return [line.split()[3] for line in c.run(*inside(c, node), "ss", "-Hltn").ok().out.splitlines()]


def edit_conf(c, old, new):
    path = os.path.join(c.dir, "muster.conf")
    with open(path) as conf:
        text = conf.read()
    check(old in text, "%s is not in the configuration", old)
    local.write(path, text.replace(old, new))


def state(c, node="n1"):
    return c.run("sinfo", "-h", "-n", node, "-o", "%T|%E").ok().out.strip()


@test()
def test_agent_port_in_use(t):
    """A node whose port is taken says so and gets no jobs until the bind succeeds."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"MusterHeartbeat": "1"})
    port = c.c["nodes"]["n1"]["port"]
    check(" 127.0.0.1:%d " % port in c.run("ss", "-Hltn", "sport", port).ok().out, "a local cluster's agent is not on loopback only")
    c.stop("n1")
    with socket.create_server(("127.0.0.1", port)):
        c.start("n1")
        wait_until("the reason", 30, lambda: "cannot listen on tcp://127.0.0.1:%d: Address already in use" % port in state(c))
        job = c.sbatch("--mem=16", "-o", "/dev/null", "--wrap", "true")
        wait_until("the job's reason", 30, lambda: c.run("squeue", "-h", "-o", "%r").ok().out.strip() != "None")
        equal(c.states(job)[job][0], "PENDING", "a job while the port is closed")
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job once the port is free")
    c.wait_idle()
    equal(state(c), "idle|none", "the node once the port is free")


@test(sizes="ci full")
def test_agent_addresses(t):
    """All addresses by default, one with NoInAddrAny; an IPv6 address that comes up after the agent."""
    c = netns_cluster(t, {"MusterHeartbeat": "1"})
    equal(listening(c, "n1"), ["0.0.0.0:6818"], "the default address")
    variable = ("printenv", "SLURM_LAUNCH_NODE_IPADDR")
    equal(c.run("srun", "-wn1", "--mem=16", *variable).ok().out, "10.98.0.101\n", "the address of an srun on the node")

    def restart(name):
        c.stop(name)
        c.start(name)
    edit_conf(c, "SlurmUser=", "CommunicationParameters=EnableIPv6\nSlurmUser=")
    restart("n1")
    wait_until("both families", 30, lambda: listening(c, "n1") == ["*:6818"])
    equal(run_remote(c, "srun", "-wn1", "--mem=16", *variable).ok().out, "10.98.0.11\n", "an IPv4 client of a dual-stack agent")

    def add_address(name, address):
        local.ip("-n", local.netns_name(c.c, name), "addr", "add", address + "/64", "dev", "eth0", "nodad")
    edit_conf(c, "=EnableIPv6", "=EnableIPv6,NoInAddrAny")
    edit_conf(c, "NodeAddr=10.98.0.102", "NodeAddr=fd98::102")
    add_address("c1", "fd98::11")
    c.run("scontrol", "reconfigure").ok()
    restart("n2")
    wait_until("the reason", 30, lambda: "cannot listen on tcp://[fd98::102]:6818" in state(c, "n2"))
    add_address("n2", "fd98::102")
    wait_until("an idle node", 30, lambda: state(c, "n2") == "idle|none")
    equal(listening(c, "n2"), ["[fd98::102]:6818"], "the address with NoInAddrAny")
    equal(run_remote(c, "srun", "-N2", "-l", "--mem=16", *variable).ok().out.count("1: fd98::11\n"), 1, "a node reached by IPv6")


@test(sizes="ci full")
def test_agent_late_names(t):
    """Names that resolve only after the agents have started: a controller's, a node's IPv6 one, and Debian's 127.0.1.1."""
    c = netns_cluster(t, {"MusterHeartbeat": "1", "CommunicationParameters": "EnableIPv6"})
    with open("/etc/hosts") as hosts:  # the test's own copy
        known = hosts.read()

    def set_hosts(text):
        with open("/run/hosts", "w") as hosts:
            hosts.write(known + text)
    for name, address in (("c1", "fd98::11"), ("n2", "fd98::102")):
        local.ip("-n", local.netns_name(c.c, name), "addr", "add", address + "/64", "dev", "eth0", "nodad")
    edit_conf(c, "NodeAddr=10.98.0.101", "NodeAddr=one.test")
    edit_conf(c, "NodeAddr=10.98.0.102", "NodeAddr=two.test")
    c.run("scontrol", "reconfigure").ok()
    with open(os.path.join(c.dir, "muster.conf")) as conf:
        text = conf.read().replace("10.98.0.11:", "controller.test:").replace(c.c["run"], c.c["run"] + "/n2")
    c.c["nodes"]["n2"]["words"] = ["-f", os.path.join(c.dir, "n2.conf")]
    local.write(os.path.join(c.dir, "n2.conf"), text)
    set_hosts("127.0.1.1 one.test\n")
    for node in ("n1", "n2"):
        c.stop(node)
        c.start(node)
    wait_until("n2's failed look-up", 30, lambda: "cannot resolve host 'controller.test'" in c.read(c.dir + "/log/n2.log"))
    variable = ("printenv", "SLURM_LAUNCH_NODE_IPADDR")
    equal(c.run("srun", "-wn1", "--mem=16", *variable).ok().out, "10.98.0.101\n", "the address of a host that calls itself 127.0.1.1")
    set_hosts("10.98.0.101 one.test\nfd98::102 two.test\nfd98::11 controller.test\n")
    c.wait_registered("n2")
    equal(sorted(run_remote(c, "srun", "-N2", "--mem=16", *variable).ok().out.split()), ["10.98.0.11", "fd98::11"], "a step on both nodes")


def check_large_step(t, nodes, tasks, buffer_bytes=None):
    c = netns_cluster(t, {"MaxTasksPerNode": "4096"}, nodes=nodes, memory=8192)
    for name in local.daemons(c.c) if buffer_bytes else ():
        for which in ("tcp_wmem", "tcp_rmem"):
            c.run(*inside(c, name), "sh", "-c", "echo {0} {0} {0} >/proc/sys/net/ipv4/{1}".format(buffer_bytes, which)).ok()
    done = run_remote(c, "srun", "-O", "-N", nodes, "-n", tasks, "--mem=0", "-i", "none", "printenv", "SLURM_PROCID", timeout=500).ok()
    equal(sorted(map(int, done.out.split())), list(range(tasks)), "the tasks that ran")


@test(sizes="ci full", build="plain", seconds=300)
def test_grant_beyond_socket_buffer(t):
    check_large_step(t, 2, 2400, 4096)


@test(sizes="full", build="plain", seconds=900, prolog=False, own_cpus=2)  # Two at once would exceed a pid_max of 32768.
def test_step_of_24000_tasks(t):
    check_large_step(t, 8, 24000)


@test(sizes="ci full")
def test_srun_file_limit(t):
    """srun needs more descriptors than its soft limit allows; its tasks still get that limit."""
    c = t.cluster(controllers=1, nodes=8, gpus=0)
    soft_limit = ("awk", "/open files/ { print $4 }", "/proc/self/limits")
    done = c.run("prlimit", "--nofile=12:", "srun", "-N8", "--mem=16", *soft_limit, user=USER).ok()
    equal(done.out, "12\n" * 8, "the tasks' soft limit")

"""Nodes and login hosts that fetch their configuration, as in Slurm's guide to configless operation."""
import socket
import struct
import threading

from harness import USER, check, equal, test, wait_until
from plain_hosts import Site
from test_first_start import HEAD, N1, STATES

CACHE = "/run/slurm/conf/"
ENABLED = "SlurmctldParameters=enable_configless"


@test()
def test_configless_node(t):
    site = Site(t)
    head, node = site.host("head"), site.host("n1")
    lines = HEAD + ("SlurmUser=slurm", "SlurmdSpoolDir=/var/spool/slurmd", "GresTypes=nic", "TopologyPlugin=topology/tree", "Prolog=prolog")
    files = {"nodes.conf": N1 + " Gres=nic:1\r\n", "gres.conf": "Name=nic File=/dev/null\n", "cgroup.conf": "ConstrainDevices=no\n",
             "topology.conf": "SwitchName=s1 Nodes=n1\n", "oci.conf": "# unused\n", "prolog": "#!/bin/sh\necho one > /run/prolog\n"}
    for name, text in files.items():
        head.write("/etc/slurm/" + name, text, 0o755 if name == "prolog" else 0o644)
    head.configure(*lines, "Include nodes.conf")
    head.run("slurmctld").ok()
    node.run("slurmd --conf-server 127.0.0.1:x").refused("HOST[:PORT]")
    node.run("slurmd --conf-server 127.0.0.1").refused("enable_configless")
    node.stop("slurmd")
    head.configure(*lines, "Include nodes.conf", ENABLED)
    head.run("scontrol reconfigure").ok()
    start = "slurmd -f /nonexistent --conf-server 127.0.0.1:1,localhost"
    equal(node.run(start + " && sinfo -h -o %t").ok().out, "idle\n", "the node's state")
    for name in list(files) + ["slurm.conf"]:
        equal(node.read("/var/spool/slurmd/conf-cache/" + name), head.read("/etc/slurm/" + name), "the copy of " + name)
    equal(node.run("srun --gres=nic:1 sh -c 'cat /run/prolog; squeue -h -o %u'", user=USER).ok().out.split(), ["one", USER], "a job")

    head.write("/etc/slurm/prolog", "#!/bin/sh\necho two > /run/prolog\n", 0o700)
    head.run("scontrol reconfigure").refused("chmod o+r")
    head.run("chmod 755 /etc/slurm/prolog && scontrol reconfigure").ok()
    node.wait_output("cat " + CACHE + "prolog", "two")
    head.run("rm /etc/slurm/oci.conf; echo '# edited' >> /etc/slurm/slurm.conf").ok()
    node.run("scontrol reconfigure", user=USER).refused("permission denied")
    node.run("scontrol reconfigure").ok()
    node.wait_output("cat " + CACHE + "slurm.conf", "# edited")
    wait_until("the removal of oci.conf", 10, lambda: not node.exists(CACHE + "oci.conf"))
    head.configure(*lines, "Include /etc/slurm/nodes.conf", ENABLED)
    head.run("scontrol reconfigure").ok()
    node.wait_output("cat " + CACHE + "slurm.conf", "NodeName=n1")
    wait_until("the removal of topology.conf", 10, lambda: not node.exists(CACHE + "topology.conf"))

    node.run("sbatch -o /run/out --wrap 'echo running; until [ -e /run/go ]; do sleep 0.1; done'").ok()
    node.wait_output("cat /run/out", "running")
    head.stop("slurmctld")
    node.stop("slurmd")
    check("using the cached" in node.run(start).ok().err, "the agent did not start from its cache")
    node.run("touch /run/go").ok()
    head.run("slurmctld").ok()
    head.wait_output("sacct -X -n -j 2 -o State", "COMPLETED")
    head.wait_output(STATES, "n1:idle")


def serve_srv_records(server, records):
    """Answers every SRV query with RECORDS, each (priority, port), for the target localhost."""
    while True:
        query, client = server.recvfrom(512)
        if not query:
            return
        question = query[12:query.index(b"\0", 12) + 5]
        target = b"\x09localhost\0"
        answers = [struct.pack("!HHHIHHHH", 0xc00c, 33, 1, 60, 6 + len(target), priority, 0, port) + target for priority, port in records
                   if question.startswith(b"\x0a_slurmctld\x04_tcp")]
        server.sendto(query[:2] + struct.pack("!HHHHH", 0x8180, 1, len(answers), 0, 0) + question + b"".join(answers), client)


@test()
def test_configless_login_host(t):
    site = Site(t)
    head, other, login, node = (site.host(name) for name in ("head", "other", "login", "n1"))
    head.configure(*HEAD, N1, ENABLED)
    other.configure("SlurmctldHost=other(127.0.0.1:6900)", N1, "PartitionName=second Nodes=n1", ENABLED)
    head.run("slurmctld").ok()
    other.run("slurmctld").ok()
    partitions = "sinfo -h -o %R"
    login.run(partitions).refused("SLURM_CONF_SERVER")
    login.run("sackd").refused("--conf-server")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as dns:
        dns.bind(("127.0.0.1", 53))
        thread = threading.Thread(target=serve_srv_records, args=(dns, [(10, 6900), (0, 6817)]), daemon=True)
        thread.start()
        equal(login.run(partitions, user=USER).ok().out, "debug\n", "the cluster of the SRV record with the lowest priority")
        equal(login.run("SLURM_CONF_SERVER=localhost:6900 " + partitions).ok().out, "second\n", "the variable comes before DNS")
        equal(node.run("slurmd && sinfo -h -o %t").ok().out, "idle\n", "a node that has only DNS")
        equal(login.run("salloc srun hostname", user=USER).ok().out, "n1\n", "a job from a host without files")
        dns.sendto(b"", ("127.0.0.1", 53))
        thread.join()

    equal(login.run("sackd --conf-server localhost && SLURM_CONF_SERVER=localhost:6900 " + partitions).ok().out, "debug\n",
          "the cache comes before the variable")
    equal(login.read(CACHE + "slurm.conf"), head.read("/etc/slurm/slurm.conf"), "the cached file")
    head.run("echo '# edited' >> /etc/slurm/slurm.conf && scontrol reconfigure").ok()
    login.wait_output("cat " + CACHE + "slurm.conf", "# edited")
    login.stop("sackd")
    login.run("sackd --key-file /etc/slurm/slurm.key").refused("--key-file")
    head.run("echo '# again' >> /etc/slurm/slurm.conf && scontrol reconfigure").ok()
    login.run("sackd --conf-server localhost --disable-reconfig --port 6818").ok()
    login.wait_output("cat " + CACHE + "slurm.conf", "# again")
    login.stop("sackd")
    login.run("sackd --conf-server localhost:6900").refused("cannot fetch the configuration")
    equal(login.read(CACHE + "slurm.conf"), head.read("/etc/slurm/slurm.conf"), "the cache after an answer with another key")
    head.stop("slurmctld")
    check("keeps trying" in login.run("sackd --conf-server localhost").ok().err, "sackd did not start from its cache")

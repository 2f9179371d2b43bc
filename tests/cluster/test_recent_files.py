"""topology.yaml, ReconfigFlags and SrunPortRange. The partitions after a reconfiguration are those that Slurm 24.11 had."""
import pathlib
import re

from harness import check, equal, test
from plain_hosts import Site
from test_first_start import HEAD, N1

TOPOLOGIES = """\
---
- topology: racks
  block:
    block_sizes: [2]
    blocks:
    - block: r1
      nodes: n[1,3]
    - nodes: [n2, n4]
      block: r2
    - block: spare
- topology: fabric
  cluster_default: true
  tree:
    switches:
      - switch: spine
        children: s[1-2]
      - {switch: s1, nodes: "n[1,4]"}
      - {switch: s2, nodes: "n[2-3]"}
- topology: anywhere
  flat: true
"""


@test(prolog=False)
def test_topology_yaml(t):
    c = t.cluster(controllers=1, nodes=4)
    conf, yaml = pathlib.Path(c.dir, "muster.conf"), pathlib.Path(c.dir, "topology.yaml")
    conf.write_text(conf.read_text() + "PartitionName=b Nodes=ALL Topology=racks\nPartitionName=f Nodes=ALL Topology=anywhere\n")
    yaml.write_text("\ufeff" + TOPOLOGIES.replace("\n", "\r\n"))
    c.run("scontrol", "reconfigure").ok()

    def nodes(*words):
        c.wait_idle()
        return sorted(c.run("srun", "-N2", "-wn1", *words, "printenv", "SLURMD_NODENAME").ok().out.split())

    equal([nodes(), nodes("-pb", "--segment=2"), nodes("-pf")], [["n1", "n4"], ["n1", "n3"], ["n1", "n2"]], "nodes by partition")
    c.run("srun", "-pf", "-N2", "--segment=2", "true").ok()
    equal(c.run("scontrol", "show", "topology", "racks", "node=n4").ok().out,
          "BlockName=r2 BlockIndex=1 Nodes=n[2,4] BlockSize=2\n", "a block")
    c.run("scontrol", "update", "partitionname=f", "topology=rack").refused("Topology rack is not defined")
    c.run("scontrol", "update", "partitionname=f", "topology=racks").ok()
    for old, new, message in (("children", "childs", 'line 16: a switch has no attribute "childs"'),
                              ("  flat", "\tflat", "line 20: invalid YAML"),
                              ("flat: true", "flat: false", "exactly one of"),
                              ("topology: fabric", "topology: racks", "line 11: topology racks is declared twice"),
                              ("anywhere", "other", "partition f has Topology=anywhere"),
                              ("[2]", "[2, 6]", "line 4: BlockSizes has 6 after 2"),
                              ("- nodes: [n2", "  nodes: [n2", '"nodes" twice')):
        yaml.write_text(TOPOLOGIES.replace(old, new))
        c.run("scontrol", "reconfigure").refused(message)
    yaml.write_text(TOPOLOGIES)
    c.stop("c1")
    c.start("c1")
    equal(nodes("-pf"), ["n1", "n3"], "nodes after the update and a restart")
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_reconfig_flags(t):
    c = t.cluster(controllers=1, nodes=2)
    conf = pathlib.Path(c.dir, "muster.conf")
    base = conf.read_text()

    def reconfigure(flag, *partitions):
        conf.write_text(base + f"ReconfigFlags={flag}\n" + "".join(f"PartitionName={line}\n" for line in partitions))
        c.run("scontrol", "reconfigure").ok()
        return c.run("sinfo", "-h", "-o", "%P %a %l %N").ok().out.splitlines()[1:]

    for flag, expected in (
            ("KeepPartInfo", ["a* inactive 20:00 n1", "b up 10:00 n1", "new up infinite n1", "gone up infinite n1", "made down 7:00 n2"]),
            ("KeepPartState", ["a inactive 10:00 n1", "b up 1:39:00 n[1-2]", "new up infinite n1"])):
        reconfigure(flag, "a Nodes=n1 MaxTime=10", "b Nodes=n1 MaxTime=10", "gone Nodes=n1")
        c.run("scontrol", "update", "partitionname=a", "state=inactive", "maxtime=20", "default=yes").ok()
        c.run("scontrol", "create", "partitionname=made", "nodes=n2", "maxtime=7", "state=down").ok()
        equal(reconfigure(flag, "a Nodes=n1 MaxTime=10", "b Nodes=n[1-2] MaxTime=99 State=DOWN", "new Nodes=n1"), expected, flag)
        equal(reconfigure("KeepPowerSaveSettings"), [], "further partitions without the flag")
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_recent_site(t):
    """The absolute Include makes the node get a generated configuration."""
    site = Site(t)
    head, node = site.host("head"), site.host("n1")
    for name, text in (("nodes.conf", N1), ("topology.yaml", TOPOLOGIES), ("resources.yaml", "[]"), ("helpers.conf", "")):
        head.write("/etc/slurm/" + name, text + "\n")
    head.configure(*HEAD, "Include /etc/slurm/nodes.conf", "SlurmctldParameters=enable_configless", "SrunPortRange=20001-20009",
                   "PartitionName=b Nodes=ALL Topology=racks")
    report = head.run("slurmctld -t").ok().err
    check("resources.yaml: has no effect" in report and "helpers.conf" in report, "the check: %s", report)
    head.run("slurmctld").ok()
    node.run("slurmd --conf-server 127.0.0.1").ok()
    for _ in range(12):
        listed = head.run("srun -pb ss -Htn state established sport = :7001").ok().out
        ports = [int(port) for port in re.findall(r":(\d+)\s*$", listed, re.M)]
        check(ports and all(20001 <= port <= 20009 for port in ports), "connections to the node: %s", listed)

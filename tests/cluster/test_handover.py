"""Which system manages a node, and how its drain travels: by muster import, and by switch-node."""
import os
import re

import switch_site
from harness import USER, check, equal, local, test, wait_until

CONFIG = "\nAccountingStorageType   = (null)\nClusterName = site\nMaxJobId = 99999\nNEXT_JOB_ID = 1\n"
# A Slurm without a database. The rows of its sinfo are in the file nodes.
SLURM = """#!/bin/bash
[ "$1" != --version ] || exec echo slurm 24.11.5
case ${0##*/}:$* in
scontrol:*config) echo "%s" ;;
sinfo:*Reason*) sed "s/|/$(grep -o '<[0-9a-f]*>' <<<"$*" | head -1)/g" "${0%%/*}/nodes" ;;
esac
""" % CONFIG


class Pilot:
    def __init__(self, t, nodes):
        self.c = t.cluster(controllers=1, nodes=nodes, settings={"FirstJobId": "100000", "ReturnToService": "0"})
        self.dir = os.path.join(t.dir, "slurm")
        os.mkdir(self.dir)
        local.write(self.dir + "/slurm.conf", "ClusterName=site\n", 0o644)
        for name in ("sacct", "sacctmgr", "scontrol", "sinfo", "squeue"):
            local.write(os.path.join(self.dir, name), SLURM, 0o755)

    def sync(self, *rows):
        """ROWS have Slurm's state and reason of n1, n2 and so on."""
        local.write(self.dir + "/nodes", "".join("n%d|%s|\n" % (i + 1, row) for i, row in enumerate(rows)), 0o644)
        return self.c.run(os.path.join(self.c.dir, "bin", "muster"), "import", "slurm", "--sync", "--slurm-bin", self.dir,
                          "--slurm-conf", self.dir + "/slurm.conf").ok().out

    def update(self, node, *words):
        self.c.run("scontrol", "update", "NodeName=" + node, *words).ok()

    def expect(self, *rows):
        equal(self.c.run("sinfo", "-hN", "-o", "%t %E").ok().out.splitlines(), list(rows), "the nodes")


@test(prolog=False)
def test_handover_by_sync(t):
    p = Pilot(t, 4)
    of_slurm, in_service = "drain In use by Slurm", "idle none"
    p.update("n[1-2]", "State=DRAIN", "Reason=In use by Slurm")  # as 0.7.0 left them
    p.update("n3", "State=DRAIN", "Reason=muster : Not responding")
    out = p.sync("idle|none", "mixed+drain|muster", "down+drain+not_responding|MUSTER : Node unexpectedly rebooted : Not responding",
                 "idle+drain|bad fan : Node unexpectedly rebooted")
    equal(re.findall("^Node .*", out, re.M),
          ["Node n3: moved", "Node n4: moved, and stays drained: bad fan", "Node n[1-2]: now managed by Slurm"], "the report")
    p.expect(of_slurm, of_slurm, in_service, "drain bad fan")
    p.update("n1", "State=RESUME")
    job = p.c.sbatch("-w", "n1", "--wrap", "true")
    wait_until("the explanation", 30, lambda: "In use by Slurm" in p.c.run("muster", "why", job).out)
    p.c.run("scontrol", "update", "NodeName=n1", "ManagedBy=Muster", user=USER).refused()
    p.c.run("scontrol", "update", "NodeName=n1", "ManagedBy=PBS").refused("Slurm or Muster")

    p.update("n4", "State=RESUME")
    p.update("n3", "State=DRAIN", "Reason=ECC errors")
    silent = ("down+not_responding|Not responding", "down+drain+not_responding|muster : Not responding",
              "down+drain+not_responding|muster : Not responding", "down+drain+not_responding|bad fan : Not responding")
    for _ in range(2):
        p.sync(*silent)
        equal(p.c.wait_ended(job)[job][0], "COMPLETED", "the job")
        p.c.let_complete()
        p.expect(in_service, in_service, "drain ECC errors", in_service)

    # Slurm's word does not take a node away, and a sync does not stop a return.
    p.update("n2", "ManagedBy=Slurm")
    out = p.sync("allocated|none", *silent[1:])
    check("n1: Muster manages it, but Slurm has it in service too" in out, "the report: %s", out)
    p.expect(in_service, of_slurm, "drain ECC errors", in_service)
    shown = re.findall(r"ManagedBy=(\w+)", p.c.run("scontrol", "show", "node").ok().out)
    equal(shown, ["Muster", "Slurm", "Muster", "Muster"], "the managers")

    # Without its agent, a node is Slurm's only if Slurm uses it. Slurm may not have noticed yet that slurmd is gone.
    p.c.stop("n4")
    with open(os.path.join(p.c.dir, "muster.conf"), "a") as conf:
        conf.write("SlurmdTimeout=6\nMusterHeartbeat=1\n")
    p.c.run("scontrol", "reconfigure").ok()
    wait_until("the agent's silence", 60, lambda: "NOT_RESPONDING" in p.c.run("scontrol", "show", "node", "n4").ok().out)
    for row, manager in (("idle+drain|muster", "Muster"), ("idle+drain+powered_down|muster", "Muster"),
                         ("idle+not_responding|none", "Muster"), ("idle|none", "Slurm")):
        out = p.sync(*silent[:3], row)
        check("ManagedBy=" + manager in p.c.run("scontrol", "show", "node", "n4").ok().out, "%s is not %s's", row, manager)
        equal("Node n4: now managed by Slurm" in out, manager == "Slurm", "whether %s is reported" % row)


def check_refusals(s, before):
    s.node.run("dpkg -i pinned.deb").ok()
    s.switch("muster").refused("would remove site-slurm-pinned")
    equal((s.slurm(), s.node.run("systemctl is-active slurmd && dpkg --purge site-slurm-pinned").code), ("idle|none", 0), "Slurm")
    s.set_slurm("mixed|none")
    s.switch("muster").refused("still has jobs")
    equal(s.slurm(), "mixed+drain|muster", "the node in Slurm")
    s.set_slurm("idle+drain|muster")
    s.switch("slurm").ok()
    equal((s.slurm(), s.inventory()), ("idle|none", before), "the node after a change of mind")


def check_return_without_controller(s, before):
    s.set_slurm("idle+drain|bad fan")
    equal(s.switch("muster").ok().out.splitlines()[-1], "n1 runs Muster, and stays drained: bad fan.", "the result")
    s.node.run("dpkg -s site-slurm-check | grep 'ok installed' && apt-get autoremove --yes --purge").ok()
    s.set_slurm("down+drain+not_responding|bad fan : Not responding")
    s.head.run("scontrol update NodeName=n1 State=RESUME").ok()
    script = "touch started; until [ -e end ]; do sleep 0.1; done"
    s.head.run("salloc --no-shell -n1 && sbatch -n1 -o /dev/null --wrap '%s'" % script, user="ann").ok()
    wait_until("the job's start", 60, s.site.home("ann", "started").exists)
    s.head.run("/srv/muster/sbin/muster-setup --remove").refused("2 unfinished jobs")
    s.head.run("scontrol update NodeName=n1 State=DRAIN Reason='GPU 0 has ECC errors'").ok()
    wait_until("the drain on the node", 60, lambda: "ECC" in s.node.path("/var/spool/muster/n1/drain").read_text())
    s.head.stop("musterd")
    s.head.run("/srv/muster/sbin/muster-setup --remove").ok()
    s.switch("slurm --abandon-idle").refused("still has jobs in Muster; repeat")
    s.site.home("ann", "end").touch()
    wait_until("the job's end", 60, lambda: "busy" not in s.node.run("muster-agent --list-jobs /var/spool/muster/n1").ok().out)
    s.switch("slurm").refused("nothing runs in them now: 1.")
    done = s.switch("slurm --abandon-idle").ok()
    check("may repeat them if it starts again: 1,2" in done.err, "the warnings: %s", done.err)
    equal((s.slurm(), s.inventory()), ("down+drain|GPU 0 has ECC errors", before), "the node")


def check_second_move(s, before):
    """The node was repaired under Slurm. Both directions are killed at each of their effects."""
    s.head.run("systemctl start musterd && scancel 1 2").ok()
    s.set_slurm("idle|none")
    s.switch_with_kills("muster")
    equal(s.head.run("srun hostname", user="ann").ok().out, "n1\n", "the job's output")
    s.head.run("salloc --no-shell -J kept", user="ann").ok()
    s.switch("slurm").refused("still has jobs in Muster; repeat")
    s.head.run("scancel -n kept").ok()
    wait_until("an empty node", 60, lambda: s.head.run("sinfo -h -o '%t %E'").out == "drain In use by Slurm\n")
    s.set_slurm("down+drain+not_responding|muster : Not responding")
    s.switch_with_kills("slurm")
    equal((s.slurm(), s.inventory()), ("idle|none", before), "the node")


@test(sizes="ci full", seconds=200, prolog=False, build="plain")
def test_switch_node(t):
    s = switch_site.SwitchSite(t)
    before = s.inventory()
    with s.site.logs_on_failure():
        check_return_without_controller(s, before)


@test(sizes="full", seconds=400, prolog=False, build="plain")
def test_switch_node_refused_and_killed(t):
    s = switch_site.SwitchSite(t)
    before = s.inventory()
    with s.site.logs_on_failure():
        for step in (check_refusals, check_return_without_controller, check_second_move):
            step(s, before)


def find_reach_findings(s):
    lines = s.head.run("muster doctor --nodes").out.splitlines()
    return [line for line in lines if re.match("FAULT +(logins|programs|cgroups)|warning +(logins|programs).*not checked", line)]


@test(sizes="ci full", seconds=200, prolog=False, build="plain")
def test_doctor_finds_the_cluster_that_is_reached(t):
    s = switch_site.SwitchSite(t)
    s.switch("muster").ok()
    equal(find_reach_findings(s), [], "the findings of a good node")

    s.node.run("useradd -u 1000 -o admin; useradd -u 4711 member; echo '[ $USER != member ] || exit 0' >/etc/profile.d/slurm.sh").ok()
    s.head.run("useradd -u 4711 member; sacctmgr -i add account lab && sacctmgr -i add user member account=lab").ok()
    found = find_reach_findings(s)
    check(len(found) == 1 and re.search("not checked: .*tried as member.*ended before", found[0]), "the findings: %s", found)

    # With a file that names no controller, scontrol fails at once.
    setting = "SLURM_CONF=/etc/slurm/slurm.conf"
    s.node.run("echo '[ $UID = 0 ] || export {0}' >/etc/profile.d/slurm.sh; echo {0} >>/etc/environment; echo 'export {0}' >>/srv/epilog;"
               "echo 'session required pam_env.so' >/etc/pam.d/sshd; echo ClusterName=old >/etc/slurm/slurm.conf".format(setting)).ok()
    found = find_reach_findings(s)
    for part in ("login shells would reach no controller", "/srv/epilog would reach no", "/etc/environment would reach no"):
        check(any(part in line and setting in line for line in found), "no fault has %r: %s", part, found)


@test(sizes="full", seconds=300, prolog=False, build="plain")
def test_doctor_waits_for_a_slow_profile(t):
    s = switch_site.SwitchSite(t)
    s.switch("muster").ok()
    for profile, part in (("sleep 6; export SLURM_CONF=/etc/slurm/slurm.conf", "login shells would reach no controller"),
                          ("sleep 600", "took more than 15 seconds")):
        s.node.path("/etc/profile.d/slurm.sh").write_text(profile + "\n")
        found = find_reach_findings(s)
        check(len(found) == 1 and part in found[0], "the findings with %r: %s", profile, found)

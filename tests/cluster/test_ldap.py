"""A cluster whose users come from slapd through SSSD."""
import ctypes
import os
import shlex
import shutil
import signal

import hosts
import ldap_site
from harness import check, equal, local, test, wait_until
from plain_hosts import PROGRAMS
from test_packaged_site import wait_completed

CLONE_NEWNET = 0x40000000
NAMES = ["researcher%04d" % i for i in range(4999)] + ["first last"]
UIDS = {name: 100000 + i for i, name in enumerate(NAMES)}
BUSY, LEAVER, STAYER, MEMBER, OUTSIDER, NEWCOMER, SPACED = (NAMES[i] for i in (0, 1, 2, 1999, 2000, 2001, -1))
PEOPLE, LARGE, SECRET, JOINED, NODE_ONLY = range(200000, 200005)
PROJECTS = range(210000, 210600)
CONF = """ClusterName=%s
SlurmctldHost=head
SlurmctldLogFile=/var/log/slurm/slurmctld.log
SlurmdLogFile=/var/log/slurm/slurmd.log
SlurmdParameters=config_overrides
SelectTypeParameters=CR_CPU
AuthInfo=cred_expire=0
NodeName=node CPUs=4
PartitionName=open Nodes=node Default=YES
PartitionName=large Nodes=node AllowGroups=large
PartitionName=project Nodes=node AllowGroups=nosuchgroup,project210599
PartitionName=secret Nodes=node AllowGroups=secret
"""
READ_SECRET = "cat /home/secret 2>/dev/null || echo denied"


def entries():
    for name, uid in UIDS.items():
        yield ldap_site.user_entry(name, uid, PEOPLE, "x" * 100000 if name == MEMBER else "Test user")
    yield ldap_site.group_entry("people", PEOPLE)
    yield ldap_site.group_entry("large", LARGE, NAMES[:2000])
    yield ldap_site.group_entry("secret", SECRET, [LEAVER, STAYER])
    yield ldap_site.group_entry("joined", JOINED)
    for gid in PROJECTS:
        yield ldap_site.group_entry("project%d" % gid, gid, [BUSY])


class Cluster:
    """The node is also the login host."""

    def __init__(self, site, files):
        self.site, self.head, self.node = site, site["head"], site["node"]
        self.server = ldap_site.Server(site["ldap"], files, entries())
        for program in ("muster", "musterd", "muster-agent", "muster-program", "muster-shepherd"):
            shutil.copy(local.find_program(local.find_build(), program), site.dir / "packages")
        for host in (self.head, self.node):
            host.run("mkdir -p /etc/slurm /var/log/slurm").ok()
            for name, program in PROGRAMS.items():
                host.path("/usr/bin/" + name).symlink_to("/srv/" + program)
            host.path("/etc/slurm/slurm.conf").write_text(CONF % site.cluster)
            ldap_site.configure_client(host, files, self.server)
            ldap_site.start_client(host, OUTSIDER)
            # On a busy machine, SSSD's first look-up of a large record takes longer than a command waits.
            host.run("id -G %s && id -G %s && getent group large" % (BUSY, MEMBER), timeout=300).ok()
        self.head.run("mkdir -m 1777 /home/work && echo data >/home/secret && chgrp secret /home/secret && chmod 640 /home/secret").ok()
        self.head.run("slurmctld").ok()
        self.node.run("slurmd").ok()
        wait_until("the node", 60, lambda: self.node_state() == "idle", 0.3)

    def node_state(self):
        return self.head.run("sinfo -h -p open -o %T").out.strip()

    def run(self, user, command, gid=PEOPLE):
        """Needs no look-up itself, like a shell that was opened before an outage."""
        return self.node.run("cd /home/work && python3 -Sc 'import os, sys; os.setgroups([]); os.setgid(%d); os.setuid(%d); "
                             "os.execvp(\"sh\", sys.argv[1:])' sh -c %s" % (gid, UIDS[user], shlex.quote(command)))

    def submit(self, user, script, options="--hold", gid=PEOPLE):
        return int(self.run(user, "sbatch --parsable %s --wrap %s" % (options, shlex.quote(script)), gid).ok().out)

    def output(self, job):
        wait_completed(self.head, job)
        return self.site.home("work", "slurm-%d.out" % job).read_text().split()

    def release(self, job):
        self.head.run("scontrol release %d" % job).ok()
        return self.output(job)

    def groups(self, user, options=""):
        return sorted(map(int, self.run(user, "srun %s id -G" % options).ok().out.split()))

    def partitions(self, user):
        return sorted(self.run(user, "sinfo -h -o %R").ok().out.split())


def many_groups(c):
    equal(c.groups(BUSY, "-p project"), [PEOPLE, LARGE, *PROJECTS], "the groups of a job")
    equal(c.partitions(BUSY), ["large", "open", "project"], "the partitions of the user with 600 groups")
    job = c.submit(BUSY, "echo $SLURM_JOB_GID", gid=PROJECTS[300])
    equal(c.head.run("squeue -h -o %%g -j %d" % job).ok().out, "project210300\n", "the group chosen with newgrp")
    equal(c.release(job), ["210300"], "that job's gid")


def large_records(c):
    equal(c.node.run("getent group large").ok().out.count("researcher"), 2000, "the members of the large group")
    equal((c.partitions(MEMBER), c.partitions(OUTSIDER)), (["large", "open"], ["open"]), "the partitions of a member and of another user")
    c.head.run("scontrol create reservation ReservationName=r Groups=large Nodes=node StartTime=now Duration=10 Flags=IGNORE_JOBS").ok()
    equal(c.groups(MEMBER, "-p large --reservation=r"), [PEOPLE, LARGE], "the groups of a job in the reservation")
    c.run(OUTSIDER, "srun -p large true").refused("group not permitted")
    c.run(OUTSIDER, "srun --reservation=r true").refused("denied")
    wait_until("the reservation's removal", 30, lambda: c.head.run("scontrol delete ReservationName=r").code == 0)
    equal(c.head.run("sacct -nPX -o User -g people -u " + MEMBER).ok().out.split(), [MEMBER], "the jobs of a user with a long record")


def name_with_space(c):
    c.head.run("sacctmgr -i add account lab && sacctmgr -i add user '%s' account=lab" % SPACED).ok()
    equal(c.run(SPACED, "srun printenv SLURM_JOB_USER SLURM_JOB_ACCOUNT").ok().out, SPACED + "\nlab\n", "the job's user and account")


def shorten_entries(c):
    for host in (c.head, c.node):
        ldap_site.stop_client(host)
        ldap_site.write_client_conf(host, c.server, ldap_site.BRIEF_ENTRIES)
        ldap_site.start_client(host, OUTSIDER)


def revoked_membership(c):
    finished = c.submit(LEAVER, READ_SECRET, "-p secret")
    equal(c.output(finished), ["data"], "what a member reads")
    held = [c.submit(LEAVER, READ_SECRET + "; srun id -G", gid=gid) for gid in (PEOPLE, SECRET)]
    c.server.change_member("delete", "secret", LEAVER)
    c.server.change_member("add", "joined", LEAVER)
    current = [str(gid) for gid in (PEOPLE, LARGE, JOINED)]
    wait_until("the change in SSSD", 30, lambda: sorted(c.head.run("id -G " + LEAVER).out.split()) == current, 0.5)
    c.head.run("scontrol reconfigure").ok()
    for job in held:
        equal(c.release(job), ["denied", *current], "the output of a job that was held")
    c.head.run("scontrol requeuehold %d" % finished).ok()
    equal(c.release(finished), ["data", "denied"], "the output of both runs of a requeued job")
    c.run(LEAVER, "srun -p secret true").refused("group not permitted")


def outage(c):
    """The server hangs, then it is gone, then SSSD is too, and at last the controller restarts without them."""
    def hang():
        os.kill(slapd, signal.SIGSTOP)

    def crash():
        os.kill(slapd, signal.SIGKILL)

    def stop_sssd():
        for host in (c.head, c.node):
            ldap_site.stop_client(host)
            check(host.run("getent passwd " + STAYER).code, "%s still knows the user", host.name)

    slapd, = c.server.host.pids("slapd")
    running = c.submit(STAYER, "until [ -e go ]; do sleep 0.2; done; srun cat /home/secret", "")
    held = c.submit(STAYER, READ_SECRET)
    for fault in (hang, crash, stop_sssd):
        fault()
        c.head.run("scontrol reconfigure").ok()
        equal(c.release(held), ["data"], "a queued job after " + fault.__name__)
        held = c.submit(STAYER, READ_SECRET, "--hold -p secret")
        equal(c.head.run("squeue -h -o %i -t PD -u " + STAYER).ok().out.split(), [str(held)], "squeue -u after " + fault.__name__)
        c.run(LEAVER, "sbatch -p secret --wrap true").refused("group not permitted")
    c.run(NEWCOMER, "sbatch --wrap true").refused("uid %d" % UIDS[NEWCOMER])
    c.head.stop("slurmctld")
    c.head.run("slurmctld").ok()
    equal(c.release(held), ["data"], "a queued job after the restart")
    c.site.home("work", "go").touch()
    equal(c.output(running), ["data"], "the job that ran throughout")
    wait_until("an idle node", 30, lambda: c.node_state() == "idle")
    c.server.start()
    for host in (c.head, c.node):
        ldap_site.start_client(host, NEWCOMER)
    for user, partition in ((NEWCOMER, "open"), (STAYER, "secret")):
        wait_until("a job of %s after the outage" % user, 30, lambda: c.run(user, "srun -p %s true" % partition).code == 0, 0.5)


def groups_of_the_node(c):
    c.node.run("echo accelerator:x:%d:%s >>/etc/group" % (NODE_ONLY, OUTSIDER)).ok()
    equal(c.groups(OUTSIDER), [PEOPLE], "the groups from the controller")
    c.head.run("echo LaunchParameters=disable_send_gids >>/etc/slurm/slurm.conf && scontrol reconfigure").ok()
    equal(c.groups(OUTSIDER), [PEOPLE, NODE_ONLY], "a step's groups with disable_send_gids")
    equal(c.output(c.submit(OUTSIDER, "id -Gn", "")), ["people", "accelerator"], "a script's groups")
    ldap_site.stop_client(c.node)
    equal(c.groups(MEMBER), [PEOPLE, LARGE], "the groups of a user whom the node cannot look up")


@test(sizes="ci full", build="plain", seconds=600, host="network", prolog=False)
def test_ldap_site(t):
    files = ldap_site.download()
    # Only the download uses this machine's network.
    check(ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0, "cannot create a network namespace")
    site = hosts.Site(t, ["ldap", "head", "node"], with_packages=False)
    with site.logs_on_failure():
        cluster = Cluster(site, files)
        for stage in (many_groups, large_records, name_with_space, shorten_entries, revoked_membership, outage, groups_of_the_node):
            stage(cluster)

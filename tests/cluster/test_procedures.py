"""Every procedure of the recovery and high-availability pages, run as written after the fault that calls for it."""
import re
import struct

import manual_pages
from harness import check, equal, test, wait_until
from manual_site import HEADS, NODES, ManualSite

COVERED = set()


def procedure(*titles, listed=HEADS, joined=HEADS[1:], sizes="full"):
    """Makes a test of SCENARIO(site, section...). It must run all commands of those sections; then a new job must run."""
    def make_test(scenario):
        def run(t):
            site = ManualSite(t, listed)
            sections = [site.sections[title] for title in titles]
            with site.logs_on_failure():
                if joined:
                    site.add(*joined)
                site.first_job = site.run_job()
                site.executed.clear()
                scenario(site, *sections)
                site.run_job()
                check(not site.first_job or site.first_job in site.job_names(), "the job from before the procedure has no record")
            equal({line for section in sections for block in section.blocks for line in block} - site.executed, set(), "commands not run")
        run.__name__ = "test_procedure_" + scenario.__name__
        COVERED.update(titles)
        return test(sizes=sizes, build="plain", seconds=400, prolog=False)(run)
    return make_test


@test(build="plain", prolog=False)
def test_procedures_are_covered(t):
    equal({title for title, section in manual_pages.sections().items() if section.is_procedure} - COVERED, set(), "untested procedures")


@procedure("High availability", "Add a controller", "Failures", joined=())
def add_and_transfer(site, overview, add, failures):
    site.add("head2")
    site["head1"].run("tar -cf /srv/files.tar -C / etc/slurm etc/muster/keys/cluster.secret").ok()
    site["head3"].run("tar -xf /srv/files.tar -C / && systemctl start musterd").ok()
    site.type("head1", add.quoted("muster controller add"), NAME="head3")
    site.wait_output("head1", "muster controller list", r"(?s)( yes .*){3}")
    site.type("head1", failures.quoted("muster controller transfer"), NAME="head2")
    check(re.search(r"head2 .* leader", site.type("head1", *overview.blocks[0])), "head2 does not lead")
    site["head1"].power_off()


@procedure("Primary and backup", listed=HEADS[:2], joined=["head2"])
def tie_breaker(site, section):
    site.type("head1", section.quoted("muster controller promote"), NAME="head2")
    site.type("head1", "muster controller token")
    site.type("head3", *section.blocks[0])
    site["head1"].power_off()


@procedure("Replace a controller")
def replace(site, section):
    site.type("head3", section.quoted("systemctl stop"), "mv /var/lib/muster/head3 /var/lib/muster/old")
    site.type("head1", *section.blocks[0])
    site.type("head3", *section.blocks[1])
    site["head1"].power_off()


@procedure("Silent nodes")
def confirm_outage(site, section):
    for node in NODES:
        site[node].power_off()
    site.wait_output("head1", "muster doctor", section.blocks[0][0])
    site.type("head1", *section.blocks[0])
    site.wait_output("head1", "sinfo -h -o %D:%T", "2:down")
    for node in NODES:
        site[node].boot()
        site[node].run("muster-agent").ok()
    site.wait_output("head1", "sinfo -h -o %D:%T", "2:down\n")
    site.type("head1", "scontrol update nodename=n[1-2] state=resume")


@procedure("Clock steps")
def confirm_clock(site, section):
    with open(site["head1"].path("/srv/skew"), "wb", buffering=0) as skew:
        skew.write(bytes(8))
        site.service("restart", *HEADS, defaults="LD_PRELOAD=/srv/libskew.so MUSTER_SKEW=/srv/skew")
        site.run_job()
        skew.seek(0)
        skew.write(struct.pack("<q", 120 * 10 ** 6))
    site.wait_output("head1", "muster doctor", section.blocks[0][0])
    # Controllers exchange their clocks twice a second. Until then the leader knows only of its own step, and refuses to follow it.
    site.wait_output("head1", section.blocks[0][0], "moved forward by 1(19|20) s")
    site.executed.add(section.blocks[0][0])
    wait_until("the end of the condition", 60, lambda: section.blocks[0][0] not in site["head1"].run("muster doctor").out, 0.5)


@procedure("Backup", "Restore")
def restore(site, backup, section):
    site.type("head2", *backup.blocks[0])
    later = [site.run_job() for _ in range(5)]
    site.lose(*HEADS)
    site.type("head1", *section.blocks[0], *section.blocks[1])
    site.add("head2", "head3")
    equal(set(later) & set(site.job_names()), set(), "jobs from after the backup")


@procedure("Backup", "Restore", listed=["head1"], joined=(), sizes="ci full")
def restore_on_new_hosts(site, backup, section):
    """Only the backup and the users' homes survive."""
    files = "/etc/slurm/* /etc/muster/keys /etc/muster/keys/cluster.* /etc/munge/munge.key /opt/site /opt/site/* " \
            "/var/lib/muster/head1/jwt_hs256.key"
    describe = "stat -c '%%N %%U %%G %%a' %s && cat %s 2>/dev/null | cksum" % (files, files)
    site["head1"].run("""set -e
        install -d -m 750 -g slurm /opt/site && echo JobRequeue=1 >/opt/site/more.conf && ln -s /opt/site/more.conf /etc/slurm/more.conf
        install -m 750 -o slurm /bin/true '/etc/slurm/a program'
        echo Include /etc/slurm/more.conf >>/etc/slurm/slurm.conf
        head -c 32 /dev/urandom | install -m 600 -o slurm -g slurm /dev/stdin /var/lib/muster/head1/jwt_hs256.key""").ok()
    queued = site["n1"].run("sbatch --parsable -H -o queued --wrap 'echo from the backup'", user="ann").ok().out.strip()
    before = site["head1"].run(describe).ok().out
    site["head1"].run("setpriv --reuid slurm --regid slurm --clear-groups muster backup /srv/backup/own --keys").refused("run this as root")
    site.type("head1", *backup.blocks[0])
    equal(site["head1"].run("cd /srv/backup && stat -c '%n %U %a' */files.tar.gz && ls").ok().out,
          "muster-monday/files.tar.gz root 600\nmuster-monday\n", "the backups")

    head, *nodes = [site.reinstall(name) for name in ["head1"] + NODES]
    head.run("test -e /etc/slurm/slurm.conf -o -e /etc/muster -o -e /var/lib/muster").refused()
    head.run(section.blocks[1][0]).refused("--keys")
    head.run("cp -a /srv/backup/muster-monday /srv/copy && chown slurm /srv/copy/files.tar.gz && muster restore /srv/copy --keys"
             ).refused("another account can write")
    head.run("chown root /srv/copy/files.tar.gz && truncate -s -9 /srv/copy/files.tar.gz && muster restore /srv/copy --keys"
             ).refused("no file was replaced")
    head.run("rm /srv/copy/files.tar.gz && muster restore /srv/copy --keys").refused("has no keys")
    head.run("test -e /etc/slurm/slurm.conf").refused()
    head.run("mkdir -p /etc/slurm && echo JobRequeue=0 >/etc/slurm/slurm.conf").ok()
    site.type("head1", *section.blocks[0], *section.blocks[1])
    equal(head.run(describe).ok().out, before, "the files with their owners and modes")
    saved = head.run("cd /var/tmp && stat -c %a muster-replaced-* && tar -xOf muster-replaced-* etc/slurm/slurm.conf").ok().out
    equal(saved, "600\nJobRequeue=0\n", "the mode of the archive of replaced files, and the former configuration in it")
    for node in nodes:
        node.path("/etc/munge/munge.key").write_bytes(head.path("/etc/munge/munge.key").read_bytes())
        node.path("/etc/slurm/slurm.conf").write_text(site.conf + "JobRequeue=1\n")
        site.type("head1", section.quoted("muster node remove"), NODE=node.name)
        node.run("systemctl restart munge && muster-agent").ok()
    head.run(section.quoted("scontrol update").replace("NODES", "n[1-2]"))
    equal(head.run("squeue -h -o %i:%u:%T").ok().out, queued + ":ann:PENDING\n", "the queue")
    site["n1"].run("scontrol release " + queued, user="ann").ok()
    wait_until("the output of the queued job", 60, lambda: site.home("ann", "queued").read_text() == "from the backup\n")


@procedure("Lost key", listed=["head1"], joined=())
def lost_key(site, section):
    head = site["head1"]
    site.service("stop", "head1")
    head.run("rm -r /etc/muster/keys && systemctl start musterd").refused("cluster.secret is missing")
    site.type("head1", *section.blocks[0], section.quoted("systemctl start"))
    for name in NODES:
        site.type(name, section.quoted("rm -f /etc/muster/keys/cluster.pub"))
        site[name].stop("muster-agent")
        site[name].run("muster-agent").ok()
    site.run_job()
    head.run("muster verify").ok()


@procedure("Move all controllers")
def move_all(site, section):
    """The peer port stands for the address."""
    site.service("stop", *HEADS)
    moved = re.sub(r"SlurmctldHost=(\w+)", r"SlurmctldHost=\1(\1:6817:6829)", site.conf)
    for name in HEADS + NODES:
        site[name].path("/etc/slurm/slurm.conf").write_text(moved)
    site.type("head1", *section.blocks[0])
    for name in HEADS[1:]:
        site[name].run("mv /var/lib/muster/%s /var/lib/muster/old" % name).ok()
    site.add(*HEADS[1:])
    site.wait_output("head1", "muster controller list", r"(?s)(:6829 .* yes .*){3}")
    site["head1"].power_off()


@procedure("Empty state directory")
def new_cluster(site, section):
    site.lose(*HEADS)
    for name in HEADS:
        site[name].run("systemctl start musterd").refused("has served a cluster")
    for name in HEADS:
        site.type(name, *section.blocks[0])
    site.service("start", *HEADS)
    site.wait_output("head1", "sinfo -h -o %D:%T", "2:idle\n")
    equal(site.job_names(), [], "the jobs of the new cluster")
    site.first_job = None


@procedure("Lost quorum", "After a restore or recovery")
def lost_quorum(site, section, afterwards):
    site["n1"].run("sbatch --begin=now+1day --wrap true", user="ann").ok()
    site.lose("head2", "head3")
    site.wait_output("head1", "scontrol ping", "no quorum")
    site.type("head1", *section.blocks[0])
    site.add("head2", "head3")
    show, release = afterwards.blocks[0]
    check("held after a restore" in site.type("head1", show), "the queued job is not held")
    site.type("head1", release)
    check("BeginTime" in site.type("head1", show), "the queued job is not released")


@procedure("No other controller can help", "Lost quorum", listed=["head1"], joined=())
def lone_damage(site, _section, lost_quorum):
    """First the log is lost. It then no longer begins at position 1, so a lost database needs a backup's."""
    head, state = site["head1"], "/var/lib/muster/head1"
    site.service("stop", "head1")
    head.run("rm -r %s/raft/raft && systemctl start musterd" % state).refused("muster controller recover")
    site.type("head1", *lost_quorum.blocks[0])
    site.run_job()
    backup = site.sections["Backup"].blocks[0][0]
    site.type("head1", backup)
    later = site.run_job()
    site.service("stop", "head1")
    head.run("rm %s/view/MANIFEST-* && systemctl start musterd" % state).refused("muster controller recover")
    head.run("mv {0}/view /var/lib/muster/old && cp -r {1}/view {0}/view".format(state, backup.split()[2])).ok()
    site.type("head1", *lost_quorum.blocks[0])
    check(later in site.job_names(), "the job from after the backup is lost")


@procedure("Skip a log entry")
def skip_entry(site, section):
    site.service("restart", *HEADS, defaults="PROGRAM=/srv/musterd MUSTER_FAULT=poison")
    site.run_job()
    site["n1"].run("timeout 3 sbatch -H -J poison --wrap true").refused()
    remaining = set(HEADS)

    def skip_where_advised():
        for name in sorted(remaining):
            site[name].run("systemctl start musterd")
            if advice := re.search(r"--void (\d+) --chain (\w+)", site.log(name)):
                site[name].stop("musterd")
                site.type(name, *section.blocks[0], POS=advice[1], HASH=advice[2])
                remaining.remove(name)
        return not remaining
    wait_until("advice on every controller", 120, skip_where_advised, 1)


@procedure("Suspend scheduling")
def suspend_scheduling(site, section):
    def restart_all(defaults):
        for name in HEADS:
            site[name].path(section.quoted("/etc/default")).write_text("PROGRAM=/srv/musterd MUSTER_FAULT_DECIDE=poison\n" + defaults)
            site.type(name, section.quoted("systemctl restart"))

    def has_crashed():
        for name in HEADS:
            site[name].run("systemctl start musterd")
        return any("last stopped while scheduling" in site.log(name) for name in HEADS)
    restart_all("")
    job = site.type("n1", "sbatch --parsable -J poison --begin=now+3 --wrap true").strip()
    wait_until("a crash of the scheduler", 120, has_crashed, 1)
    restart_all("%s=%s\n" % (section.quoted("SLURMCTLD_OPTIONS"), section.quoted("--no-")))
    site.wait_output("head1", section.quoted("muster doctor"), "scheduling is suspended")
    check(re.search(r"\b%s\b" % job, site.type("head1", section.quoted("muster events"))), "the events do not show job %s", job)
    site.type("head1", "scontrol hold " + job)
    restart_all("")


@procedure("Archives", "Retention", listed=["head1"], joined=())
def archive_and_purge(site, archives, retention):
    job, site.first_job = site.first_job, None
    site.wait_output("head1", "sacct -Xn -o State", "COMPLETED")
    site.type("head1", *archives.blocks[0], FILE="/srv/archive", DIR="/srv/history")
    site["head1"].path("/etc/slurm/slurm.conf").write_text(site.conf + "MinJobAge=2\n%s=0-00:00:02\n" % retention.quoted("MusterKeepJobs"))
    site.type("head1", retention.quoted("scontrol reconfigure"))
    wait_until("the purge", 120, lambda: site.run_job() and job not in site.job_names(), 2)
    site.type("head1", retention.quoted("muster log verify"))
    site["head1"].path("/etc/slurm/slurm.conf").write_text(site.conf)
    site.type("head1", retention.quoted("scontrol reconfigure"))
    site["head2"].path("/etc/slurm/slurm.conf").write_text(
        "ClusterName=history\nSlurmctldHost=head2\nMusterFollower=/run/history.sock\nMusterFollowerDir=/srv/history\n"
        "MusterFollow=/srv/cluster.conf\n")
    site["head2"].path("/srv/cluster.conf").write_text(site.conf)
    site.type("head2", "setsid -f musterd --follower >/var/log/slurm/history.log 2>&1")
    site.wait_output("head2", archives.quoted("sacct -M").replace("CLUSTER", site.cluster) + " -aP", job)

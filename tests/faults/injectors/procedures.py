"""Disasters and maintenance that need an operator, who follows the manual."""
import shutil
import signal

import inject
from harness import local

from ..records import now
from .data import empty, ended_runs, forget_since, release_restored
from .hosts import down, end_daemons


def take_backup(bed, parent):
    """Returns the backup's directory, and a time before which it has everything."""
    path, attempts = parent / "backup", []

    def attempt():
        shutil.rmtree(path, ignore_errors=True)
        attempts.append(now())
        result = bed.run("muster", "backup", path)
        bed.note("backup: " + (result.out + result.err).strip())
        return result.code == 0 and "Warning" not in result.out
    bed.expect("a backup", attempt)
    return path, attempts[-1]


def backup_to_slow_disk(bed, _fault):
    """A backup is written to a slow disk."""
    if "backups" not in bed.disks:
        bed.disks["backups"] = inject.Disk(bed.test, bed.dir + "/backups")
    with bed.disks["backups"].slow(0.7):
        take_backup(bed, bed.root / "backups")
    yield


def voters(bed):
    return {row[0] for row in map(str.split, bed.insist("muster", "controller", "list").splitlines()) if "yes" in row}


def add_controllers(bed, names):
    for name in names:
        empty(bed.state(name))
        bed.start(name)
        # An election can hide the success of an attempt.
        bed.insist("sh", "-c", "muster controller add {0} || muster controller list | grep -w {0}".format(name))
    bed.expect("a vote for " + ",".join(names), lambda: voters(bed) >= set(names))


def advance_log(bed):
    """Takes the nodes to a position that the shortened log will not reach by chance."""
    bed.insist("sh", "-c", "yes update partitionname=debug state=up | head -n 200 | scontrol")
    for node in bed.nodes:
        bed.work.submit("recent", ["-w", node])


def restore(bed, fault):
    """All controllers are lost some time after a backup, which is restored."""
    ended = ended_runs(bed)
    backup, taken = take_backup(bed, bed.root)
    advance_log(bed)
    yield
    end_daemons(bed, fault.targets)
    empty(bed.state(fault.target))
    bed.insist("muster", "restore", backup, bed.state(fault.target), "--name", fault.target)
    forget_since(bed, taken, ended)
    bed.start(fault.target)
    add_controllers(bed, fault.targets[1:])
    release_restored(bed)


def recover(bed, fault):
    """All controllers but one are lost, and the survivor, which was behind, is recovered."""
    ended, complete = ended_runs(bed), now()
    bed.insist("scontrol", "update", "partitionname=debug", "state=up", via=fault.target)
    bed.insist("squeue", via=fault.target)
    with down(bed, [fault.target]):
        advance_log(bed)
        yield
        end_daemons(bed, fault.targets[1:])
        bed.insist("muster", "controller", "recover", bed.state(fault.target), "--i-have-lost-the-others")
        forget_since(bed, complete, ended)
    add_controllers(bed, fault.targets[1:])
    release_restored(bed)


def replace(bed, fault):
    """A controller loses its disk and is replaced."""
    end_daemons(bed, [fault.target])
    yield
    bed.insist("muster", "controller", "remove", fault.target)
    add_controllers(bed, [fault.target])


def replace_two(bed, fault):
    """Two controllers of five lose their disks. They are replaced together, or one after the other."""
    lost = fault.targets[:2]
    end_daemons(bed, lost)
    yield
    for group in fault.draw.choice(([lost], [lost[:1], lost[1:]])):
        for name in group:
            bed.insist("muster", "controller", "remove", name)
        add_controllers(bed, group)
    bed.expect("a vote for every controller", lambda: voters(bed) == set(bed.controllers()))


def transfer(bed, fault):
    """The leadership is moved while one controller is down."""
    with down(bed, [fault.target]):
        leader = bed.leader(60)
        bed.insist("muster", "controller", "transfer", next(name for name in fault.targets[1:] if name != leader))
        yield


def rotate_key(bed, fault):
    """The cluster key is rotated."""
    bed.insist("muster", "key", "rotate")
    for name in fault.targets:
        with down(bed, [name], signal.SIGTERM):
            bed.note("restart %s with the new key" % name)
    yield


def purge_on_low_disks(bed, fault):
    """All disks are too full to accept jobs, and the operator shortens the retention of scripts."""
    def has_script():
        bed.insist("scontrol", "reconfigure")  # Retention follows the time of the log.
        result = bed.run("sacct", "-B", "-j", job)
        return word in result.out
    word, conf = "script%d" % now(), bed.root / "muster.conf"
    job, usual = bed.submit_unchecked("-H", "--wrap", "echo " + word), conf.read_text()
    bed.insist("scancel", "--name=fault")
    bed.expect("the script of job " + job, has_script)
    with inject.together(bed.disks[name].full(60) for name in fault.targets):
        conf.write_text(usual + "MinJobAge=2\nMusterKeepScripts=00:00:01\nMusterKeepEnvironments=00:00:01\n")
        bed.expect("the purge of that script", lambda: not has_script())
        yield
    conf.write_text(usual)
    bed.insist("scontrol", "reconfigure")


def crash_loop(bed, fault):
    """A bug makes one job crash every controller, until a corrected version is installed."""
    variable = fault.draw.choice(("MUSTER_FAULT", "MUSTER_FAULT_PROJECT"))
    word = "poison%d" % now()
    yield from crash_until_corrected(bed, fault, variable, word, "-J", "fault", "--comment", word)


def crash_scheduler(bed, fault):
    """A bug crashes each leader that tries to start one job, until a corrected version is installed."""
    yield from crash_until_corrected(bed, fault, "MUSTER_FAULT_DECIDE", "fault", "-J", "fault")


def crash_until_corrected(bed, fault, variable, word, *job_options):
    def crashes():
        return sum((bed.root / "log" / (name + ".err")).read_text().count("ended with 99") for name in fault.targets)

    def provoke():
        bed.run("sbatch", *job_options, "-o", "/dev/null", "--wrap", "true", timeout=3)
        return crashes() > before
    before, hosts = crashes(), [local.describe(bed.c, name) for name in fault.targets]
    with down(bed, fault.targets):
        for host in hosts:
            host["build"], host["env"][variable] = bed.c["build"] + "/tests/cluster", word
    bed.expect("a crash", provoke)
    yield
    with down(bed, fault.targets):
        for host in hosts:
            del host["build"], host["env"][variable]

"""JobCompType: every job gets its record, whatever fails."""
import collections
import os
import re
import subprocess

from harness import USER, check, equal, test, wait_until
from load import Load


def lines_of(*paths):
    found = []
    for path in filter(os.path.exists, paths):
        with open(path) as f:
            found += f.read().splitlines()
    return found


def file_records(*paths):
    """A line that is cut off or doubled does not match."""
    found = [re.fullmatch(r"JobId=(\d+) UserId=(?!.*JobId=).* JobState=(\w+) .* ExitCode=\d+:\d+ ", line) for line in lines_of(*paths)]
    return [(int(m[1]), m[2]) if m else None for m in found]


def under_failover(t, settings, records):
    """Kills the leader twice under load. Returns how often each job's record was delivered."""
    c = t.cluster(controllers=3, nodes=2, settings=settings)
    load = Load(c, 4)
    for _ in range(2):
        count = len(records())
        wait_until("more records", 60, lambda: len(records()) >= count + 10, 0.01)
        leader = c.leader()
        c.kill(leader)
        wait_until("a new leader", 30, lambda: c.leader() != leader)
        c.start(leader)
    load.stop()
    ended = {(job, row[0]) for job, row in c.wait_ended(seconds=120).items()}
    wait_until("a record of every job", 60, lambda: set(records()) >= ended)
    equal(set(records()), ended, "the records")
    t.say("%d jobs, %d records", len(ended), len(records()))
    return collections.Counter(records())


@test(sizes="ci full", seconds=240)
def test_jobcomp_file_failover(t):
    path = os.path.join(t.dir, "completions")
    counts = under_failover(t, {"JobCompType": "jobcomp/filetxt", "JobCompLoc": path}, lambda: file_records(path))
    equal(max(counts.values()), 1, "the most lines for one job in a shared file")


@test(sizes="ci full", seconds=240)
def test_jobcomp_script_failover(t):
    path, script = os.path.join(t.dir, "completions"), os.path.join(t.dir, "record")
    with open(script, "w") as f:
        f.write("#!/bin/sh\necho $JOBID $JOBSTATE >> %s\n" % path)
    os.chmod(script, 0o755)
    counts = under_failover(t, {"JobCompType": "jobcomp/script", "JobCompLoc": script},
                            lambda: [(int(job), state) for job, state in map(str.split, lines_of(path))])
    equal(max(counts.values()), 1, "the most calls for one job")


def held_back(c, cause):
    wait_until("muster doctor naming " + cause, 30, lambda: re.search("held back on c1: .*" + cause, c.run("muster", "doctor").out))


@test(sizes="ci full")
def test_jobcomp_full_disk(t):
    disk = os.path.join(t.dir, "disk")
    path, filler = disk + "/c1.log", disk + "/filler"
    os.mkdir(disk)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%d" % (16 * os.sysconf("SC_PAGE_SIZE")), "tmpfs", disk], check=True)
    t.after.append(lambda: subprocess.run(["umount", disk], check=True))
    with open(filler, "wb") as f:
        f.write(bytes(15 * os.sysconf("SC_PAGE_SIZE")))
    c = t.cluster(controllers=1, nodes=1, settings={"JobCompType": "jobcomp/filetxt", "JobCompLoc": disk + "/%n.log"})
    jobs = [c.sbatch("-H", "-J", "x" * 500, "--wrap", "true") for _ in range(os.sysconf("SC_PAGE_SIZE") // 500)]
    c.run("scancel", *jobs).ok()
    held_back(c, "No space left")
    c.kill("c1")
    os.unlink(filler)
    c.start("c1")
    expected = [(job, "CANCELLED") for job in jobs]
    wait_until("each record once and whole", 30, lambda: file_records(path) == expected)

    os.rename(path, path + ".1")
    job = c.sbatch("-J", "a JobState=X\nb", "-o", os.devnull, "--wrap", "exit 3", user=USER)
    wait_until("a new file after rotation", 30, lambda: file_records(path) == [(job, "FAILED")])
    equal(file_records(path + ".1"), expected, "the rotated file")
    wait_until("the end of the fault", 30, lambda: "held back" not in c.run("muster", "doctor").out)

    sacct, row = ("sacct", "-nP", "-o", "JobID,JobName,State,ExitCode,User"), "%d|a JobState=X?b|FAILED|3:0|%s\n" % (job, USER)
    equal(c.run(*sacct, "-f", path).ok().out, row, "sacct --file")
    c.run("sacct", "-c").refused("--file")
    c.run("sacct", "-f", path, "-o", "MaxRSS").refused("no field MaxRSS")
    c.run("sacct", "-f", path, "--json").refused("--json")
    c.run("sacct", "-f", disk).refused("cannot read")
    line, copy = lines_of(path)[0], os.path.join(c.home, "copy")
    with open(copy, "w", newline="") as f:
        f.write("\ufeff" + line + "\r\n\r\n" + "".join(line[:end] + "\n" for end in range(1, line.index(" ProcCnt"))))
    done = c.run(*sacct, "-f", copy).ok()
    equal(done.out, row, "a file with a BOM, CRLF and cut lines")
    check("line 3 is not" in done.err, "no warning: %s", done.err)
    with open(copy, "w", encoding="utf-16") as f:
        f.write(line + "\n")
    c.run("sacct", "-f", copy).refused("UTF-8")


@test(sizes="ci full", prolog=False)
def test_jobcomp_after_a_torn_line(t):
    """Records wait while JobCompLoc cannot be opened, and none is joined to a line that another controller broke off."""
    path, torn = os.path.join(t.dir, "shared/completions"), "JobId=77 UserId=ro"
    c = t.cluster(controllers=1, nodes=1, settings={"JobCompType": "jobcomp/filetxt", "JobCompLoc": path})
    job = c.sbatch("-H", "--wrap", "true")
    c.run("scancel", job).ok()
    held_back(c, "No such file")
    os.mkdir(t.dir + "/mounted")
    with open(t.dir + "/mounted/completions", "w") as f:
        f.write(torn)
    os.rename(t.dir + "/mounted", t.dir + "/shared")
    wait_until("the record", 60, lambda: c.run("sacct", "-nP", "-o", "JobID,State", "-f", path).out == "%d|CANCELLED\n" % job)
    equal(lines_of(path)[0], torn, "the torn line")


@test()
def test_jobcomp_failing_script(t):
    path, script, works = (os.path.join(t.dir, name) for name in ("completions", "record", "works"))
    c = t.cluster(controllers=1, nodes=1, settings={"JobCompType": "jobcomp/script", "JobCompLoc": script})
    said = c.run("muster", "doctor", "--name", "c1").out
    check("JobCompLoc: %s: No such file" % script in said, "before any job has ended, muster doctor said %s", said)
    jobs = [c.sbatch("-H", "-J", "$(id) `id`", "--wrap", "true") for _ in range(20)]
    c.run("scancel", *jobs).ok()
    held_back(c, "could not be run")
    with open(script + ".new", "w") as f:
        f.write('#!/bin/sh\n[ $JOBID -lt %d -o -e %s ] || exit 75\necho "$JOBID $JOBNAME" >> %s\nexit 1\n' % (jobs[2], works, path))
    os.chmod(script + ".new", 0o755)
    os.rename(script + ".new", script)
    held_back(c, "exited with code 75")
    held_back(c, "for job %d, JobCompLoc=" % jobs[2])
    open(works, "w").close()
    wait_until("each record once, in order", 60, lambda: lines_of(path) == ["%d $(id) `id`" % job for job in jobs])


@test()
def test_jobcomp_not_in_fork(t):
    path, sandbox = os.path.join(t.dir, "completions"), os.path.join(t.dir, "fork")
    c = t.cluster(controllers=1, nodes=1, settings={"JobCompType": "jobcomp/filetxt", "JobCompLoc": path})
    job = c.sbatch("-H", "--wrap", "true")
    c.run("muster", "fork", sandbox, "--from", os.path.join(c.dir, "state", "c1")).ok()
    try:
        inside = {"SLURM_CONF": sandbox + "/muster.conf", "MUSTER_CONF": sandbox + "/muster.conf"}
        check("jobcomp/" not in c.run("scontrol", "show", "config", env=inside).ok().out, "the fork has JobCompType")
        c.run("scancel", job, env=inside).ok()
    finally:
        c.run("muster", "fork", "stop", sandbox).ok()
    c.run("scancel", job).ok()
    wait_until("only the real cluster's record", 30, lambda: file_records(path) == [(job, "CANCELLED")])


@test(sizes="ci full")
def test_jobcomp_late_end(t):
    """A job that turns out to have finished on a lost node gets a second record."""
    path = os.path.join(t.dir, "completions")
    c = t.cluster(controllers=1, nodes=1, settings={"JobCompType": "jobcomp/filetxt", "JobCompLoc": path, "SlurmdTimeout": "3",
                                                    "MusterHeartbeat": "1"})
    job = c.sbatch("-o", os.devnull, "--wrap", "echo $PPID > pid.new; mv pid.new pid; until [ -e go ]; do sleep 0.1; done")
    process = "/proc/" + c.read("pid").strip()
    c.kill("n1")
    wait_until("the record of the failure", 60, lambda: file_records(path) == [(job, "NODE_FAIL")])
    c.script("", "go")
    wait_until("the end of the step daemon", 30, lambda: not os.path.exists(process))
    c.start("n1")
    wait_until("the record of the result", 60, lambda: file_records(path) == [(job, "NODE_FAIL"), (job, "COMPLETED")])
    events = c.run("muster", "events", job).ok().out
    check("PENDING (last run: NODE_FAIL)" in events and "PENDING -> COMPLETED (final)" in events, "the events are %s", events)

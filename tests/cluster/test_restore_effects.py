"""A restore harms neither the results of the jobs that it forgets nor the other users of its host."""
import os
import shutil

from harness import check, equal, local, test, wait_until
from test_dynamic import start_head
from test_first_start import HEAD, N1
from test_generations import backup, lengthen_log, put_back, restore, state


@test(prolog=False)
def test_restore_changes_no_mode(t):
    """A directory's ctime shows even a change that was undone."""
    _, head = start_head(t, *HEAD, N1, "StateSaveLocation=/var/lib/state")
    head.run("cd /etc/slurm && mkdir -p 'site[1]/kept' && mkdir -m 751 'site[1]/kept/lost' && echo text >'site[1]/kept/lost/file'").ok()
    head.run("sbatch -H --wrap true && head -c 32 /dev/urandom | install -m 600 /dev/stdin /var/lib/state/jwt_hs256.key").ok()
    head.run("muster backup /var/lib/backup --keys").ok()
    head.stop("slurmctld")
    head.run("rm -r /etc/slurm/site*/kept/lost /var/lib/state && mkdir -m 755 /var/lib/state").ok()
    describe = "stat -c '%n %a %z' /etc /etc/muster /etc/slurm/site* && stat -c %a /var/lib/state"
    before = head.run(describe).ok().out
    head.run("umask 0; muster restore /var/lib/backup --keys && muster restore /var/lib/backup /var/lib/state --name head").ok()
    equal(head.run(describe).ok().out, before, "the directories that existed")
    equal(head.run("cd /etc/slurm/site*/kept/lost && stat -c %a . && cat file").ok().out, "751\ntext\n", "the restored directory")
    equal(head.run("ls /var/lib/state").ok().out.split(), ["jwt_hs256.key", "raft", "view"], "the restored files")
    exposed = "find /var/lib/state -mindepth 1 -maxdepth 1 -perm /077"
    equal(head.run(exposed).ok().out, "", "what others can use after the restore")
    head.run("slurmctld && sbatch -H --wrap true").ok()
    equal(head.run(exposed).ok().out, "", "what others can use after the start")


def run_job(c, text):
    job = c.sbatch("--wrap", "echo " + text)
    c.wait_ended(job)
    return job


@test(sizes="ci full", prolog=False)
def test_restore_skips_job_ids(t):
    """The same backup twice, an older one, and the newer one again."""
    c = t.cluster(controllers=1, nodes=1)
    older = backup(c, "older")
    jobs = [run_job(c, "0")]
    newer = backup(c, "newer")
    jobs.append(run_job(c, "1"))
    for saved in (newer, newer, older, newer):
        restore(c, saved)
        jobs.append(run_job(c, str(len(jobs))))
        check(100000 <= jobs[-1] - jobs[-2] < 200000, "the job IDs are %s", jobs)
    equal([int(c.read("slurm-%d.out" % job)) for job in jobs], list(range(len(jobs))), "the jobs' output")
    check("skip job IDs" in c.run("muster", "events", "--from", "@1").ok().out, "muster events does not show the skip")
    c.stop("c1")
    c.start("c1")
    equal(run_job(c, "last"), jobs[-1] + 1, "the job ID after a restart")


@test(sizes="ci full", prolog=False)
def test_restore_repeats_no_epilog(t):
    c = t.cluster(controllers=1, nodes=1, start=False)
    os.makedirs(c.home, exist_ok=True)
    c.c["set"]["Epilog"] = c.script("#!/bin/sh\necho $SLURM_JOB_ID >>%s/epilogs\n" % c.home, "epilog")
    local.up(c.c)
    job = c.sbatch("--no-requeue", "--wrap", "touch began; until [ -e go ]; do sleep 0.1; done")
    c.read("began", 60)
    saved = backup(c, "backup")
    c.script("", "go")
    c.wait_ended(job)
    wait_until("the removal of the run", 60, lambda: not os.path.exists("%s/spool/n1/job_%d_1" % (c.dir, job)))
    restore(c, saved)
    equal(c.wait_ended(job)[job][0], "NODE_FAIL", "the job that was running in the backup")
    c.wait_idle()
    equal(c.read("epilogs").split(), [str(job)], "the runs of the Epilog")


@test(sizes="ci full", prolog=False)
def test_restore_with_few_job_ids(t):
    c = t.cluster(controllers=1, nodes=1, settings={"FirstJobId": "100", "MaxJobId": "200"})
    saved = backup(c, "backup")
    for expected in (150, 175):
        restore(c, saved)
        equal(run_job(c, "text"), expected, "the first job ID after the restore")


@test(sizes="ci full", build="plain", prolog=False)
def test_old_copy_skips_job_ids(t):
    """The skip survives a crash of the controller that has noticed the copy, and a later restore skips past it."""
    c = t.cluster(controllers=1, nodes=1)
    saved, copy = backup(c, "backup"), os.path.join(c.dir, "copy")

    def revert(**faults):
        c.stop("c1")
        shutil.copytree(state(c), copy)
        c.start("c1")
        lengthen_log(c, 30)
        lost = run_job(c, "lost")
        c.stop("n1")
        c.stop("c1")
        put_back(c, copy)
        shutil.rmtree(copy)
        c.c["controllers"]["c1"].update(build=os.path.join(os.environ["MUSTER_BUILD"], "tests", "cluster"), env=faults)
        c.start("c1")
        c.leader(60)
        process = local.child_of(c.c, "c1")
        c.start("n1")
        return lost, process

    lost, process = revert(MUSTER_FAULT_GENERATION="1")
    wait_until("the controller's crash", 60, lambda: local.child_of(c.c, "c1") != process)
    c.kill("c1")
    c.start("c1")
    check(run_job(c, "new") > lost, "job ID %d was issued again", lost)

    revert()
    c.wait_logged("c1", "it is an older copy")
    lost = wait_until("the second skip", 60, lambda: (job := c.sbatch("-H", "--wrap", "true")) > 200000 and job)
    restore(c, saved)
    check(run_job(c, "new") > lost + 50000, "the restore did not skip past job ID %d", lost)

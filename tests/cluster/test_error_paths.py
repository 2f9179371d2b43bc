"""Rare paths on which a job or its record could be lost."""
import os

from harness import check, equal, local, test, wait_until
from marked_jobs import Job
from test_lost_runs import rewrite, spool


@test(sizes="ci full", build="plain", prolog=False)
def test_long_lists_of_tasks_are_cancelled_exactly(t):
    """The lists exceed one event, so the leader divides them. No task may be missed or added where it cuts."""
    c = t.cluster(controllers=1, nodes=1, settings={"MaxArraySize": "2000000", "MaxJobCount": "200000"})
    tasks = range(1000000, 1024000)
    jobs = [c.sbatch("-H", "--array=%d-%d" % (tasks[0], tasks[-1]), "--wrap", "true") for _ in range(3)]
    c.run("scancel", *("%d_[%s]" % (job, ",".join(map(str, tasks[::2]))) for job in jobs), timeout=120).ok()
    check(c.run("muster", "audit", "acts").ok().out.count("job_signal") > 1, "the request was not divided")
    left = set(c.run("squeue", "-h", "-r", "-o", "%i", timeout=120).ok().out.split())
    equal(sorted(left ^ {"%d_%d" % (job, task) for job in jobs for task in tasks[1::2]})[:9], [], "tasks in the wrong state")


@test(sizes="ci full", prolog=False)
def test_damaged_files_of_a_step(t):
    """The agent restarts, and cannot read a step's order. The job still ends with its script's result, and the step has a record."""
    c = t.cluster(controllers=1, nodes=1, cpus=4)
    bystander = Job(c, "bystander")
    job = c.sbatch("--mem=16", "--wrap", "srun sh -c 'echo >>started; until [ -e gate ]; do sleep 0.1; done'; exit 3")
    c.read("started", 30)
    wait_until("the step's record", 30, lambda: "%d.0" % job in c.run("squeue", "-s").ok().out)
    c.kill("n1")
    rewrite(spool(c, "job_%d_1/step_0.order" % job), lambda data: b"\xff" * len(data))
    c.start("n1")
    wait_until("the agent's complaint", 30, lambda: "step_0.order" in c.read(os.path.join(c.dir, "log/n1.log")))
    local.write(os.path.join(c.home, "gate"), "")
    equal(c.wait_ended(job)[job][:2], ("FAILED", "3:0"), "the job")
    equal(c.read("started"), "\n", "starts of the step")
    equal(c.run("sacct", "-nP", "-o", "JobID", "-j", "%d.0" % job).ok().out, "%d.0\n" % job, "the step's record")
    bystander.completes_once()


@test(sizes="ci full", prolog=False)
def test_damaged_result_of_a_script(t):
    """A script fails while no agent runs, and the file with its result is damaged. It must not count as completed, or run again."""
    c = t.cluster(controllers=1, nodes=1)
    for name, damage in (("empty", lambda data: b""), ("zeroed", lambda data: bytes(len(data)))):
        job = c.sbatch("--no-requeue", "--wrap", "echo >>%s; until [ -e %s.gate ]; do sleep 0.1; done; exit 3" % (name, name))
        c.read(name, 30)
        c.kill("n1")
        local.write(os.path.join(c.home, name + ".gate"), "")
        end = "%s/spool/n1/job_%d_1/step_batch.end" % (c.dir, job)
        wait_until("the end of the script", 30, lambda: os.path.exists(end) and os.path.getsize(end))
        rewrite([end], damage)
        c.start("n1")
        equal(c.wait_ended(job)[job][0], "NODE_FAIL", "the job whose result is " + name)
        equal(c.read(name), "\n", "its runs")

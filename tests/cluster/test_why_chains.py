"""muster why follows a dependency to the task that matters, and keeps private what is private about that job."""
from harness import USER, check, test, wait_until
from test_explain import OTHER, has, reconfigure, wait_running, with_roles


def why(c, job, *options):
    return c.run("muster", "why", job, *options, user=USER).ok().out


@test(prolog=False, sizes="ci full")
def test_why_follows_tasks_and_roots(t):
    c = with_roles(t, controllers=1, nodes=1, cpus=4, settings={"KillWait": "1"})
    first = c.sbatch("-a0-3%2", "-t60", "--wrap", "sleep 300", user=USER)
    second = c.sbatch("-a0-3", "-t10", "-daftercorr:%d" % first, "--wrap", "true", user=USER)
    wait_until("the second task", 30, lambda: "job %d_1 is RUNNING" % first in why(c, "%d_1" % second))
    has(why(c, second), "job %d_0 is RUNNING" % first)
    last = why(c, "%d_3" % second)
    has(last, "is expected to start at ", "The answer for job %d_3: Its array may run 2 tasks at a time." % first)
    check("earlier task" not in last, "tasks with aftercorr are said to start in order: %s", last)
    c.run("scancel", second, first).ok()

    holder = c.sbatch("--exclusive", "-t60", "--wrap", "sleep 300", user=OTHER)
    wait_running(c, holder)
    own, foreign = (c.sbatch("-t10", "--wrap", "true", user=user) for user in (USER, OTHER))
    after_own, after_foreign = (c.sbatch("-t10", "-dafterok:%d" % root, "--wrap", "true", user=USER) for root in (own, foreign))
    for job, root in ((after_own, own), (after_foreign, foreign)):
        has(why(c, job), "The answer for job %d: It waits for 1 CPU on n1, held by job %d" % (root, holder))
    reconfigure(c, "PrivateData=jobs")
    has(why(c, after_own), "The answer for job %d: It waits for 1 CPU, held by 1 other job" % own)
    check("The answer for" not in why(c, after_foreign), "a private root is explained")
    for job in (after_own, after_foreign):
        check(OTHER not in why(c, job, "--json"), "the JSON of job %d names another user", job)
    c.run("scancel", holder, own, foreign, after_own, after_foreign).ok()


@test(prolog=False)
def test_why_names_rerun(t):
    """The failed task is named also after the controller has purged it."""
    c = t.cluster(controllers=1, nodes=1, settings={"MinJobAge": "2"})
    array = c.sbatch("-a1-3", "--wrap", "test $SLURM_ARRAY_TASK_ID != 2")
    job = c.sbatch("-d", "afterok:%d" % array, "--wrap", "true")
    wait_until("the purge", 60, lambda: c.run("squeue", "-h", "-tall", "-o%i").ok().out.split() == [str(job)])
    text = c.run("muster", "why", job).ok().out
    check("job %d_2 is FAILED" % array in text and "What helps: muster rerun %d," % array in text, "the answer: %s", text)

"""Updates that race the start of their job. tests/sched/apply/racing_updates.py forces the race without daemons."""
import concurrent.futures

from harness import check, equal, size, test

CHANGES = (("CPUsPerTask=2", "AllocCPUS", "2"), ("NumNodes=2", "NNodes", "2"), ("ExcNodeList=n1", "NodeList", "n2"))


@test(build="plain")
def test_update_races_release(t):
    c = t.cluster(controllers=1, nodes=2, cpus=4)
    accepted = 0
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        for i in range(size("released_updates")):
            change, column, value = CHANGES[i % len(CHANGES)]
            job = c.sbatch("-H", "-o/dev/null", "--wrap", "true")
            release = pool.submit(c.run, "scontrol", "release", job)
            update = c.run("scontrol", "update", f"JobId={job}", change)
            release.result().ok()
            c.run("muster", "wait", job).ok()
            if update.code:
                check(update.err, "job %d: %s was refused without a message", job, change)
                continue
            accepted += 1
            equal(c.run("sacct", "-XnP", "-j", job, "-o", column).ok().out.strip(), value, f"job {job} after {change}")
    t.say("%d of %d updates were accepted, and acted", accepted, size("released_updates"))

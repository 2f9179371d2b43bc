"""squeue prints a long list while it still fetches the rest."""
import subprocess

from harness import check, equal, local, test

JOBS = 1500  # more than one page of the controller's answer


@test(sizes="ci full", build="plain", prolog=False)
def test_interrupted_listing_names_its_error(t):
    """YAML that is only cut off would pass for a shorter queue."""
    c = t.cluster(controllers=1, nodes=1, settings={"MessageTimeout": "2"})
    path = "/directory" * 100
    for _ in range(JOBS):
        c.sbatch("-H", "--comment", path, "-D", path, "-o", path, "-e", path, "-i", path, "--wrap", "true")
    with subprocess.Popen(["squeue", "--yaml"], env=local.environment(c.c), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as squeue:
        text = squeue.stdout.read(100)
        c.kill("c1")
        text += squeue.stdout.read()
    c.start("c1")
    equal(squeue.returncode, 1, "the exit code")
    check(0 < text.count(b" job_id: ") < JOBS, "the listing was not interrupted")
    check(b"description:" in text.rpartition(b"\nerrors:")[2], "the listing ends without an error: %s", text[-300:])

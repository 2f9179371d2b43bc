"""sacct selects jobs by their time limits."""
from harness import USER, equal, test


@test(prolog=False)
def test_sacct_by_time_limit(t):
    c = t.cluster(controllers=1, nodes=1)
    c.wait_ended(*(c.sbatch("-J", limit, "-t", limit, "--wrap", "true", user=USER) for limit in ("5", "10", "UNLIMITED")))
    for options, names in (("-K 8", "5"), ("-k 10", "10"), ("-k 8 -K 20", "10"), ("-k 8 -K UNLIMITED", "10 UNLIMITED")):
        equal(c.run("sacct", "-anPX", "-S", "now-1hour", "-o", "JobName", *options.split()).ok().out.split(), names.split(), options)

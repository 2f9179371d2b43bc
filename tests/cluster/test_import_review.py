"""What the import's trial says about a site's settings and its submit filter."""
import os
import pwd

from harness import USER, check, equal, test
from slurm_export import BEGIN, HEADER, SEPARATOR, record
from test_import import UTC, import_jobs, sacct, write

CONF = """ClusterName=old
SlurmctldHost=localhost
JobSubmitPlugins=lua
SchedulerParameters=bf_continue,bf_max_job_start=9999
NodeName=n[1-2] CPUs=8 RealMemory=4096
PartitionName=main Nodes=ALL Default=YES
PartitionName=dear Nodes=n2 TRESBillingWeights=CPU=2,Mem=1G
PartitionName=cheap Nodes=n2 TRESBillingWeights=CPU=0.5
"""
FILTER = """local limits = require("limits")
function slurm_job_submit(job, partitions, uid)
    if job.partition and job.time_limit == slurm.NO_VAL then
        job.time_limit = limits[job.partition] * 60
    end
    if job.account == "closed" then error("no owner for " .. job.user_name .. " " .. uid) end
    return job.name == "refused" and slurm.ERROR or slurm.SUCCESS
end
function slurm_job_modify() return slurm.SUCCESS end
"""
JOBS = [record(1, SubmitLine="sbatch -p main job.sh"),
        record(2, SubmitLine="sbatch -p main,dear job.sh"),
        record(3, SubmitLine="/usr/bin/srun --partition=dear,cheap -w ./hosts --pty bash"),
        record(4, SubmitLine="sbatch -p main,dear -t 5 job.sh", JobName="refused"),
        record(5, SubmitLine="sbatch --no-such-option", Account="closed"),
        record(6, NodeList="n[1-2]", AllocTRES="billing=7,cpu=2,mem=100M,node=2")]


@test(prolog=False)
def test_import_trial_review(t):
    c = t.cluster(controllers=1, nodes=1)
    trial = os.path.join(t.dir, "own", "trial")
    os.mkdir(os.path.dirname(trial))
    os.chown(os.path.dirname(trial), pwd.getpwnam(USER).pw_uid, -1)
    options = {"user": USER, "env": {**UTC, "SLURM_CONF": trial + "/muster.conf", "TMPDIR": c.home}}

    def import_into():
        return import_jobs(c, HEADER + "".join(JOBS), "--into", trial, "--conf", write(c, "slurm.conf", CONF), **options).ok().out

    try:
        said = import_into()
        check("bf_max_job_start=9999: any number of jobs" in said and "bf_continue" not in said, "the settings: %s", said)
        check("not tried" in said and "job_submit.lua: No such file" in said, "without the script: %s", said)
        write(c, "job_submit.lua", FILTER)
        write(c, "limits.lua", "return {main = 1, dear = 2}")
        said = import_into()
        for piece in ("failed for 3 of 6 jobs", "       2  ", "job_submit.lua:4: attempt to perform arithmetic",
                      "job 2 of ann: sbatch -p main,dear job.sh", "no owner for ann 5001"):
            check(piece in said, "the filter's errors lack %r: %s", piece, said)
        equal(c.run("squeue", "-h", **options).ok().out, "", "the jobs that the trial submitted")

        # n1 has no weights, and so counts its 8 CPUs. n2 counts 2 * 8 + 4. The jobs hold 5 + 7 for 100 s.
        report = c.run("sreport", "-nP", "-t", "seconds", "-T", "billing", "cluster", "utilization", "start=2025-01-01T00:00:10",
                       "end=2025-01-01T01:00:10", "format=allocated,reported", **options)
        equal(report.ok().out, "1200|%d\n" % (28 * 3600), "the cluster's billing")
    finally:
        c.run("muster", "fork", "stop", trial, **options)


@test(prolog=False)
def test_import_without_eligible(t):
    c = t.cluster(controllers=1, nodes=1)
    never_started = record(1, State="CANCELLED", Start="None", End=BEGIN + 50, NodeList="None assigned", AllocTRES="")
    column = HEADER.split(SEPARATOR).index("Eligible")
    rows = [line.split(SEPARATOR) for line in (HEADER, never_started, record(2))]
    import_jobs(c, "".join(SEPARATOR.join(row[:column] + row[column + 1:]) for row in rows)).ok()
    equal(sacct(c, "JobID,Eligible"), ["1|2025-01-01T00:00:00", "2|2025-01-01T00:00:00"], "the jobs since 2000")

"""Debian's Snakemake, ClusterShell, Open MPI and MPICH, unmodified, on a cluster. deploy/packages lists them in the group `full`."""
import os
import shutil

from harness import LONGEST_STRETCH, USER, check, equal, test, wait_until

SNAKEFILE = """
rule all:
    input: "sum.txt"
rule part:
    output: "part{number}.txt"
    threads: 2
    shell: "echo {wildcards.number} $SLURM_CPUS_PER_TASK $SLURM_JOB_PARTITION > {output}"
rule sum:
    input: expand("part{number}.txt", number=range(3))
    output: "sum.txt"
    shell: "cat {input} > {output}"
rule broken:
    output: "broken.txt"
    shell: "exit 3"
"""
RING = r"""
#include <mpi.h>
#include <stdio.h>
#include <string.h>

int main(int argc, char **argv)
{
    /* mpiexec passes its own SLURMD_NODENAME on, so the cgroup tells the node. */
    char cgroups[8192] = "";
    int rank, size, sum;
    fread(cgroups, 1, sizeof cgroups - 1, fopen("/proc/self/cgroup", "r"));
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    MPI_Allreduce(&rank, &sum, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
    printf("%d of %d: sum %d on %s\n", rank, size, sum, strstr(cgroups, "n2.") ? "n2" : "n1");
    return MPI_Finalize();
}
"""
# A step that holds every CPU of the job runs beside the launcher, whose daemons are steps too.
MPI_JOB = """#!/bin/bash -e
#SBATCH -N2 --ntasks-per-node=2
%s ./ring | sort
srun sh -c 'touch busy; until [ -e go ]; do sleep 0.1; done' &
until [ -e busy ]; do sleep 0.1; done
%s ./ring | sort
touch go
wait
"""


def write(c, name, text):
    with open(os.path.join(c.home, name), "w") as f:
        f.write(text)


@test(sizes="full", seconds=600)
def test_snakemake(t):
    """Its own Slurm executor submits with sbatch, polls sacct and starts each rule with srun."""
    c = t.cluster(controllers=1, nodes=2, cpus=4)
    c.run("sacctmgr", "-i", "add", "account", "lab").ok()
    c.run("sacctmgr", "-i", "add", "user", USER, "account=lab").ok()
    write(c, "Snakefile", SNAKEFILE)

    def snakemake(target):
        return c.run("snakemake", target, "--slurm", "--jobs", "3", "--default-resources", "slurm_account=lab", "mem_mb=500", "runtime=5",
                     user=USER, env={"HOME": c.home, "USER": USER}, timeout=280 * LONGEST_STRETCH)

    snakemake("sum.txt").ok()
    equal(c.read("sum.txt"), "".join("%d 2 debug\n" % number for number in range(3)), "the workflow's result")
    failed = snakemake("broken.txt")
    check(failed.code == 1 and "FAILED" in failed.err, "a rule that fails: exit code %d, %s", failed.code, failed.err[-1500:])
    equal(c.run("sacct", "-a", "-X", "-n", "-P", "-o", "Account,State").ok().out.split(),
          ["lab|COMPLETED"] * 4 + ["lab|FAILED"], "the jobs")


@test(sizes="full")
def test_clustershell(t):
    """The group sources that it ships for Slurm."""
    c = t.cluster(controllers=1, nodes=3, cpus=1)
    groups = os.path.join(c.home, "clustershell")
    os.makedirs(os.path.join(groups, "groups.conf.d"))
    shutil.copy("/etc/clustershell/groups.conf.d/slurm.conf.example", os.path.join(groups, "groups.conf.d", "slurm.conf"))
    write(c, "clustershell/groups.conf", "[Main]\ndefault: slurmpart\nconfdir: $CFGDIR/groups.conf.d\n")

    def run(*words):
        return c.run(*words, user=USER, env={"XDG_CONFIG_HOME": c.home, "HOME": c.home}).ok().out.strip()

    c.run("scontrol", "create", "PartitionName=two", "Nodes=n[2-3]").ok()
    c.run("scontrol", "update", "NodeName=n3", "State=DRAIN", "Reason=test").ok()
    job = c.sbatch("-w", "n2", "--wrap", "sleep 600", user=USER)
    wait_until("the job's start", 60, lambda: c.states(job)[job][0] == "RUNNING")
    for group, nodes in (("@sp:debug", "n[1-3]"), ("@two", "n[2-3]"), ("@st:allocated", "n2"), ("@st:drained", "n3"),
                         ("@sj:%s" % job, "n2"),
                         ("@su:" + USER, "n2"), ("@sp:debug!@st:allocated", "n[1,3]")):
        equal(run("nodeset", "-f", group), nodes, group)
    equal(run("nodeset", "-s", "slurmpart", "-l").split(), ["@slurmpart:debug", "@slurmpart:two"], "the partitions")
    equal(run("nodeset", "-s", "slurmjob", "-l"), "@slurmjob:%s" % job, "the jobs")
    equal(sorted(run("clush", "--worker=exec", "-w", "@two", "sinfo -h -p two -n %h -o %%T").splitlines()),
          ["n2: allocated", "n3: drained"], "clush")
    c.run("scancel", job).ok()


def run_mpi_job(t, suffix, interface, launcher):
    c = t.cluster(controllers=1, nodes=2, cpus=2)
    write(c, "ring.c", RING)
    c.run("mpicc." + suffix, "-o", "ring", "ring.c", user=USER).ok()
    # Both nodes are this host, and Open MPI names its shared memory by host.
    job = c.sbatch("-o", "out", "-e", "errors", c.script(MPI_JOB % ("srun --mpi=" + interface, launcher)), user=USER,
                   env={"HOME": c.home, "OMPI_MCA_btl": "tcp,self"})
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job, with the errors %r" % c.read("errors"))
    equal(c.read("out").splitlines(), ["%d of 4: sum 6 on n%d" % (rank, rank // 2 + 1) for rank in range(4)] * 2,
          "srun's ranks, then the launcher's")


@test(sizes="full")
def test_open_mpi_job(t):
    run_mpi_job(t, "openmpi", "pmix", "mpirun.openmpi")


@test(sizes="full")
def test_mpich_job(t):
    run_mpi_job(t, "mpich", "pmi2", "mpiexec.mpich")

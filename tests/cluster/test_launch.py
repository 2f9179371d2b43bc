"""What Slurm 23.02 to 24.05 added around a job's start."""
import os
import pwd

from harness import USER, check, equal, test, wait_until


@test()
def test_output_directories(t):
    """Missing directories of output files are created as the user, by whoever opens the file."""
    c = t.cluster(controllers=1, nodes=2, cpus=2)
    job = c.sbatch("-o", "logs/%j/a.out", "-e", "errors/%x/deep/a.err", "-J", "name", "--wrap", "echo out; echo err >&2", user=USER)
    equal(c.wait_ended(job)[job][:2], ("COMPLETED", "0:0"), "the job")
    equal((c.read("logs/%s/a.out" % job), c.read("errors/name/deep/a.err")), ("out\n", "err\n"), "its files")
    for name in ("logs", "logs/%s" % job, "errors/name/deep"):
        equal(os.stat(os.path.join(c.home, name)).st_uid, pwd.getpwnam(USER).pw_uid, "the owner of " + name)
    c.run("srun", "-N2", "-o", "tasks/%t/out", "-e", "step/%s/err", "sh", "-c", "echo $SLURM_PROCID; echo e >&2", user=USER).ok()
    equal([c.read(name) for name in ("tasks/0/out", "tasks/1/out", "step/0/err")], ["0\n", "1\n", "e\ne\n"], "the files of a step")
    c.run("srun", "echo", "plain", user=USER, env={"SRUN_OUTPUT": "by/variable"}).ok()
    equal(c.read("by/variable"), "plain\n", "the file of SRUN_OUTPUT")

    os.mkdir(os.path.join(c.home, "closed"), 0o755)
    c.run("srun", "-o", "closed/new/out", "true", user=USER).refused("Permission denied")
    job = c.sbatch("-o", "closed/%j/out", "--wrap", "true", user=USER)
    equal(c.wait_ended(job)[job][:2], ("FAILED", "0:53"), "a job that may not create its directory")
    equal(os.listdir(os.path.join(c.home, "closed")), [], "root's directory")


@test(sizes="ci full")
def test_launcher_variables(t):
    """mpirun and mpiexec are told to use srun --external-launcher, unless the user or MpiParams says otherwise."""
    show = "echo ${HYDRA_BOOTSTRAP--} ${HYDRA_LAUNCHER_EXTRA_ARGS--} ${I_MPI_HYDRA_BOOTSTRAP--} ${OMPI_MCA_plm_slurm_args--} $SLURM_NETWORK"

    def seen(c, env):
        job = c.sbatch("-o", "%j.out", "--network=x", "--wrap", show, user=USER, env=env)
        c.wait_ended(job)
        batch = c.read("%s.out" % job)
        equal(c.run("salloc", "--network=x", "sh", "-c", show, user=USER, env=env).ok().out, batch, "salloc's variables")
        return batch.replace("--external-launcher", "E").strip()

    c = t.cluster(controllers=1, nodes=1)
    equal(seen(c, {}), "slurm E slurm E x", "by default")
    equal(seen(c, {"HYDRA_BOOTSTRAP": "ssh", "OMPI_MCA_plm_slurm_args": "own"}), "ssh - slurm own x", "with the user's own")
    c = t.cluster("second", controllers=1, nodes=1, settings={"MpiParams": "ports=12000-12999,disable_slurm_hydra_bootstrap"})
    equal(seen(c, {}), "- - - E x", "when disabled")
    equal(seen(c, {"HYDRA_BOOTSTRAP": "slurm"}), "slurm E - E x", "when disabled and asked for")


@test(sizes="ci full")
def test_kill_on_bad_exit_after_grace(t):
    """A task on another node that ignores SIGTERM is killed after KillWait."""
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "1"})
    task = "trap '' TERM; [ $SLURM_PROCID = 0 ] && { touch ready; exec sleep 600; }; until [ -e ready ]; do sleep 0.05; done; exit 7"
    done = c.run("srun", "-K", "-N2", "sh", "-c", task, user=USER)
    check(done.code == 137 and "task 0: Killed" in done.err, "srun ended with %d: %s", done.code, done.err)


@test(sizes="ci full")
def test_heterogeneous_step_waits(t):
    """A step of two components in an ordinary job waits for both, holds neither meanwhile, and is cancelled as one."""
    c = t.cluster(controllers=1, nodes=2, cpus=1)
    script = c.script("""#!/bin/bash
srun -N1 -n1 -w n2 sh -c 'touch busy; until [ -e go ]; do sleep 0.05; done' &
until [ -e busy ]; do sleep 0.05; done
srun -n1 : -n1 sh -c 'touch up.$SLURM_STEP_ID.$SLURMD_NODENAME; exec sleep 600' 2> messages &
until grep -q 'temporarily disabled' messages; do sleep 0.05; done
until srun -I -N1 -n1 -w n1 touch go; do :; done
wait
""")
    job = c.sbatch("-N2", "-n2", script, user=USER)
    wait_until("both components", 90, lambda: {"up.2.n1", "up.2.n2"} <= set(os.listdir(c.home)))
    c.run("scancel", "%s.2" % job, user=USER).ok()
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job after its step was cancelled")


@test(sizes="ci full")
def test_prolog_sees_oversubscribe(t):
    prolog = os.path.join(t.dir, "prolog")
    with open(prolog, "w") as f:
        f.write("#!/bin/sh\necho $SLURM_JOB_OVERSUBSCRIBE >> %s.seen\n" % prolog)
    os.chmod(prolog, 0o755)
    c = t.cluster(controllers=1, nodes=1, settings={"Prolog": prolog})
    for words in ((), ("--exclusive",)):
        c.run("srun", *words, "true", user=USER).ok()
    with open(prolog + ".seen") as f:
        equal(f.read(), "OK\nNO\n", "SLURM_JOB_OVERSUBSCRIBE")

"""srun and salloc use the active configuration where their host's file is out of date."""
import pathlib

from harness import check, equal, test


@test(prolog=False)
def test_stale_file_on_login_host(t):
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": "3", "MpiParams": "disable_slurm_hydra_bootstrap"})
    stale = pathlib.Path(t.dir, "stale.conf")
    stale.write_text(pathlib.Path(c.dir, "muster.conf").read_text() + "KillWait=500\nMpiParams=\n")
    env = {"SLURM_CONF": str(stale)}
    equal(c.run("salloc", "sh", "-c", "echo ${HYDRA_BOOTSTRAP:-unset}", env=env).ok().out, "unset\n", "the variable for Hydra")
    said = c.run("srun", "sh", "-c", "scancel $SLURM_JOB_ID; sleep 60", env=env).err
    check("Waiting up to 5 seconds" in said, "srun says %r", said)

"""A job's request means the same to commands, controllers and agents, also where their releases differ."""
from harness import check, equal, local, test
from test_upgrade import wait_upgraded
from upgrades import start_previous, upgrade


@test(sizes="ci full", prolog=False)
def test_request_sizes(t):
    c = t.cluster(cpus=8, gpus=4, settings={"AccountingStorageEnforce": "limits"})
    c.run("sacctmgr", "-i", "add", "qos", "small", "Flags=DenyOnLimit", "MaxTRESPerJob=mem=100").ok()
    c.run("sbatch", "-q", "small", "--gres=gpu:2", "--mem-per-gpu=51", "--wrap=true").refused("QOSMaxMemoryPerJob")
    job = c.sbatch("-H", "-q", "small", "--gres=gpu:2", "--mem-per-gpu=50", "--wrap=true")
    shown = c.run("scontrol", "show", "job", job).ok().out
    check("ReqTRES=cpu=1,mem=100M,node=1,billing=1,gres/gpu=2" in shown, "%s", shown)
    equal(c.run("salloc", "-Q", "-G1", "--mem-per-gpu=50M", "printenv", "SLURM_MEM_PER_GPU").ok().out, "50\n", "salloc's variable")
    array = c.run("sbatch", "-a", "0-2000", "--wrap=true")
    for text in ("MaxArraySize is 1001", "raise MaxArraySize", "Batch job submission failed: Invalid job array specification\n"):
        array.refused(text)


def check_options(c, builds):
    """--segment acts in the controller, and the others in the agent."""
    for build in builds:
        local.link_programs(build, c.dir)
        c.run("sbatch", "-W", "--segment=1", "--wrap=true").ok()
        job = c.sbatch("-W", "-N2", "-n4", "--mem=50", "-m", "cyclic", "--mem-bind=none", "--exclusive=topo", "--wrap",
                       "echo $SLURM_MEM_BIND; srun -l printenv SLURM_NODEID | sort")
        equal(c.read("slurm-%d.out" % job), "none\n0: 0\n1: 1\n2: 0\n3: 1\n", "output with the commands of " + build)
        check("OverSubscribe=TOPO" in c.run("scontrol", "show", "job", job).ok().out, "--exclusive=topo is not shown")
    c.check_equal()


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_request_mixed_releases(t):
    c, new = start_previous(t, controllers=3, nodes=2, cpus=2, gpus=0)
    old = c.c["build"]
    builds = old, new
    upgrade(c, "c1", new)
    check_options(c, builds)
    upgrade(c, "c2", old)  # The previous release leads again.
    check_options(c, builds)
    for name in ("c2", "c3"):
        upgrade(c, name, new)
    wait_upgraded(c)
    check_options(c, builds)
    for name in c.c["nodes"]:
        upgrade(c, name, new)
    c.wait_registered()
    check_options(c, builds)

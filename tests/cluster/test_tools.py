"""How programs that drive Slurm call the commands and read them; none of them is needed here."""
import json
import os
import re
import time

from harness import USER, check, equal, test, wait_until


@test(sizes="ci full")
def test_tools_times(t):
    """Test frameworks ask for moments as seconds, people for what is short."""
    c = t.cluster(nodes=1)
    began = int(time.time())
    job = c.sbatch("--wrap", "true", user=USER)
    c.wait_ended(job)
    seconds = {"SLURM_TIME_FORMAT": "%s"}
    said = c.run("sacct", "-n", "-X", "-P", "-S", time.strftime("%F", time.localtime(began)), "-j", job, "-o", "jobid,state,exitcode,start,end,nodelist", env=seconds).ok()
    found = re.fullmatch(r"%s\|COMPLETED\|0:0\|(\d+)\|(\d+)\|n1\n" % job, said.out)
    check(found and began - 5 <= int(found[1]) <= int(found[2]) <= time.time() + 5, "moments in seconds: %s", said.out)
    equal(c.run("squeue", "-h", "-t", "all", "-j", job, "-o", "%S", env=seconds).ok().out.strip(), found[1], "squeue's start in seconds")
    check("StartTime=%s " % found[1] in c.run("scontrol", "show", "job", job, env=seconds).ok().out, "scontrol's start in seconds")
    plain = c.run("squeue", "-h", "-t", "all", "-j", job, "-o", "%S").ok().out.strip()
    for name in ("standard", ""):
        equal(c.run("squeue", "-h", "-t", "all", "-j", job, "-o", "%S", env={"SLURM_TIME_FORMAT": name}).ok().out.strip(), plain, "the usual form")
    year = c.sbatch("-H", "-b", "now+800days", "--wrap", "true")
    shown = c.run("scontrol", "show", "job", year, env={"SLURM_TIME_FORMAT": "relative"}).ok().out
    check(re.search(r"SubmitTime=(\d\d:\d\d:\d\d|Ystday \d\d:\d\d) ", shown), "a moment of today: %s", shown)
    check(re.search(r"StartTime=\d+ [A-Z][a-z][a-z] \d{4} ", shown), "a moment of another year: %s", shown)
    c.run("scancel", year).ok()


@test(sizes="ci full")
def test_tools_submit_dir(t):
    """Scripts go back to where sbatch was called, also when it was told another folder."""
    c = t.cluster(nodes=1)
    job = c.sbatch("-D", "/tmp", "-o", c.home + "/dirs", "--wrap", "pwd; echo $SLURM_SUBMIT_DIR; cd /usr; sbatch -W -o %s/inner --wrap 'echo $SLURM_SUBMIT_DIR'" % c.home, user=USER)
    c.wait_ended(job)
    equal(open(c.home + "/dirs").read().split("\n")[:2], ["/tmp", c.home], "folders of a script")
    equal(open(c.home + "/inner").read(), "/usr\n", "the folder of a job that a job submitted")


@test(sizes="ci full")
def test_tools_launcher(t):
    """MPI launchers start one daemon on each node, beside whatever runs there."""
    c = t.cluster(nodes=2)
    script = "srun -n2 sleep 20 & sleep 1; srun --external-launcher --ntasks-per-node=1 --kill-on-bad-exit --ntasks=2 sh -c 'echo $SLURMD_NODENAME $(nproc)'; kill $!"
    job = c.sbatch("-N2", "--ntasks-per-node=2", "-o", "out", "--wrap", script, user=USER)
    wait_until("the daemons to have spoken", 15, lambda: len([line for line in open(c.home + "/out") if re.match(r"n\d \d+\n", line)]) == 2)
    said = sorted(line for line in open(c.home + "/out") if line.startswith("n"))
    equal([line.split()[0] for line in said], ["n1", "n2"], "where daemons run")
    check(all(line.split()[1] == "2" for line in said), "CPUs of a daemon: %s", said)
    c.run("scancel", job).ok()


@test(sizes="ci full")
def test_tools_accounts(t):
    """Libraries list jobs by every state that waits, and read accounts by words and as JSON."""
    c = t.cluster(nodes=1)
    held = c.sbatch("-H", "--wrap", "true", user=USER)
    ran = c.sbatch("--mem=100", "--wrap", "sleep 300", user=USER)
    wait_until("the second job to run", 30, lambda: c.states(ran)[ran][0] == "RUNNING")
    equal(c.run("squeue", "--user=" + USER, "--states=PD,CF,RF,RH,RQ,SE", "--noheader", "--format=%i", "-r").ok().out, "%d\n" % held, "jobs that wait")
    equal(c.run("squeue", "-h", "--states=RD").ok().out, "", "jobs in a state that none has")
    c.run("squeue", "--states=XX").refused("Invalid job state specified: XX")
    for words in (["squeue"], ["sinfo"], ["sacct"], ["scancel", ran], ["scontrol", "show", "job"]):
        c.run(*words, env={"SLURM_CLUSTERS": "elsewhere"}).refused("elsewhere")
    wait_until("the script to run", 20, lambda: "batch" in c.run("squeue", "-h", "-s").out)
    c.run("scancel", ran, held, user=USER).ok()
    c.wait_ended(ran, held)

    def rows():
        said = c.run("sacct", "-n", "-P", "-j", ran, "-o", "jobid,state,exitcode").ok().out
        return dict(line.split("|", 1) for line in said.splitlines())
    wait_until("the script to have ended with its signal", 20, lambda: rows()["%d.batch" % ran] == "CANCELLED|0:15")
    check(re.fullmatch(r"CANCELLED by \d+\|0:0", rows()[str(ran)]), "a job that was cancelled: %s", rows())
    job = json.loads(c.run("sacct", "--json", "-j", ran).ok().out)["jobs"][0]
    equal((job["exit_code"]["signal"]["id"]["number"], job["association"]["user"]), (0, USER), "the job in JSON")
    tres = job["steps"][0]["tres"]
    equal([(had["type"], had["count"]) for had in tres["allocated"]], [("cpu", 1), ("mem", 100), ("node", 1)], "what its script had")
    peak = [used for used in tres["requested"]["max"] if used["type"] == "mem"]
    check(peak and peak[0]["count"] > 0 and peak[0]["node"] == "n1", "its memory: %s", tres)


@test(sizes="ci full")
def test_tools_exporter(t):
    """Exporters split sdiag's lines at the colon: a cycle is the scheduler's the first time and backfill's the second."""
    c = t.cluster(nodes=1)
    c.sbatch("-H", "--wrap", "true")
    lines = [line.split(":", 1) for line in c.run("sdiag").ok().out.splitlines() if ":" in line]
    seen = {}
    for name, value in lines:
        seen.setdefault(name.strip(), []).append(value.strip())
    for name, times in (("Server thread count", 1), ("Jobs pending", 1), ("Jobs running", 1), ("Last cycle", 2), ("Mean cycle", 2)):
        check(len(seen.get(name, [])) == times and all(value.isdigit() for value in seen[name]), "%s: %s", name, seen.get(name))
    equal(seen["Jobs pending"], ["1"], "jobs that wait")


@test(sizes="ci full")
def test_tools_interactive(t):
    """Sites whose salloc gives a shell on the first node; srun works in it, as it does in a script."""
    c = t.cluster(nodes=2, settings={"LaunchParameters": "use_interactive_step,mem_sort"})
    environment = {"SHELL": "/bin/sh"}
    said = c.run("salloc", "-N2", "-n2", stdin="echo shell on $SLURMD_NODENAME; srun sh -c 'echo task on $SLURMD_NODENAME'; exit 3\n", user=USER, env=environment)
    for line in ("shell on n1", "task on n1", "task on n2"):
        check(line in said.out, "salloc's shell: %s", said.out)
    equal(said.code, 3, "salloc's exit code is the shell's")
    here = c.run("salloc", "-n1", "sh", "-c", "echo here ${SLURMD_NODENAME:-only}", user=USER).ok()
    equal(here.out, "here only\n", "a command that was named runs where salloc does")
    twice = c.run("salloc", "sh", "-c", "for i in 1 2; do srun --interactive printenv SLURM_STEP_ID; done", user=USER).ok()
    equal(twice.out, "4294967290\n0\n", "only a job's first interactive step goes without a number")


@test()
def test_habits(t):
    """What hands that know Slurm type without thinking."""
    c = t.cluster(nodes=1)
    c.run("sacctmgr", "-i", "add", "qos", "short", "set", "maxwall=1:00:00", "MaxJobsPU=2").ok()
    equal(c.run("sacctmgr", "-nP", "show", "qos", "short", "format=name,maxwall,maxjobspu").ok().out, "short|01:00:00|2\n", "a QOS added with set")
    folder = os.path.join(c.home, "tools")
    os.mkdir(folder)
    with open(os.path.join(folder, "on_path.sh"), "w") as f:
        f.write("#!/bin/sh\npwd\n")
    c.run("sbatch", "on_path.sh", user=USER).refused("Unable to open file on_path.sh")
    c.run("sbatch", "-W", "-o", "there", "on_path.sh", user=USER, env={"PATH": folder + ":" + c.c["dir"] + "/bin:" + os.environ["PATH"]}).ok()
    c.run("sbatch", "-W", "-D", folder, "-o", c.home + "/below", "on_path.sh", user=USER).ok()
    equal([open(os.path.join(c.home, name)).read() for name in ("there", "below")], [c.home + "\n", folder + "\n"], "folders of scripts found elsewhere")
    equal(c.run("salloc", "-D", "/tmp", "sh", "-c", "pwd; echo $SLURM_SUBMIT_DIR", user=USER).ok().out, "/tmp\n%s\n" % c.home, "the folder of salloc's command")
    c.run("scontrol", "update", "jobid=", "comment=x").refused("Invalid job id specified")
    held = c.sbatch("-H", "--wrap", "true", user=USER)
    for words in (["update", "nodename=n1", "weight=9"], ["release", held], ["reconfigure"], ["setdebug", "info"]):
        c.run("scontrol", "--at", "@5", *words).refused("--at is read-only")
    equal(c.run("squeue", "-h", "-o", "%r").ok().out, "JobHeldUser\n", "a job that was not released in the past")

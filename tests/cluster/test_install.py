"""What `meson install` puts down: every command under its name, manual pages, completions, units, and a cluster that runs from it."""
import glob
import os
import pathlib
import re
import subprocess

import rest
from harness import TOP, USER, Skip, check, equal, test, wait_until
from test_tutorial import READ_ONLY, examples, matches

COMMANDS = ["sbatch", "salloc", "srun", "squeue", "sinfo", "scancel", "scontrol", "sacct", "sdiag", "sacctmgr", "sshare", "sprio"]


@test(sizes="ci full", build="plain", seconds=120)
def test_installed(t):
    build = os.environ["MUSTER_BUILD"]
    if not os.path.isdir(os.path.join(build, "meson-private")):
        raise Skip("the build is no directory of meson")
    root = os.path.join(t.dir, "root")
    made = subprocess.run(["meson", "install", "-C", build, "--no-rebuild", "--quiet", "--destdir", root], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, stdin=subprocess.DEVNULL)
    equal(made.returncode, 0, "meson install: " + made.stdout[-500:])
    prefix = os.path.dirname(os.path.dirname(glob.glob(root + "/**/sbin/musterd", recursive=True)[0]))
    for name in COMMANDS + ["muster"]:
        said = subprocess.run([os.path.join(prefix, "bin", name), "-V"], stdout=subprocess.PIPE, text=True)
        check(said.returncode == 0 and said.stdout.startswith("slurm 24.05"), "%s -V says %r", name, said.stdout)
        with open(os.path.join(prefix, "share/man/man1", name + ".1")) as f:
            check(f.read().lstrip().startswith((".TH", ".\\\"")), "%s.1 is no manual page", name)
    for page in ("man5/muster.conf.5", "man7/muster-ends.7", "man7/muster-containers.7", "man8/musterd.8", "man8/muster-agent.8",
                 "man5/slurm.conf.5", "man8/slurmctld.8", "man8/slurmd.8", "man8/sackd.8", "man8/muster-web.8", "man5/job_submit.lua.5",
                 "man1/muster-pbs.1", "man1/muster-lsf.1"):
        said = subprocess.run(["groff", "-man", "-ww", "-z", os.path.join(prefix, "share/man", page)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        check(said.returncode == 0 and not said.stdout, "%s: %s", page, said.stdout)
    for name in COMMANDS + ["sstat", "sreport", "seff", "sbcast", "sattach", "scrontab", "strigger"]:
        path = os.path.join(prefix, "share/bash-completion/completions", name)
        said = subprocess.run(["bash", "-c", ". %s && complete -p %s" % (path, name)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        check(said.returncode == 0, "no completion for %s: %s", name, said.stdout)
    for name in ("qsub", "qstat", "qdel", "bsub", "bjobs", "bkill"):
        check(not os.path.lexists(os.path.join(prefix, "bin", name)), "%s could hide a site's own command", name)
        said = subprocess.run([os.path.join(prefix, "libexec/muster/pbs-lsf", name), "--help"], stdout=subprocess.PIPE, text=True)
        check(said.stdout.startswith("Usage: " + name), "%s --help says %r", name, said.stdout)
    for name in ("libexec/muster/drmaa/libdrmaa.so", "include/muster/drmaa.h"):
        check(os.path.exists(os.path.join(prefix, name)), "%s is not installed", name)
    units = glob.glob(root + "/**/*.service", recursive=True)
    equal(sorted(os.path.basename(u) for u in units),
          ["muster-agent.service", "muster-backup.service", "muster-follower.service", "muster-jwks.service", "muster-web.service",
           "musterd.service", "sackd.service", "slurmctld.service", "slurmd.service"], "units")
    for unit in units:
        with open(unit) as f:
            program = re.search(r"^ExecStart=[-@:+!]*(\S+)", f.read(), re.M).group(1)
        check(os.access(root + program, os.X_OK), "%s starts %s, which is not installed", os.path.basename(unit), program)
    equal(len(glob.glob(prefix + "/libexec/muster/auditors/*")), 1, "kept auditors")
    os.environ["MUSTER_BUILD"] = prefix
    c = t.cluster(controllers=1, nodes=1)
    job = c.sbatch("-o", "out", "--wrap", "srun hostname", user=USER)
    equal(c.wait_ended(job)[job][:2], ("COMPLETED", "0:0"), "a job of the installed cluster")
    c.run("muster", "replay", os.path.join(c.dir, "state", "c1")).ok()


def check_readme_example(t, where):
    """Types the README's session as it stands, except that WHERE is the quickstart's directory."""
    os.symlink(os.path.join(TOP, "deploy"), os.path.join(t.dir, "deploy"))

    def shell(line):
        ran = subprocess.run(["bash", "-ec", "%s\n%s" % (setup, line)], cwd=t.dir, env={"PATH": os.environ["PATH"]},
                             stdin=subprocess.DEVNULL, capture_output=True, text=True)
        equal(ran.returncode, 0, "the exit code of %s (%s)" % (line, ran.stderr))
        return ran.stdout

    def leaders():
        return [line.split()[0] for line in shell("muster controller list").splitlines() if line.split()[2] == "leader"]

    text = pathlib.Path(TOP, "README.md").read_text(encoding="utf-8").replace("/tmp/muster-quickstart", where)
    (_, ((setup, _), *session)), = examples(text)
    first_leader, = leaders()
    for command, shown in session:
        if " kill " in command:
            wait_until("the first job's start", 30, lambda: shell("squeue -h -tR -o %j") == "train\n")
        if command.startswith(READ_ONLY):
            wait_until("%s to print\n%s" % (command, shown), 30, lambda: matches(shown, shell(command)))
        else:
            output = shell(command)
            check(matches(shown, output), "%s printed\n%s\nbut the README shows\n%s", command, output, shown)
    down = re.findall(r"^(\w+) +controller +down ", shell("deploy/local-cluster status %s || true" % where), re.M)
    equal(down, [first_leader], "the controllers that are down")
    equal(shell("squeue -h -n train -O RestartCnt").strip(), "0", "the restarts of the first job")


@test(build="plain")
def test_quickstart(t):
    """The README's first command, from a shell that has no variable but PATH, and then its example."""
    where = os.path.join(t.dir, "c")
    t.after.append(lambda: subprocess.run([os.path.join(TOP, "deploy/local-cluster"), "down", where], stdout=subprocess.DEVNULL, check=True))
    ran = subprocess.run([os.path.join(TOP, "deploy/quickstart"), where], env={k: os.environ[k] for k in ("PATH", "MUSTER_BUILD")},
                         stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    equal(ran.returncode, 0, "deploy/quickstart: " + ran.stdout[-1000:])
    for words in ("Submitted batch job 1", "Hello from n", "COMPLETED", "local-cluster down " + where):
        check(words in ran.stdout, "%r is not in %s", words, ran.stdout)
    url, token = re.search(r"(http://\S+)/#token=(\S+)", ran.stdout).groups()
    equal(rest.Client(url, token).get("/muster/v1/whoami").ok()["user"], "root", "the user of the printed link")
    check(os.path.exists(os.path.join(os.environ["MUSTER_BUILD"], "tests/exec/nvml/libnvidia-ml.so.1")), "no library for local-cluster --nvml")
    check_readme_example(t, where)


@test(sizes="ci full", build="plain", prolog=False)
def test_quickstart_names_its_failure(t):
    def fails(*words, **variables):
        env = {"PATH": os.environ["PATH"], "MUSTER_BUILD": t.dir + "/build", **variables}
        ran = subprocess.run([TOP + "/deploy/quickstart", *words, t.dir + "/c"], env=env, capture_output=True, text=True)
        equal(ran.returncode, 1, "the exit code")
        return ran.stderr
    for said, cause in ((fails(CC="no-such-compiler"), "no-such-compiler"), (fails("--libraft", t.dir + "/none"), "cannot read"),
                        (fails("--libraft", TOP + "/LICENSE"), "LICENSE is not Debian 12's libraft-dev")):
        check(cause in said, "%r is not in %s", cause, said)

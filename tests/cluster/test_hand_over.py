"""muster import slurm --hand-over: whose shells reach which system. Slurm's commands only print their names here."""
import os
import pathlib
import pwd
import shutil
import subprocess

import slurm_beside
from harness import USER, check, equal, local, test
from slurm_beside import DIR

PROFILE = pathlib.Path("/etc/profile.d")
WHICH = "sbatch --version; printenv SLURM_CONF"
ACCOUNTS = ("add account physics,chemistry", "add account optics parent=physics", "add user %s account=optics" % USER,
            "add user daemon account=chemistry", "add user daemon account=physics", "add user bin account=chemistry")


class Host:
    def __init__(self, t):
        slurm_beside.own_host_files()
        (DIR / "bin").mkdir(parents=True)
        (DIR / "slurm.conf").touch()
        for name in ("sbatch", "scancel"):
            local.write(str(DIR / "bin" / name), "#!/bin/sh\necho old-%s\n" % name, 0o755)
        self.site_profile = "export PATH=%s/bin:$PATH SLURM_CONF=%s/slurm.conf\n" % (DIR, DIR)
        (PROFILE / "slurm.sh").write_text(self.site_profile)
        self.c = t.cluster(controllers=1, nodes=1, settings={"FirstJobId": "100000"})
        self.conf = pathlib.Path(self.c.dir, "muster.conf")
        self.conf.write_text("# Delete the next line to admit all accounts.\nPartitionName=DEFAULT AllowAccounts=root\n"
                             + self.conf.read_text())
        self.c.run("scontrol", "reconfigure").ok()
        for words in ACCOUNTS:
            self.c.run("sacctmgr", "-i", *words.split()).ok()

    def command(self, *words, **options):
        program = os.path.join(self.c.dir, "bin", "muster")
        return self.c.run(program, "import", "slurm", *words, *slurm_beside.Recorded.options, **options)

    def shell(self, user, words, **variables):
        """Runs a shell with as little environment as sshd gives it."""
        entry = pwd.getpwnam(user)
        env = {"PATH": "/usr/bin:/bin", "HOME": "/nonexistent", **variables}
        return subprocess.run(words, user=entry.pw_uid, group=entry.pw_gid, env=env, cwd="/", stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=60)

    def reaches(self, user, shell=("bash", "-lc"), **variables):
        lines = self.shell(user, [*shell, WHICH], **variables).stdout.splitlines()
        if len(lines) == 2 and lines[0].startswith("slurm ") and lines[1] == str(self.conf):
            return "muster"
        return "slurm" if lines == ["old-sbatch", str(DIR / "slurm.conf")] else lines

    def on_muster(self):
        reached = {user: self.reaches(user) for user in (USER, "daemon", "bin", "root")}
        equal([system for system in reached.values() if system not in ("muster", "slurm")], [], "shells that reach neither system")
        return [user for user, system in reached.items() if system == "muster"]

    def admitted(self):
        return [word for word in self.c.run("scontrol", "show", "partition").ok().out.split() if word.startswith("AllowAccounts=")][0]


def check_refusals(h):
    h.command("--hand-over", "physics", user=USER).refused("only root")
    h.command("--hand-over", "physics,phisics").refused("phisics", "--sync")
    h.command("--hand-over", "physics,").refused("no account ''")
    for words in ("--queue --partition=gpu", "--return --user bob", "--queue --account physics"):
        h.command(*words.split()).refused("--hand-over")
    check("logins of %s would reach" % USER in h.command("--hand-over", "physics", "--plan").ok().out, "the plan lacks the member")
    equal((h.on_muster(), h.admitted()), ([], "AllowAccounts=root"), "what refusals and a plan have changed")


def check_team(h):
    out = h.command("--hand-over", "Physics").ok().out
    check("daemon stay" in out, "the user of two accounts is not listed: %s", out)
    equal((h.command("--hand-over", "physics").ok().out, h.on_muster(), h.admitted()), (out, [USER], "AllowAccounts=root,physics"),
          "the second report, the shells and the accounts")
    equal(h.shell(USER, ["bash", "-lc", "srun -Q echo ran"]).stdout, "ran\n", "the member's first job")
    check("in-slurm scancel" in h.shell(USER, ["bash", "-lic", "true"]).stderr, "an interactive login has no notice")
    equal(h.shell(USER, ["bash", "-lc", "true"]).stderr + h.shell("bin", ["bash", "-lic", "true"]).stderr.partition("bash:")[0], "",
          "what other logins print")
    equal(h.reaches(USER, ("sh", "-lc")), "muster", "a POSIX shell")
    equal(h.reaches(USER, ("bash", "-c"), SSH_CLIENT="127.0.0.1 1 22"), "muster", "the command of an ssh")
    for shell in filter(shutil.which, ("tcsh", "zsh")):
        equal(h.reaches(USER, (shell, "-c")), "muster", shell)
        equal(h.shell(USER, [shell, "-c", "printenv MUSTER_SHELL"], SLURM_JOB_ID="7").stdout, "", shell + " in a job of Slurm")
    equal([h.reaches(USER, SLURM_JOB_ID="7"), h.reaches("bin", SLURM_JOB_ID="100007"),
           h.reaches("bin", SLURM_JOB_ID="7", MUSTER_COMMAND_DIR="/")], ["slurm", "muster", "muster"],
          "login shells in a job of Slurm, of Muster, and in a moved one")
    equal(h.reaches(USER, ("bash", "-lc", 'in-slurm bash -lc "$0"')), "slurm", "a login shell under in-slurm")


def check_foreign_ids(h):
    held = h.c.sbatch("-H", "--wrap", "true", user=USER)
    for command in ("scancel 7", "scancel -Q 7_2", "scancel --me 7", "scancel -s USR1 7.0", "scontrol hold 7", "scontrol release 7",
                    "scontrol requeue 7", "scontrol update JobId=%d Dependency=afterany:7" % held, "in-slurm scancel %d" % held,
                    *("sbatch -d %s:7 --wrap true" % kind for kind in ("after", "afterany", "afterok", "afternotok"))):
        ran = h.shell(USER, ["bash", "-lc", command])
        check(ran.returncode and ran.stderr and not ran.stdout, "%s gives %d: %s%s", command, ran.returncode, ran.stdout, ran.stderr)
    h.c.run("sbatch", "-d", "afterany:7", "--wrap", "true").refused("job in Slurm")
    equal(h.c.run("scancel", held, held + 9, user=USER).ok().err, "", "what a scancel of Muster's IDs says")
    for option in ("--me", "--name=job"):
        check("jobs in Slurm are not affected" in h.c.run("scancel", option, user=USER).ok().err, "scancel %s gives no warning", option)


def check_changes(h):
    h.c.run("sacctmgr", "-i", "modify", "user", "daemon", "set", "DefaultAccount=physics").ok()
    h.command("--hand-over", "physics").ok()
    equal(h.on_muster(), [USER, "daemon"], "the shells after a change of members")
    h.command("--hand-over", "chemistry").ok()
    h.command("--hand-back", "physics").ok()
    equal(h.on_muster(), ["bin"], "the shells after one team has gone back")
    (PROFILE / "zzz.sh").write_text(h.site_profile)
    h.command("--hand-over", "chemistry").refused("a login shell of bin", str(DIR))
    h.command("--hand-over", "all").refused("no shell was switched")
    (PROFILE / "zzz.sh").unlink()
    equal(h.on_muster(), ["bin"], "the shells after a failed hand-over")
    with open("/etc/passwd", "a") as passwd:
        passwd.write("JSmith:x:4711:100::/nonexistent:/bin/sh\n")
    h.c.run("sacctmgr", "-i", "add", "user", "jsmith", "account=chemistry").ok()
    h.command("--hand-over", "chemistry").ok()
    equal(h.reaches("JSmith"), "muster", "the shell of a user whom Slurm has in lower case")


def check_everybody(h):
    def waits_for():
        script = os.path.join(os.path.dirname(os.path.realpath(h.c.dir + "/bin/muster")), "import-hand-over")
        return h.c.run(script, "", "", "", "check", h.c.dir + "/bin/muster", h.conf).out

    check("--hand-over all" in waits_for(), "the final switch does not wait for the hand-over")
    shells = {user: subprocess.Popen(["-sh", "-c", "echo; read line"], executable="/bin/sh", user=user, cwd="/", stdin=subprocess.PIPE,
                                     stdout=subprocess.PIPE) for user in ("bin", "daemon")}
    for shell in shells.values():
        shell.stdout.readline()
    h.command("--hand-over", "all").ok()
    equal((h.on_muster(), h.admitted()), ([USER, "daemon", "bin", "root"], "AllowAccounts=ALL"), "the shells and the accounts")
    check(waits_for().endswith("must end: daemon (PID %d)\n" % shells["daemon"].pid), "the old shells: %s", waits_for())
    for shell in shells.values():
        shell.communicate()
    equal(waits_for(), "", "the unmet conditions")
    h.command("--hand-back", "physics").refused("--hand-back all")


@test(sizes="ci full", prolog=False)
def test_hand_over(t):
    def shell_files():
        return subprocess.run("ls -R /etc/profile.d /etc/csh; cat /etc/bash.bashrc /etc/zsh/zshenv", shell=True, capture_output=True).stdout

    h = Host(t)
    before = shell_files()
    for step in (check_refusals, check_team, check_foreign_ids, check_changes, check_everybody):
        step(h)
    h.c.stop("c1")
    for _ in range(2):
        h.command("--hand-back", "all").ok()
    equal((h.on_muster(), shell_files()), ([], before), "the shells and their files after the way back")
    h.c.start("c1")

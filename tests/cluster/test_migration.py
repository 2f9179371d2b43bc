"""The stages of a migration beside a real Slurm, or its recorded answers. test_move.py has the details of moving a queue."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import urllib.request

import slurm_beside
from harness import USER, check, equal, test, wait_until
from slurm_beside import DIR, WORK
from test_move import Site, check_old_shell, notes, reports

ACCOUNTS = ("add qos high priority=5 maxjobspu=30", "add account lab grptres=cpu=90 qos=normal,high", "add account sub parent=lab",
            "add user %s account=sub qos-=high" % USER)
LOOK = WORK / "look"
# Recorded times are years old, so the running jobs have no time limits.
QUEUE = """export GATE=gate
sbatch -t 0 -w n1 --gres=gpu:2 job       # 2
sbatch -t 0 -N2 -n4 -w n[1-2] job        # 3
sbatch -t 0 -w n3 -c2 -a 1-5%2 job       # 4, with 5 and 6
until [ $(squeue -h -t R | wc -l) = 4 ]; do sleep 0.2; done
sbatch -N1 -n4 --mem=1G -J 'a|b' job           # 7
sbatch -d afterok:7,afterany:4 job             # 8
sbatch -H job                                  # 9
sbatch --reservation=course job                # 10
sbatch -n4 : -n2 --gpus-per-task=1 job         # 11 and 12
"""


def record(name):
    if os.environ.get("MUSTER_RECORD"):
        shutil.copy(DIR / "bin/calls", slurm_beside.DATA / name)


def in_look(s, command):
    return s.c.run("sh", "-ec", ". %s/env.sh; %s" % (LOOK, command), user=USER).ok()


def check_estimates(s, out):
    why = in_look(s, "muster why 7")
    check("estimates" in why.err and "7" in why.out, "why says %s%s", why.out, why.err)
    check("State=DOWN" not in why.out, "why blames a user for the import's pause: %s", why.out)
    whatif = "muster whatif --from -1days --replays 0 --add-nodes 'n[4-9]=n1'"
    check(re.search(r"estimates\n(.*\n)*  job 7: .*with the change: 2", in_look(s, whatif).out), "whatif: %s", in_look(s, whatif).out)
    starts = {row["job"]: row["what_if_start_usec"] for row in json.loads(in_look(s, whatif + " --json").out)["waiting_estimates"]}
    check(starts[7] and not starts[9], "the starts with more nodes: %s", starts)
    address, token = re.search(r"(http://[\d.:]+).*token=(\S+)", out).groups()
    with urllib.request.urlopen(urllib.request.Request(address + "/muster/v1/cluster", headers={"X-SLURM-USER-TOKEN": token})) as page:
        check("estimates" in str(json.load(page)["warnings"]), "the page has no label")


def look(t, slurm):
    s = Site(t, slurm, spare=False)
    slurm.do("; ".join("sacctmgr -i " + words for words in ACCOUNTS))
    slurm.do("scontrol create reservation=course Users=%s StartTime=2090-01-01 Duration=60 Nodes=n2" % USER)
    s.submit("sbatch -W job\n" + QUEUE, 12)
    slurm.do("scontrol update NodeName=n3 State=drain Reason='bad fan'; sleep 2")
    slurm.configure_database("PrivateData=events\nPurgeStepAfter=2\n")
    s.move("--look", WORK, user=USER).refused("was not made by --look")
    with contextlib.ExitStack() as stack:
        out = s.move("--look", LOOK, user=USER).ok().out
        stack.callback(in_look, s, "muster fork stop %s/sandbox" % LOOK)
        check("4 running and 6 pending jobs copied, 0 left out" in out, "the report: %s", out)
        calls = [call for call in slurm.calls() if not call.endswith("%x")]  # Before 24.05, excluded nodes take one more.
        equal(len(calls), 12, "the calls of the refusal and the look")
        equal([call for call in slurm.calls() if not re.match(r"(\w+ show|sacct|squeue|sinfo) ", call)], [], "calls that may write")
        running = "TZ=UTC squeue -h -t R -S i -o %i/%N/%C/%u"
        equal(in_look(s, running).out.split(), [row + USER for row in ("2/n1/1/", "3/n[1-2]/4/", "4_1/n3/2/", "4_2/n3/2/")], "what runs")
        for command in (running + "/%S/%b", "TZ=UTC squeue -hr -t PD -o %i/%j/%V/%l/%C/%a"):
            slurm.expect(command + " | sed s,gres:,gres/,", *in_look(s, command).out.split())  # 22.05 has the colon
        equal(in_look(s, "sinfo -hR -o %N:%E; sacct -nXP -j 1 -o State; squeue -h -j 8,9 -S i -o %r; "
                         "sacctmgr -nP show assoc account=lab,sub format=User,QOS,GrpTRES").out.splitlines(),
              ["n3:bad fan", "COMPLETED", "Dependency", "JobHeldUser", "|high,normal|cpu=90", "|high,normal|", USER + "|normal|"],
              "the copy")
        equal(in_look(s, "scontrol show config | awk '/^(PrivateData|MusterKeepSteps) / {print $3}'").out.split(), ["3months", "events"],
              "the sandbox's retention and privacy")
        check_estimates(s, out)
        slurm.do("scancel 9")
        slurm.before("sacct -aDp", "false")
        s.move("--look", LOOK, user=USER).refused("injected failure", "repeat")
        check("9" in in_look(s, "squeue -h -o %i").out.split(), "a failed refresh has changed the sandbox")
        s.move("--look", LOOK, user=USER).ok()
        check("9" not in in_look(s, "squeue -h -o %i").out.split(), "the refresh has kept a cancelled job")


@test(sizes="ci full", prolog=False, build="plain")
def test_look_recorded(t):
    with slurm_beside.recorded("look") as slurm:
        look(t, slurm)


@test(sizes="full", seconds=300, prolog=False, build="plain")
def test_move_real_look(t):
    with slurm_beside.real() as slurm:
        look(t, slurm)
    record("look")


def check_moves_again(s):
    s.slurm.do("scontrol update PartitionName=debug State=down")
    s.submit("sbatch -H job; sbatch -H -a 1-2 job; sbatch -H -N2 job; sbatch -H -N1 : -N2 job", 5)
    s.take_nodes("n1")
    reports(s.switch("--plan").ok(), dict.fromkeys((1, 2, 3, 4), "would move"))  # Two of them need nodes that Muster lacks so far.
    s.slurm.do("scancel 3 4")
    reports(s.move().ok(), {1: "moved (", 2: "moved ("})
    for _ in range(2):
        s.slurm.restart()
        reports(s.give_back().ok(), {1: "returned", 2: "returned"})
        wait_until("the purge of the returned jobs", 60, lambda: not s.words("squeue", "-h", "-t", "all"))
        reports(s.switch().ok(), {1: "moved (", 2: "moved ("})
    s.c.run("scontrol", "release", "1,2", user=USER).ok()
    wait_until("the moved jobs", 60, lambda: not s.words("squeue", "-h"))
    equal(s.words("sacct", "-nXP", "-j", "1,2", "-o", "State"), ["COMPLETED"] * 3, "the records of jobs that moved three times")


def check_own_jobs_return(s):
    def submit(*words, **variables):
        return s.c.sbatch(*words, user=USER, cwd=WORK, env=variables)

    array = submit("-a", "1-3%1", "job", GATE="gate", DO="echo $SLURM_ARRAY_TASK_COUNT")
    wait_until("the first task", 60, lambda: len(notes("start")) == 4)
    s.words("scontrol", "update", "NodeName=n1", "State=DRAIN", "Reason=slurm")
    (WORK / "gate").touch()
    wait_until("its end", 60, lambda: not s.words("squeue", "-h", "-w", "n1"))
    first = submit("-J", "a b", "-n2", "--gpus-per-task=1", "--mem=300", "--comment=mine", "--signal=B:USR1@9", "-o", "first",
                   "job", "x y", "", V="1\n'2", DO='echo "$#$1$V $SLURM_SUBMIT_DIR $CUDA_VISIBLE_DEVICES"; srun echo step')
    s.words("scontrol", "update", "JobId=%d" % first, "TimeLimit=7")
    others = [submit("-d", "afterok:%d" % first, "-G1", "job"), submit("-H", "--export=NONE", "--gres=gpu:1", "-L", "tool", "job"),
              submit("-n1", ":", "-n2", "job")]
    odd = submit("--retries=2", "job")
    s.slurm.restart()
    s.slurm.do("scontrol update PartitionName=debug State=down")
    for call in ("JobId=7 .*moved", "JobId=8 .*returning", "release 7"):
        s.slurm.before(call, "false")
        s.give_back().refused("repeat")
        if call.endswith("moved"):
            check("return was interrupted" in s.move("--queue", "--plan").refused().out, "an unmarked copy would move")
            s.slurm.do("scontrol release 7", USER)
            s.slurm.expect("echo $((($(date +%s -d $(squeue -h -j 7 -O EligibleTime)) - $(date +%s)) / 86400 > 3000))", "1")
    reports(s.give_back().refused("attention"), {**dict.fromkeys([first, *others], "returned as"), odd: "--retries"})
    equal(s.words("squeue", "-h", "-o", "%i"), [str(odd)], "the jobs left in Muster")
    s.words("scancel", odd)
    check_old_shell(s, {array: 6, first: 7})
    s.slurm.expect("squeue -h -j 7 -o %j/%l/%m/%k/%u; squeue -h -j 8 -o %E; squeue -h -j 9 -o %r",
                   "a", "b/7:00/300M/mine/" + USER, "afterok:7(unfulfilled)", "JobHeldUser")
    return array


def check_files(s):
    for words in (*ACCOUNTS, "add qos all preempt=high gracetime=70 preemptexempttime=5:00 maxwall=90 flags=denyonlimit idlegputime=30",
                  "modify account lab set QuotaTRES=gres/gpu=2 MaxWall=1-0 description=no#1",
                  "modify account sub set GrpTRES=gres/gpu:test=1 MaxTRES=mem=2G,gres/gpu=1 fairshare=parent"):
        s.words("sacctmgr", "-i", *words.split())
    s.give_back("--into", WORK / "back").ok()
    check("QuotaTRES=" in (WORK / "back/muster-accounts.cfg").read_text(), "the dump lacks what Slurm cannot hold")
    seconds = sum(map(int, s.words("sacct", "-anXP", "-S2000-01-01", "-o", "CPUTimeRAW")))
    check("|%s|cpu|%d\n" % (USER, seconds) in (WORK / "back/usage.txt").read_text(), "the usage lacks %d CPU seconds", seconds)
    equal((WORK / "back/jobs.txt").read_text().count("|COMPLETED|"), 4, "completed jobs in the records")
    for command in ("sacctmgr -nP show qos all,high format=Name,Priority,Preempt,GraceTime,PreemptExemptTime,MaxWall,Flags,MaxJobsPU",
                    "sacctmgr -nP show assoc account=lab,sub format=Account,User,ParentName,Share,QOS,MaxWall,MaxTRES"):
        s.slurm.expect(command, *s.words(*command.split()))


def check_tables_stay(s):
    def stays(options, why):
        (WORK / "table").write_text("#SCRON --chdir=/tmp %s\n0 3 29 2 * true\n" % options)
        s.c.run("scrontab", WORK / "table", user=USER).ok()
        out = s.give_back().refused("attention").out
        check(why in out, "the report: %s", out)

    s.configure("ScronParameters=enable")
    (WORK / "hosts").write_text("n1\n")
    stays("--nodefile=%s/hosts" % WORK, "root must not read")
    s.slurm.do("printf '#SCRON --chdir=/tmp\\n0 3 29 2 * echo kept\\n' | scrontab -", USER)
    s.slurm.before("scrontab .* -l", "false")
    stays("", "cannot read its owner's table")
    s.slurm.do("scrontab -l | grep kept; scrontab -r", USER)
    check("Table of %s: returned" % USER in s.give_back().ok().out, "the table did not return")
    s.slurm.do("scrontab -r", USER)


def check_races(s):
    """These act in the middle of a return, so they need a real Slurm."""
    array = s.c.sbatch("-H", "-a", "1-3", "job", user=USER, cwd=WORK)
    s.slurm.before("returning.*Dependency", ". %s/env.sh; scancel %d_2" % (s.c.dir, array))
    reports(s.give_back().ok(), {array: "returned"})
    s.slurm.expect("squeue -hr -o %K", "1", "3")
    job = s.c.sbatch("-H", "-J", "early", "--wrap", "sleep 300", user=USER, cwd=WORK)
    s.slurm.before("moved", "false")
    s.give_back().refused("repeat")
    s.slurm.do("id=$(squeue -h -n early -o %i); scontrol update JobId=$id StartTime=now; scontrol release $id")
    s.slurm.expect("squeue -h -n early -o %t", "R")
    reports(s.give_back().refused("attention"), {job: "CONFLICT"})
    s.slurm.expect("squeue -h -n early -o %t", "R")


def round_trip(t, slurm):
    s = Site(t, slurm, spare=False)
    check_moves_again(s)
    array = check_own_jobs_return(s)
    check_files(s)
    check_tables_stay(s)
    return s, array


@test(sizes="ci full", seconds=240, prolog=False)
def test_return_recorded(t):
    with slurm_beside.recorded("return") as slurm:
        round_trip(t, slurm)


@test(sizes="full", seconds=400, prolog=False)
def test_move_real_return(t):
    with slurm_beside.real() as slurm:
        s, array = round_trip(t, slurm)
        slurm.do("scontrol update PartitionName=debug State=up; scontrol release 9")
        slurm.expect("squeue -h")
        equal(sorted(note.job for note in notes("start")), sorted(["%d_1" % array, *"1 2_1 2_2 6_2 6_3 7 8 9 10".split()]), "the runs")
        equal((WORK / "first").read_text(), "7\n2x y1\n'2 %s 0,1\nstep\nstep\n" % WORK, "the output of a returned job")
        equal((WORK / "slurm-6_3.out").read_text(), "6_3\n3\n", "the output of a returned task")
        record("return")
        check_races(s)


def slurm_for_pilot():
    slurm = slurm_beside.Recorded()
    (DIR / "bin/scontrol").unlink()
    slurm_beside.local.write(str(DIR / "bin/scontrol"),
                             '#!/bin/sh\n[ "$1" != --version ] || exec echo slurm 24.11.5\n'
                             'echo "\nClusterName = site\nMaxJobId = 99999\nNEXT_JOB_ID = 7"\n', 0o755)
    (DIR / "bin/sacctmgr").unlink()
    slurm_beside.local.write(str(DIR / "bin/sacctmgr"), '#!/bin/sh\necho "SlurmDBD configuration:\nPrivateData = none"\n', 0o755)
    return slurm


@test(prolog=False)
def test_pilot_configuration(t):
    slurm = slurm_for_pilot()
    (DIR / "site.conf").write_text("\ufeffslurmctldport = 6820-6825 KillWait=7 # busy\r\nSuspendProgram=/bin/true\r\n"
                                   "PartitionName=p SuspendTime=60 Nodes=n1 AllowAccounts=ALL\nPartitionName=q Nodes=n1 DenyAccounts=lab\n"
                                   "MinJobAge=9 SlurmctldParameters=\\\r\nidle_on_node_suspend")
    (DIR / "slurm.conf").write_text(slurm_beside.CONF + "include %c.conf\nSlurmctldHost=backup\n")
    c, into = t.cluster(controllers=1, nodes=1), pathlib.Path(t.dir, "pilot")

    def derive(*words):
        return c.run("muster", "import", "slurm", "--pilot", "--into", into, *slurm.options, *words)

    derive("--account", "a b").refused("commas")
    derive("--user", "a").refused("--hand-over")
    equal(derive("--account", "lab").ok().out, derive("--account", "lab").ok().out, "a second run")
    check("PartitionName=p has its own" in derive("--account", "lab").ok().err, "no warning about AllowAccounts")
    check("DenyAccounts of PartitionName=q" in derive("--account", "lab").ok().err, "no warning about DenyAccounts")
    derive().refused("muster.conf exists")
    text = re.sub("#.*", "", (into / "muster.conf").read_text())
    wanted = "SlurmctldPort=7820 SlurmdPort=7821 KillWait=7 MinJobAge=9 Nodes=n1 FirstJobId=33000000 AllowAccounts=lab " \
             "SlurmctldParameters=enable_configless,idle_on_node_suspend"
    unwanted = re.findall("/tmp/slurm|backup|SuspendProgram|MaxJobId", text)
    equal((set(wanted.split()) - set(text.split()), unwanted), (set(), []), "wrong settings")
    check("PartitionName=p SuspendTime=60 Nodes=n1" in text, "the partition has lost its SuspendTime")
    equal((into / "gres.conf").read_text(), (DIR / "gres.conf").read_text(), "gres.conf")
    c.run("musterd", "-t", "-f", into / "muster.conf").ok()

    into = pathlib.Path(t.dir, "refused")
    (DIR / "site.conf").write_text("Bogus=1\n")
    check("unknown key Bogus" in derive().refused("musterd will refuse", "muster.conf").out, "the error is not listed")
    c.run("musterd", "-t", "-f", into / "muster.conf").refused("Bogus")


@test(prolog=False)
def test_pilot_keeps_the_text(t):
    """Comments, quotes and continued lines stay, and what follows an included file does not continue its last line."""
    slurm = slurm_for_pilot()
    slurm_beside.local.write(str(DIR / "prolog"), "#!/bin/sh\n", 0o744)
    for level in range(6):
        (DIR / f"{level}.conf").write_text(f"Include {level + 1}.conf\n")
    (DIR / "6.conf").write_text('DownNodes=n1 Reason="no. #2 SuspendTime=5" # FirstJobId=1\n'
                                'KillWait=7 \\ # slow\n  JobCompLoc="/var/a b" Slurmd\\\nPort=1 Prolog=prolog \\')
    (DIR / "slurm.conf").write_text(slurm_beside.CONF + "Include 0.conf\nMinJobAge=9\n")
    c, into = t.cluster(controllers=1, nodes=1), pathlib.Path(t.dir, "new", "pilot")
    derive = ("muster", "import", "slurm", "--pilot", "--into", into, *slurm.options)
    c.run(*derive).ok()
    equal((into / "muster.conf").read_text().partition("# Include 6.conf\n")[2].partition("\n# These")[0],
          'DownNodes=n1 Reason="no. #2 SuspendTime=5" # FirstJobId=1\n#Slurm: JobCompLoc="/var/a b"\n#Slurm: Slurmd\\\n#Slurm: Port=1\n'
          "KillWait=7 \\ # slow\n    Prolog=prolog \\\n\nMinJobAge=9\n", "the included lines")
    equal((into / "prolog").stat().st_mode & 0o777, 0o744, "the mode of the copied Prolog")
    c.run("musterd", "-t", "-f", into / "muster.conf").ok()
    (DIR / "6.conf").write_text("Include 0.conf\n")
    c.run(*derive).refused("include itself")
    (DIR / "6.conf").write_text("KillWait=7\n", "utf-16")
    c.run(*derive).refused("6.conf", "UTF-16")
    (DIR / "6.conf").unlink()
    c.run(*derive).refused("5.conf line 1", "6.conf was not found")


@test(sizes="ci full", prolog=False)
def test_doctor_finds_slurm(t):
    """A file that names libslurm stands in for each of Slurm's."""
    top = pathlib.Path(t.dir, "up")
    files = {"epilog": "#!/bin/sh\n# %s/bin/srun\n" % top, "etc/profile": "PATH=%s/bin:$PATH\n" % top,
             "etc/pam.d/sshd": "account required %s/pam_slurm_adopt.so\n" % top,
             **dict.fromkeys(("bin/squeue", "bin/srun", "pam_slurm_adopt.so"), "\0libslurmfull.so\0")}
    for name, text in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        slurm_beside.local.write(str(top / name), text, 0o755)
    c = t.cluster(controllers=1, nodes=1, settings={"Epilog": str(top / "epilog")})
    check("Slurm's" not in c.run("muster", "doctor", "--name=n1").out, "a clean node is reported")
    for line in ("jobs=$(%s/bin/squeue -h)", "BIN=%s/bin"):
        (top / "epilog").write_text("#!/bin/sh\n" + line % top)
        script = "mount -t overlay -o lowerdir=$1/etc:/etc none /etc; mount --bind $1/bin /usr/local/bin; exec muster doctor --name=n1"
        out = " ".join(c.run("unshare", "--mount", "sh", "-ec", script, "-", top).refused().out.split())
        equal([text for text in ("epilog would run", "site programs would run", "login shells would run", "sshd uses")
               if text + " Slurm's" not in out], [], "findings that are not in " + out)

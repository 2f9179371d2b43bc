"""What commands say while they wait, how they read quotes and answers, and what --quiet hides."""
import shlex

HEAD = r'''conf PartitionName=closed Nodes=ALL State=DOWN
conf Licenses=tool:1
slurm-conf SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,bf_interval=1,sched_interval=1
mask <jo\w+> => JOB
# Slurm prints these only if a message of its controller arrives in time.
mask ^(salloc: Job allocation JOB has been revoked\.|srun: Force Terminated JobId=JOB)\n =>
mask slurmstepd-n1: => slurmstepd:
ci 8
timeout 30
shell block() { submit -o /dev/null -w n1 --exclusive -L tool --wrap 'sleep 600'; wait_state $J RUNNING; FIRST=$J; }
shell waiting() {
    python3 -Sc 'import os, signal, sys; [signal.signal(s, signal.SIG_DFL) for s in (2, 3)]; os.execvp(sys.argv[1], sys.argv[1:])' \
      "$@" >out 2>err &
    P=$!
    wait_for prints '[0-9]+.*' squeue -h -t PD -o %A
    J=$(squeue -h -t PD -o %A | sort | head -n 1)
    if [[ $* == *-Q* ]]; then sleep 2; else wait_for grep -q 'queued and waiting' err; fi
  }
shell finish() { wait_for test ! -e /proc/$P/exe || kill -KILL $P; wait $P; echo "exit $?"; cat out; cat err >&2; }
shell directive() { printf '#!/bin/sh\n#SBATCH -H %s\ntrue\n' "$1" >job; J=$(sbatch --parsable job) && squeue -h -j $J -o '%j|%k'; }
shell held() { submit -H "$@" --wrap true; }
shell answer() { printf "$1" | "${@:2}"; }
shell account() { sacctmgr -nP show account "$1" format=Account,Description,Organization; }
'''

WAITS = {
    "held": "-H", "busy": "-w n1", "begin": "-b now+1hour", "dependency": "-d afterok:$FIRST", "license": "-L tool",
    "closed": "-p closed", "het": "-w n1 : -w n2",
}
# What happens to a job that waits for a busy node.
EVENTS = {
    "starts": "scancel $FIRST",
    "cancelled": "scancel $J",
    "cancelled-by-root": "as root scancel $J",
    "notified": "as root scontrol notify $J first message; as root scontrol notify $J second; sleep 2; scancel $FIRST",
    "notified-by-owner": "scontrol notify $J mine; sleep 2; scancel $FIRST",
    "notified-by-other": "as bob scontrol notify $J foreign; scancel $FIRST",
    "held-and-released": "scontrol hold $J; scontrol release $J; scancel $FIRST",
    "requeued": "scontrol requeue $J; scancel $J",
    **{"signal-" + name: "kill -%s $P" % name for name in ("INT", "TERM", "HUP", "QUIT", "USR1", "USR2")},
}


def waiting_cases():
    for tool in ("srun", "salloc"):
        for name, options in WAITS.items():
            yield "%s-waits-%s as alice" % (tool, name), ["block", "waiting %s %s echo ran" % (tool, options), "scancel $J; finish"]
            yield "%s-immediate-%s as alice" % (tool, name), ["block"] + [
                "timeout 10 %s %s %s echo ran" % (tool, immediate, options) for immediate in ("-I", "-I2", "-Q -I2")]
        for name, event in EVENTS.items():
            for quiet in ("", "-Q") if name in ("starts", "cancelled", "notified", "signal-INT") else ("",):
                yield "%s%s-%s as alice" % (tool, quiet, name), [
                    "block", "waiting %s %s -w n1 echo ran" % (tool, quiet), event, "finish", "squeue -h -j $J -t PD -o %T"]


TEXTS = ['"a b"', "'a b'", 'a"b"c', "a'b'c", '"a', 'a"', "it's", "\"it's\"", "'say \"hi\"'", '"a" "b"', '"a"b', '""', "a\\ b", '"a\\"b"',
         "'a\\'b'", '"a,b"', "a=b", '"a#b"', "a#b", "a\\#b", "a\\\\b", "' a '", '"$HOME"', '"A B"']


def quoting_cases():
    quoted = [shlex.quote(text) for text in TEXTS]
    yield "quotes-directive as alice", ["directive --comment=" + text for text in quoted]
    yield "quotes-directive-word as alice", ["directive '-J '" + text for text in quoted]
    yield "quotes-directive-backslash as alice", [
        "directive --comment=" + shlex.quote(text) for text in ("'a\\b'", "'a\\\\b'", '"a\\b"', "'a\\'")]
    yield "quotes-option as alice", ["held --comment=%s; squeue -h -j $J -o %%k" % text for text in quoted[:3]]
    for key, column in (("Comment", "%k"), ("JobName", "%j")):
        yield "quotes-job-%s as alice" % key, ["held"] + [
            "scontrol update JobId=$J %s=%s && squeue -h -j $J -o %s" % (key, text, column) for text in quoted[:6]]
    for key, column in (("State=DRAIN Reason", "Reason"), ("Comment", "Comment"), ("Extra", "Extra")):
        yield "quotes-node-" + column, [
            "scontrol update NodeName=n4 %s=%s && sinfo -h -n n4 -p main -O '%s:|'" % (key, text, column) for text in quoted
        ] + ["scontrol update NodeName=n4 State=RESUME" if column == "Reason" else "true"]
    yield "quotes-scontrol-names", [
        "held", "scontrol update 'JobId=\"'$J'\"' Comment=x", "scontrol update JobId=$J 'Partition=\"closed\"'",
        "scontrol update 'NodeName=\"n4\"' Weight=1", "scontrol show hostnames '\"n[1-2]\"'", "scontrol hold '\"'$J'\"'",
        "scontrol create reservation 'ReservationName=\"r\"' StartTime=2040-01-01 Duration=5 Nodes=n4 Users=alice",
        "scontrol update 'ReservationName=\"r\"' 'Comment=\"a b\"'", "scontrol show reservation | grep -o 'Comment=.*'",
        "scontrol delete 'ReservationName=\"r\"'"]
    yield "quotes-scontrol-prompt", ["held"] + [
        "echo update JobId=$J Comment=%s | scontrol >/dev/null; squeue -h -j $J -o %%k" % text for text in quoted]
    yield "quotes-description", ["sacctmgr -i add account texts >/dev/null"] + [
        "sacctmgr -i modify account texts set Description=%s >/dev/null; account texts" % text for text in quoted]
    yield "quotes-sacctmgr-prompt", ["sacctmgr -i add account typed >/dev/null"] + [
        "echo modify account typed set Description=%s | sacctmgr -i >/dev/null; account typed" % text for text in quoted]
    yield "quotes-association-comment", ["sacctmgr -i add account notes >/dev/null"] + [
        "sacctmgr -i modify account notes set Comment=%s >/dev/null; sacctmgr -nP show assoc account=notes format=Comment" % text
        for text in quoted[:11]]
    names = ['"lab"', "'lab'", '"lab,other"', '"lab","other"', "'lab','other'", 'lab,"other"', '"LAB"', '"lab', "lab,", '" lab"']
    yield "quotes-lists", ["sacctmgr -nP show account %s%s format=Account" % (key, shlex.quote(name))
                           for key in ("", "name=") for name in names]
    yield "quotes-settings", ["sacctmgr -i add qos quoted >/dev/null"] + [
        "sacctmgr -i modify qos quoted set %s >/dev/null; sacctmgr -nP show qos quoted format=%s" % (shlex.quote(word), word.split("=")[0])
        for word in ('Priority="5"', "Priority='6'", 'MaxWall="1:00:00"', 'MaxTRES="cpu=2,mem=1G"', "GrpTRES='cpu=3'",
                     'Flags="DenyOnLimit,NoDecay"', 'UsageFactor="2.5"', 'Preempt="normal"', 'PreemptMode="cancel"', 'MaxJobsPU="-1"')
    ] + ["sacctmgr -nP show qos quoted 'format=\"Name,Priority\"'"]
    yield "quotes-filters as alice", ["held -J name; wait_for prints '.+' sacct -n -j $J"] + [
        command.replace("@", shlex.quote(text)) for value, command in (
            ("alice", "sacct -nPX -j $J -u @ -o User"), ("lab", "sacct -nPX -j $J -A @ -o Account"),
            ("name", "sacct -nPX -j $J --name @ -o JobName"), ("main", "sacct -nPX -j $J -r @ -o Partition"),
            ("lab", "sshare -nP -A @ -u alice -o Account,User"), ("name", "squeue -h -n @ -o %j"))
        for text in ('"%s"' % value, "'%s'" % value)]


ANSWERS = {"y": "y\\n", "Y": "Y\\n", "yes": "yes\\n", "n": "n\\n", "enter": "\\n", "other": "x\\ny\\n", "end": "", "unended": "y"}


def prompt_cases():
    for name, text in ANSWERS.items():
        yield "sacctmgr-answer-" + name, [
            "answer '%s' timeout 5 sacctmgr add account new%s | tail -n 4" % (text, ord(name[0]) * len(name)),
            "sacctmgr -nP show account new%s format=Account" % (ord(name[0]) * len(name))]
        if name not in ("enter", "end", "unended"):
            yield "scancel-answer-%s as alice" % name, ["held -J one", "answer '%s' timeout 5 scancel -i $J" % text, "squeue -h -o %j"]
    for name, options, job_id in (("array", "-a 1-3", "$J"), ("task", "-a 1-3", "${J}_2"), ("het", ":", "$J"), ("component", ":", "$J+1"),
                                  ("user", "", "-u alice"), ("unknown", "", "999"), ("signal", "", "-s KILL $J")):
        yield "scancel-asks-%s as alice" % name, ["held -J one " + options, "yes | scancel -i " + job_id, "squeue -h -o %i | sort"]
    yield "sacctmgr-asks", ["sacctmgr -i add account asked >/dev/null"] + ["echo n | sacctmgr " + words for words in (
        "modify account asked set Description=x", "delete account asked", "add user dave account=asked", "add qos asked",
        "modify user alice set MaxJobs=1", "delete user carol", "modify qos normal set Priority=1",
        "add coordinator account=asked names=bob", "add user nosuch account=asked", "-Q delete account asked", "-r delete account asked")]
    for tool, line in (("scontrol", "show hostnames n1"), ("sacctmgr -nP", "show account lab format=Account"),
                       ("sreport -nP", "version")):
        scripts = ["@\\n", "@", "@\\nquit\\n@\\n", "@\\nexit\\n", "\\n\\n@\\n", "bogus\\n@\\n", "@\\nbogus\\n", "@\\n!!\\n",
                   "# note\\n@\\n", "quiet\\nbogus\\n", "quit now\\n@\\n", ""]
        yield "prompt-" + tool.split()[0], [
            "answer '%s' timeout 5 %s" % (script.replace("@", "" if line == "version" else line), tool) for script in scripts]


QUIET = {
    "scontrol": """show job 999|show job abc|show step 999.0|show node nosuch|show partition nosuch|show reservation nosuch
        |show reservation|show licenses nosuch|show bogus|bogus|hold|hold 999|hold abc|release 999|suspend 999|resume 999
        |requeue 999|top 999|update JobId=999 Comment=x
        |update NodeName=nosuch Weight=1|update PartitionName=nosuch State=UP|update|update JobId=$J Bogus=1
        |update JobId=$J TimeLimit=soon|suspend $J|requeue $J|notify 999 x|wait_job 999|write batch_script 999|write batch_script $J
        |delete ReservationName=nosuch|delete PartitionName=nosuch|show hostnames n1|ping x|listpids 999|setdebug bogus
        |create reservation ReservationName=quiet StartTime=2040-01-01 Duration=5 Nodes=n4 Users=alice
        |update ReservationName=quiet Duration=6|delete ReservationName=quiet""",
    "sacctmgr -i": """add account quiet|add account quiet|modify account quiet set MaxJobs=1|modify account nosuch set MaxJobs=1
        |add user dave account=quiet|add user dave account=quiet|modify user dave set MaxJobs=2|modify user nosuch set MaxJobs=2
        |add coordinator account=quiet names=dave|delete coordinator account=quiet names=dave|add qos quiet|add qos quiet
        |modify qos quiet set Priority=1|delete qos quiet|delete qos quiet|delete user dave|delete user dave|delete account quiet
        |delete account quiet|bogus|show bogus|add|-nP show account lab format=Account""",
    "sreport": "bogus|cluster|cluster bogus|-t bogus",
    "scancel": "999|-v 999|abc|999.0|-s 28 999|-n nosuch|$J.0|-i 999|$J",
    "sbatch": "-H --wrap true|-H --parsable --wrap true|-p nosuch --wrap true|-H -N2 -n1 --wrap true|--test-only -w n1 --wrap true"
              "|-W -o /dev/null --wrap 'exit 3'|nosuch",
    "srun": "true|-N2 -n1 true|-p nosuch true|--test-only -w n1 true|-w n1 sh -c 'kill $$'|-w n1 /nosuch",
    "salloc": "true|-N2 -n1 true|-p nosuch true|false|/nosuch|--no-shell",
    "sattach": "999.0|$J.0",
    "strigger": "--get|--clear --id=999|--set --node=n4 --down --program=/bin/true|--clear --user=root",
}


def quiet_cases():
    for tool, commands in QUIET.items():
        yield "quiet-" + tool.split()[0], ["held"] + ["%s -Q %s" % (tool, words.strip()) for words in commands.split("|")]


def generate(_seed):
    cases = [*waiting_cases(), *quoting_cases(), *prompt_cases(), *quiet_cases()]
    return HEAD + "".join("== %s\n%s\n" % (name, "\n".join(commands)) for name, commands in cases)

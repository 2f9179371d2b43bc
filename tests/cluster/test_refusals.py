"""The advice after a refused submission. Each piece of advice is followed, and the job must then be accepted."""
import os
import re
import shlex

from harness import USER, check, equal, test
from terminal import Terminal

SETTINGS = """AccountingStorageTRES=gres/gpu
Licenses=matlab:2,ansys:1
AccountingStorageEnforce=associations,limits,qos
EnforcePartLimits=ALL
PartitionName=short Nodes=n[1-2] MaxTime=90 MaxNodes=1
PartitionName=wide Nodes=n[1-2] MinNodes=2 MaxTime=2-0
PartitionName=secret Nodes=n[1-2] Hidden=YES
PartitionName=staff Nodes=n[1-2] AllowGroups=root
PartitionName=theirs Nodes=n[1-2] AllowAccounts=other
"""
# Two nodes have 4 CPUs, 2 GB and 2 GPUs of the type "test" each. The advice follows from that and from make_site.
CASES = [
    ("-N1 --gpus=3", "with --gpus=2, or with --nodes=2"),
    ("--gpus=64", "with --gpus=4"),
    ("--gres=gpu:8", "with --gres=gpu:2"),
    ("--gpus-per-node=test:3", "with --gpus-per-node=test:2"),
    ("-n1 --gpus-per-task=4", "with --gpus-per-task=2"),
    ("--gres=gpu:a100:1", "with --gres=gpu:test:1 (or gpu:1)"),
    ("--gpus=tset:2", "with --gpus=test:2 (or 2)"),
    ("--gres=gpus:1", "with --gres=gpu:1 (or gpu:test:1)"),
    ("--gpus=a100:16", "with --gpus=4"),
    ("-c 64", "with --cpus-per-task=4"),
    ("-n 100", "with --ntasks=8"),
    ("-G2 --cpus-per-gpu=9", "with --cpus-per-gpu=4"),
    ("--mem=1T", "with --mem=2G"),
    ("-c4 --mem-per-cpu=1G", "with --mem-per-cpu=512M, or with --cpus-per-task=2"),
    ("-N5", "with --nodes=2"),
    ("-N4 --gpus=16 --gpus-per-node=4 --mem=64G -t 10", "with --nodes=2 --gpus=4 --gpus-per-node=2 --mem=2G"),
    ("-p short -t 5:00:00", "with --time=01:30:00, or with --partition=debug (or wide)"),
    ("-p wide -N1 -t 10", "with --nodes=2, or with --partition=debug (or short)"),
    ("-p shrot", "with --partition=short (or debug, wide)"),
    ("-p staff", "with --partition=short (or debug, wide)"),
    ("-p shrot --gpus=9", "with --partition=short --gpus=2"),
    ("-C fats", "with --constraint=fast (or big)"),
    ("-C 'fast&bog'", "with --constraint='fast&big' (or 'fast&fast')"),
    ("-A visoin", "with --account=vision (or speech)"),
    ("-A other", "with --account=speech (or vision)"),
    ("-q hihg", "with --qos=high (or single, normal)"),
    ("-q vip", "with --qos=high (or single, normal)"),
    ("-q high --gpus=2", "with --gpus=1, or with --qos=single (or normal)"),
    ("-q high -t 1-0", "with --time=02:00:00, or with --qos=single (or normal)"),
    ("--reservation=cours", "with --reservation=course"),
    ("--reservation=closed", "with --reservation=course"),
    ("-L matlab:5", "with --licenses=matlab:2"),
    ("-L matlba,ansys", "with --licenses=matlab:1,ansys"),
    ("-w n9", "with --nodelist=n1 (or n2)"),
    ("-w n[1-3]", "with --nodelist='n[1-2]'"),
    ("-x n[2-3]", "with --exclude=n2"),
    ("--extra-node-info=9:9", "without --extra-node-info"),
]
# The search for advice stops after a part of this time.
PATIENT = {"MessageTimeout": "100"}
COMMANDS = {"sbatch": ["--wrap", "true"], "srun": ["true"], "salloc": ["true"]}


def make_site(t):
    c = t.cluster(controllers=1, nodes=2, settings={"DefMemPerCPU": "32", **PATIENT})
    with open(os.path.join(c.dir, "muster.conf"), "a") as conf:
        conf.write(SETTINGS)
    c.run("scontrol", "reconfigure").ok()
    for words in ("add qos high Flags=DenyOnLimit MaxTRESPerJob=gres/gpu=1 MaxWall=2:00:00", "add qos vip",
                  "add qos single MaxSubmitJobsPerUser=3", "add account vision,speech,other",
                  "add user %s Account=vision,speech DefaultAccount=vision QOS=normal,high,single" % USER):
        c.run("sacctmgr", "-i", *words.split()).ok()
    c.run("scontrol", "update", "NodeName=n1", "AvailableFeatures=fast,big", "ActiveFeatures=fast,big").ok()
    for name, user, node in (("course", USER, "n1"), ("closed", "root", "n2")):
        c.run("scontrol", "create", "reservation", "ReservationName=" + name, "Users=" + user, "Nodes=" + node, "StartTime=now+30days",
              "Duration=30-0").ok()
    return c


def advice(c, command, options, subject="The job"):
    """What a terminal shows besides the lines that a script gets."""
    words = [command, *shlex.split(options), *COMMANDS[command]]
    plain = c.run(*words, user=USER).refused()
    code, output = Terminal(c, *words).finish()
    equal((code, output[:len(plain.err)]), (plain.code, plain.err), "exit code and first lines of " + shlex.join(words))
    return output[len(plain.err):].removeprefix("%s: %s would be accepted " % (command, subject)).removesuffix("\n")


def followed(options, line):
    """The options of each request that LINE suggests."""
    for piece in line.split(", or "):
        changed, omitted, others = re.fullmatch(r"(?:with (.*?))?(?:(?: and )?without (.*?))?(?: \(or (.*)\))?", piece).groups("")
        kept = [word for word in shlex.split(options) if word.split("=")[0] not in omitted.split()]
        yield kept + shlex.split(changed)
        for value in filter(None, others.split(", ")):
            yield kept + shlex.split(changed.split("=")[0] + "=" + value)


@test(sizes="ci full")
def test_refusal_advice(t):
    c = make_site(t)
    seen = [(options, advice(c, "sbatch", options)) for options, _ in CASES]
    equal([case for case in seen if case not in CASES], [], "the advice that differs")
    equal(c.states(), {}, "the jobs after all trials")
    for options, line in CASES:
        for words in followed(options, line):
            c.run("scancel", c.sbatch("--hold", *words, "--wrap", "true", user=USER)).ok()
    for command in ("srun", "salloc"):
        for options, line in CASES[::6]:
            equal(advice(c, command, options), line, "the advice of %s %s" % (command, options))
        c.run(command, *next(followed(*CASES[0])), "-t1", "true", user=USER).ok()
    for command in COMMANDS:
        equal(advice(c, command, "-n1 : --gres=gpu:3", "Component 1"), "with --gres=gpu:2", "the advice of %s for a component" % command)
    for command in ("sbatch", "srun"):
        equal(advice(c, command, "--test-only -N5"), "with --nodes=2", "the advice of %s --test-only" % command)
    equal(advice(c, "sbatch", "--quiet -N5"), "", "the advice with --quiet")
    equal(advice(c, "sbatch", "-d afterok:99999"), "", "the advice for a dependency")
    script = c.script("#!/bin/sh\n#SBATCH --gres=gpu:4\n")
    check(Terminal(c, "sbatch", script).finish()[1].endswith("accepted with --gres=gpu:2\n"), "a directive gets no advice")

    equal(advice(c, "sbatch", "-q single -a 1-9%2"), "with --array=1-3%2, or with --qos=high (or normal)", "the advice for an array")
    c.run("sacctmgr", "-i", "modify", "user", USER, "set", "MaxSubmitJobs=0").ok()
    c.run("sacctmgr", "-i", "modify", "qos", "single", "set", "MaxSubmitJobsPerUser=0").ok()
    check("No smaller job would be accepted either" in advice(c, "sbatch", "-G1"), "a limit on jobs gets no advice")
    c.wait_ended()


@test(sizes="ci full")
def test_refusal_advice_is_private(t):
    """Names that PrivateData hides are not offered, although the job would be accepted with them."""
    c = t.cluster(controllers=1, nodes=2, settings={"PrivateData": "nodes,partitions", **PATIENT})
    c.run("scontrol", "update", "NodeName=n1", "AvailableFeatures=fast", "ActiveFeatures=fast").ok()
    for options, line in (("-p debgu", "without --partition"), ("-w n9", "without --nodelist"), ("-C fats", "without --constraint")):
        equal(advice(c, "sbatch", options), line, "the advice for " + options)


@test(sizes="ci full")
def test_refusal_advice_leaves_tokens(t):
    """The bucket is never refilled, and a search without a limit would empty it."""
    limit = "rl_enable,rl_bucket_size=30,rl_refill_period=3600"
    c = t.cluster(controllers=1, nodes=2, settings={"SlurmctldParameters": limit, **PATIENT})
    code, output = Terminal(c, "sbatch", "-N4", "--gpus=16", "--gpus-per-node=4", "--mem=64G", "--wrap", "true").finish()
    check(code and "submission failed" in output, "the job was not refused: %s", output)
    c.run("scancel", c.sbatch("--hold", "--wrap", "true", user=USER)).ok()

"""The options that all commands have: help, version, verbosity and clusters."""

COMMANDS = "sacct sacctmgr salloc sattach sbatch sbcast scancel scontrol sdiag sinfo sprio squeue sreport srun sshare sstat".split()
HEADINGS = r"'^(Usage:|\w+ \[<|[A-Z][a-zA-Z/ -]+ options:|\s*Valid (<\w+> values|OPTIONs) are:)'"
# Commands that list something, with arguments whose output is the same in every run.
LISTINGS = {
    "squeue": "-o %j", "sinfo": "-o %P", "sacct": "-X -o JobName", "sprio": "-o %u", "sshare": "-A none -o Account",
    "scontrol": "show hostnames n1", "sreport": "-n cluster AccountUtilizationByUser account=none format=account",
}
SUBCOMMANDS = {
    "scontrol": "create delete hold release requeue resume show suspend top update reconfigure ping",
    "sacctmgr": "add archive delete dump list load modify show account association qos user",
    "sreport": "cluster job reservation user AccountUtilizationByUser Utilization SizesByAccount TopUsage",
}
REST = """
== verbose-squeue as alice
squeue -v -u alice -t R -o %j
== verbose-sinfo as alice
sinfo -v -p main -o %P
== verbose-sprio as alice
sprio -v -p main -o %u
== verbose-scontrol as alice
scontrol -v show partition | head -2
scontrol -v show node n1 | head -1
== verbose-sacct as alice
sacct -v -n -X -S 2011-01-02 -E 2011-01-03 2>&1 | grep -i window
== verbose-accepted as root,alice
for command in 'sshare -v' 'sacctmgr -v show qos' 'sreport -v cluster utilization' 'sreport -Q cluster utilization'; do \
$command >/dev/null 2>&1; echo $?; done
== conflicts as alice
sinfo -a -p main
squeue -h -M testbed
sinfo -h -M testbed -o %P
== other-spellings as root,alice
submit -J named -o /dev/null --wrap 'srun sleep 600'; wait_step $J.0
squeue -h --partitions=main -o %j
squeue -h --users=$USER --jobs=$J --accounts=lab,root --nodes=n1 -o %j
squeue -h --job $J --state=R --node=n1 -o %j
wait_for prints ' *named *' sacct -n -X -j $J -o JobName; sacct -n -X -j $J --group=$USER --fields=JobName
sstat -n -j $J.0 --fields=JobID
== federation as root,alice
for option in --federation --local --sibling; do sprio -h $option; squeue -h $option; scontrol $option show hostnames n1; done
for option in --federation --local; do sinfo -h -o %P $option; sacct -n -j 99 $option; done
for option in -a --all_clusters --local --federation; do sreport -n $option cluster AccountUtilizationByUser account=none; done
== scontrol-uid
submit -H --wrap true; scontrol -u alice update jobid=$J comment=x
scontrol --uid=0 update jobid=$J comment=y; job_fields $J Comment
"""


def generate(_seed):
    lines = []
    for command in COMMANDS:
        lines += ["== version-%s as root,alice" % command, command + " -V", command + " --version",
                  "== help-%s as root,alice" % command,
                  "%s --help | grep -E %s | sed 's/ *$//; s/options: .*/options:/'" % (command, HEADINGS),
                  "%s --usage | head -1 | awk '{print $1, $2}'" % command,
                  "== unknown-%s as alice" % command, command + " --nosuch", command + " -y"]
    for command, words in SUBCOMMANDS.items():
        lines += ["== commands-" + command]
        lines += ["%s %s >help; for word in %s; do grep -qiw $word help || echo $word; done" % (command, how, words)
                  for how in ("--help", "help")]
    for command, words in LISTINGS.items():
        lines += ["== clusters-%s as root,alice" % command]
        lines += ["%s %s" % (form % command, words)
                  for form in ("%s -M testbed", "%s --cluster=testbed", "%s -M all", "%s -M nosuch", "SLURM_CLUSTERS=testbed %s")]
    return "\n".join(lines) + REST

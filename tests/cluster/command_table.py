"""Every command and muster verb, for the tests of PrivateData and of control characters.

A new command or verb needs a row here: test_privacy fails without one. Both tests run each row against one scene, in which {job} runs,
{pending} waits and {done} has finished, all of them {owner}'s in account {account}. {own} waits behind them and {preempted} was
preempted by {job}; these two belong to another user. Node n2 is drained, and at {earlier} it was so for another reason.
{past} is a moment at which all this was already so, {dir} an empty directory.

A row is a command line, what it shows (a key of test_privacy.SECRETS) and the roles to whom it shows that. Whatever a row says, no role
may see a secret that is not its own."""
import collections
import os
import re
import shlex

from harness import TOP

Row = collections.namedtuple("Row", "line shows to changes", defaults=(None, (), False))
ROOT = ("root",)
STAFF = ("operator", "admin") + ROOT
OWNER = ("owner",) + STAFF
LEADS = ("coordinator",) + OWNER
MEMBERS = ("colleague",) + LEADS
WINDOW = "-t Seconds start=now-1hour end=now+1hour"


def change(line):
    """A command that would alter the scene. It is run only by users whom it refuses."""
    return Row(line, changes=True)


ROWS = [
    Row("squeue -a -o %all", "job", LEADS),
    Row("squeue -a -O JobID,Name:60,Comment:60,WorkDir:200,Command:200,STDOUT:200,WCKey:60", "job", LEADS),
    Row("squeue --json", "job", LEADS),
    Row("squeue --yaml", "job", LEADS),
    Row("squeue -j {job} -o %j", "job", LEADS),
    Row("squeue -u {owner} -A {account} -t all -o %j", "job", LEADS),
    Row("squeue -s -o %i,%j", "id", LEADS),
    Row("squeue --start", "id", LEADS),
    Row("qstat", "id", LEADS),
    Row("qstat -f {job}", "job", LEADS),
    Row("bjobs -u all -a -w", "job", LEADS),
    Row("squeue --at {past} -o %j", "job", LEADS),
    Row("sacct -a -P -o ALL", "job", LEADS),
    Row("sacct -a -l", "id", LEADS),
    Row("sacct -a --json", "job", LEADS),
    Row("sacct -j {done} -P", "job", LEADS),
    Row("sacct -a -P --at {past}", "job", LEADS),
    Row("sacct -a -P -L", "job", LEADS),  # by the history server
    Row("sacct -j {done} --batch-script", "script", ("owner",) + ROOT),
    Row("sacct -j {done} --env-vars", "script", ("owner",) + ROOT),
    Row("seff {done}", "user", LEADS),
    Row("sprio -l", "id", LEADS),
    Row("sprio --at {past}", "id", LEADS),
    Row("sstat -a -j {job} -P"),
    Row("sattach --layout {job}.0"),
    Row("sdiag"),
    Row("sdiag --json"),
    Row("scrontab -u {owner} -l"),
    Row("strigger --get"),
    Row("sinfo -R -o %E", "node", STAFF),
    Row("sinfo -N -o %all", "node", STAFF),
    Row("sinfo --json", "node", STAFF),
    Row("sinfo -R -o %E --at {past}", "node", STAFF),
    Row("sinfo -R -o %E --at {earlier}", "past", STAFF),
    Row("sinfo -T", "reservation", OWNER),
    Row("sshare -a -l -P", "user", LEADS),
    Row("sshare -a -P --at {past}", "account", MEMBERS),
    Row("sshare -a --json", "user", LEADS),
    Row("sshare --explain {owner}", "id", LEADS),
    Row("sreport -P cluster AccountUtilizationByUser " + WINDOW, "user", OWNER),
    Row("sreport -P cluster AccountUtilizationByUser all_clusters " + WINDOW, "user", OWNER),  # by the history server
    Row("sreport -P cluster WCKeyUtilizationByUser " + WINDOW, "user", STAFF),
    Row("sreport --json user TopUsage " + WINDOW, "user", OWNER),
    Row("sreport -P job SizesByAccountAndWCKey flatview " + WINDOW, "account", STAFF),
    Row("sreport -P cluster AccountUtilizationByQOS " + WINDOW, "account", OWNER),
    Row("sreport -P cluster QuotaUtilization " + WINDOW, "account", ("coordinator",) + STAFF),
    Row("sreport -P cluster Utilization " + WINDOW),
    Row("sreport -P reservation Utilization " + WINDOW),
    Row("sacctmgr -P show user", "user", OWNER),
    Row("sacctmgr -P show user withassoc withcoord", "user", LEADS),
    Row("sacctmgr -P show account withassoc withcoord", "account", MEMBERS),
    Row("sacctmgr -P show association format=account,user,comment", "user", LEADS),
    Row("sacctmgr -P show association --at {past}", "user", LEADS),
    Row("sacctmgr --json show association", "user", LEADS),
    Row("sacctmgr -P show qos format=name,description"),
    Row("sacctmgr -P show event", "node", STAFF),
    Row("sacctmgr -P show transaction", "user", STAFF),
    Row("sacctmgr -P show problem"),
    Row("sacctmgr -P show resource"),
    Row("sacctmgr -P show runawayjobs"),
    Row("sacctmgr dump file={dir}/accounts"),
    Row("scontrol show job", "job", LEADS),
    Row("scontrol -d -o show job {job}", "job", LEADS),
    Row("scontrol --json show job", "job", LEADS),
    Row("scontrol --at {past} show job {job}", "job", LEADS),
    Row("scontrol show job {done} --trail"),
    Row("scontrol show job {done} --history"),
    Row("scontrol show job {preempted} --trail", "id", STAFF),
    Row("scontrol show job {preempted} --history", "id", STAFF),
    Row("scontrol show step", "id", LEADS),
    Row("scontrol -d show node", "node", STAFF),
    Row("scontrol --json show node", "node", STAFF),
    Row("scontrol show node n2 --history", "node", STAFF),
    Row("scontrol show partition"),
    Row("scontrol show reservation", "reservation", OWNER),
    Row("scontrol --json show reservation", "reservation", OWNER),
    Row("scontrol show assoc_mgr", "user", LEADS),
    Row("scontrol show licenses"),
    Row("scontrol show config"),
    Row("scontrol completing"),
    Row("scontrol listpids"),
    Row("scontrol pidinfo 1"),
    Row("scontrol write batch_script {job} -", "script", ("owner",) + ROOT),
    Row("scontrol reconfigure --plan"),
    Row("sbatch --test-only -n2 --wrap true"),
    Row("muster why {own}", "id", STAFF),
    Row("muster why {own} --json", "user", STAFF),
    Row("muster why {own} --at {past}", "id", STAFF),
    Row("muster why {own} --before {job}"),
    Row("muster why {own} --what-would-help"),
    Row("muster why {pending}", "user", LEADS),
    Row("muster why {preempted} --json", "id", STAFF),
    Row("muster gpus"),
    Row("muster gpus --json"),
    Row("muster budget --user {owner}"),
    Row("muster budget --user {owner} --json"),
    Row("muster wait {done} --json"),
    Row("muster wait {preempted} --json"),
    Row("muster logs {done}"),
    Row("muster logs {job}"),
    Row("muster logs --tail 3 {job}"),
    Row("muster web --url https://muster.example.org"),
    Row("muster forecast", "id", LEADS),
    Row("muster forecast --json", "id", LEADS),
    Row("muster forecast --score"),
    Row("muster services"),
    Row("muster services --json"),
    Row("muster suspects"),
    Row("muster suspects --json"),
    Row("muster idle-gpus"),
    Row("muster idle-gpus --json"),
    Row("muster interruptions"),
    Row("muster interruptions --json"),
    Row("muster diff --from @1", "id", LEADS),
    Row("muster diff --from @1 --json", "job", LEADS),
    Row("muster audit acts --json", "node", STAFF),
    Row("muster audit acts", "node", STAFF),
    Row("muster audit replay"),
    Row("muster audit replay --job {job}"),
    Row("muster audit replay --job {preempted}", "id", STAFF),
    Row("muster audit replay --job {preempted} --json", "id", STAFF),
    Row("muster events --from @1", "job", LEADS),
    Row("muster events --from @1 --json", "job", LEADS),
    Row("muster events --job {job}", "job", LEADS),
    Row("muster events --job {preempted} --json", "id", STAFF),
    Row("muster log dump", "job", ROOT),
    Row("muster log dump {state}", "job", ROOT),
    Row("muster undo {drain} --plan"),
    Row("muster digest"),
    Row("muster verify {dir}/none"),
    Row("muster adopt --plan"),
    Row("muster doctor"),
    Row("muster config get"),
    Row("muster controller list"),
    Row("muster node list"),
    Row("muster receipt verify {dir}/none"),
    Row("muster key make {dir}"),
    Row("muster replay {state}"),
    Row("muster whatif --from now-1hour"),
    Row("muster whatif --from now-1hour --jobs", "user", ("coordinator",) + STAFF),
    Row("muster capture {job} {dir}/capture"),
    Row("muster archive export {dir}/archive"),
    Row("muster sim --help"),
    change("muster ssh-proxy {job}"),
    change("muster forward {job} 0"),
    change("muster bisect --metric wait --good now-1hour --bad now"),
    change("muster bench submit -c 0"),
    change("muster import slurm --jobs {dir}/none"),
    change("muster backup {dir}/backup"),
    change("muster restore {dir}/none {dir}/restored --name c1"),
    change("muster fork {dir}/fork"),
    change("muster rerun {done}"),
    change("scancel -v {job}"),
    change("scancel -v -u {owner}"),
    change("qdel {job}"),
    change("bkill {job}"),
    change("qsub -A {account} -q none /dev/null"),
    change("bsub -P {account} -q none true"),
    change("scrontab -u {owner} -r"),
    change("strigger --set --jobid {job} --fini --program /bin/true"),
    change("scontrol hold {pending}"),
    Row("scontrol release restored"),
    change("scontrol token revoke username={owner}"),
    change("muster controller token --revoke"),
    change("muster controller confirm removals"),
    change("scontrol reboot ALL"),
    change("scontrol cancel_reboot ALL"),
    change("scontrol power up ALL"),
    change("scontrol update SuspendExcParts="),
    change("scontrol notify {job} hello"),
    change("scontrol update jobid={pending} comment=x"),
    change("sacctmgr -i clear stats"),
    change("sacctmgr -i delete account {account}"),
    change("sacctmgr -i modify user {owner} set maxjobs=1"),
    change("srun --jobid {job} true"),
    change("salloc -A {account} -p none true"),
    change("sbcast -j {job} /etc/hostname {dir}/copy"),
]


def words(row, scene):
    return [word.format(**scene) for word in shlex.split(row.line)]


def missing(c, lines=tuple(row.line for row in ROWS)):
    """The commands and muster verbs with which none of LINES starts."""
    with open(os.path.join(TOP, "cli/main.c")) as f:
        commands = set(re.findall(r'\{"(\w+)", cli_\w+,', f.read()))
    verbs = {"muster " + verb for verb in c.muster_verbs()}
    assert "squeue" in commands and "muster why" in verbs, "the lists of commands were not found"
    return sorted(name for name in commands | verbs if not any((line + " ").startswith(name + " ") for line in lines))

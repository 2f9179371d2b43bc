"""Tokens and keys reach no log, no listing and no command line."""
import json
import os
import pathlib
import subprocess

import rest
from harness import SLOW, TOP, USER, check, equal, local, test
from test_explain import OTHER
from test_web import TOKENS

# Ansible's modules report each call with its arguments to syslog. This writes those reports to a file instead.
SYSLOG = """import sys, syslog
sys.modules["systemd"] = None
syslog.syslog = lambda *words: print(words[-1], file=open("%s/syslog", "a"))
"""
# Stands in for muster: issues numbered tokens, and lets head2 but not head3 join.
MUSTER = """#!/bin/sh
cd "${0%/*}"
echo "$*" >>calls
case $2 in
token) echo "secret-$(grep -c token calls)" ;;
join) read -r token; echo "$token" >>used; [ "$token" = secret-1 ] || { echo "the disk is full" >&2; exit 1; } ;;
esac
"""
JOIN_PLAY = [{
    "hosts": "muster_controllers", "gather_facts": False,
    "vars": {"muster__source": "head1", "muster__keyless_controllers": [],
             "muster__list": {"stdout": json.dumps({"controllers": [{"name": "head1"}]})}},
    "tasks": [{"ansible.builtin.command": "echo logged"},
              {"ansible.builtin.include_role": {"name": "muster", "tasks_from": "join_all.yml"}}]}]


@test(sizes="ci full", build="plain", prolog=False)
def test_role_logs_no_join_token(t):
    """The role's own tasks, for three hosts that are all this one."""
    top = pathlib.Path(t.dir)
    (top / "sitecustomize.py").write_text(SYSLOG % top)
    local.write(str(top / "muster"), MUSTER, 0o755)
    (top / "play.json").write_text(json.dumps(JOIN_PLAY))
    (top / "inventory").write_text("[muster_controllers]\nhead1\nhead2\nhead3\n")
    env = dict(PATH="%s:/usr/bin:/bin" % top, PYTHONPATH=str(top), HOME=str(top), LC_ALL="C.UTF-8", ANSIBLE_PIPELINING="1",
               ANSIBLE_REMOTE_TEMP=str(top / "remote"), ANSIBLE_ROLES_PATH=TOP + "/deploy/ansible/roles",
               ANSIBLE_PYTHON_INTERPRETER="/usr/bin/python3", PYTHONDONTWRITEBYTECODE="1")
    done = subprocess.run(["/usr/bin/ansible-playbook", "-vvv", "-c", "local", "-i", top / "inventory", top / "play.json"], env=env,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=100 * SLOW)
    check((top / "used").exists(), "no host tried to join:\n%s", done.stdout)
    equal((top / "used").read_text().split(), ["secret-1", "secret-2"], "the tokens that the hosts used")
    check("echo logged" in (top / "syslog").read_text(), "the system log does not show ordinary tasks")
    for name, text in (("the system log", (top / "syslog").read_text()), ("Ansible's output", done.stdout)):
        equal([line for line in text.splitlines() if "secret-" in line], [], "lines with a token in " + name)
    equal((top / "calls").read_text().splitlines(), ["controller token --ttl 300", "controller join -"] * 2, "the commands")
    check(done.returncode and "the disk is full" in done.stdout, "the failure of head3 is not explained:\n%s", done.stdout)


@test(prolog=False)
def test_secrets_are_not_shown(t):
    """Every daemon logs all that it can, while tokens are issued, used, altered and passed to jobs."""
    c = t.cluster(controllers=1, nodes=1, settings={**TOKENS, "SlurmctldDebug": "debug5", "SlurmdDebug": "debug5",
                                                    "DebugFlags": "AuditRPCs,Agent", "ScronParameters": "enable"})
    url, token = rest.serve(c, "--verbose"), rest.token_of(c, USER)
    join_token = c.run("muster", "controller", "token").ok().out.strip()
    secrets = {"access token": token.rpartition(".")[2][:-2], "join token": join_token[-30:-2]}
    secrets.update({path.name: path.read_text()[:32] for path in pathlib.Path(c.dir, "keys").glob("*.secret")})
    shown = {}

    c.run("squeue", user=USER, env={"SLURM_JWT": token}).ok()
    rest.Client(url, token).get(rest.SLURM + "jobs").ok()
    shown["a refused command"] = c.run("squeue", "-vvv", user=USER, env={"SLURM_JWT": token + "x"}).refused("").err
    shown["a refused request"] = rest.Client(url, token + "x").get(rest.SLURM + "jobs").text
    shown["a refused join"] = c.run("muster", "controller", "join", join_token[:-1]).refused("token").err
    export = "--export=ALL,SLURM_JWT=%s,NEXT=1" % token
    job = c.sbatch(export, "-o", "out", "--wrap", 'echo "$SLURM_JWT"; unset SLURM_JWT; srun printenv NEXT', user=USER)
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")
    equal(c.read("out").split(), [token, "1"], "what the job was given")
    equal(c.run("srun", export, "printenv", "SLURM_JWT", user=USER).ok().out.strip(), token, "what the step was given")
    quoted = c.sbatch('--export=ALL,"SLURM_JWT=%s",NEXT=2' % token, "-o", "quoted",
                      "--wrap", "unset SLURM_JWT; srun printenv NEXT", user=USER)
    equal((c.wait_ended(quoted)[quoted][0], c.read("quoted")), ("COMPLETED", "2\n"), "the job with a quoted token")
    check("=ALL,SLURM_JWT,NEXT -o quoted" in c.run("sacct", "-j", quoted, "-P", "-o", "SubmitLine").ok().out, "the names are not kept")
    c.run("scrontab", "-", stdin="#SCRON %s\n@yearly true\n" % export, user=USER).ok()
    shown["root's events"] = c.run("muster", "events", "--from", "@1", "--json").ok().out

    for query in ("sacct -a -P -o SubmitLine", "sacct -a --json", "squeue -t all --json", "scontrol show job", "muster events --from @1",
                  "muster events --from @1 --json"):
        shown[query] = c.run(*query.split(), user=OTHER).ok().out
    check(shown["sacct -a -P -o SubmitLine"].count("--export=ALL,SLURM_JWT,NEXT ") == 4, "the command lines are not recorded: %s",
          shown["sacct -a -P -o SubmitLine"])
    for query in ("muster audit acts --json", "muster doctor", "scontrol show config"):
        shown[query + " for root"] = c.run(*query.split()).out
    shown.update({name: c.read("../log/" + name) for name in os.listdir(c.dir + "/log") if os.path.getsize(c.dir + "/log/" + name)})
    shown["the command lines"] = c.run("ps", "-eww", "-o", "args").ok().out
    equal([(name, place) for name, secret in secrets.items() for place, text in shown.items() if secret in text], [], "secrets shown")
    c.run("scrontab", "-r", user=USER).ok()

"""The quotas of accounts on real daemons: the manual's example, and every way to set and keep them."""
import pathlib
import re

import rest
from harness import TOP, check, equal, test, wait_until
from rest import SLURMDB
from test_tutorial import matches
from test_web import TOKENS

GPUS = {"type": "gres", "name": "gpu"}


def follow(c, command, shown):
    def prints_it():
        return matches(shown, c.run("bash", "-c", command).ok().out)

    if command.startswith("squeue "):
        wait_until(f"{command} to print\n{shown}", 60, prints_it)
    else:
        check(prints_it(), "%s did not print\n%s", command, shown)


@test(prolog=False)
def test_quota_example(t):
    page = pathlib.Path(TOP, "deploy/docs/quotas.md").read_text(encoding="utf-8")
    blocks = re.findall(r"^```console\n(.*?)^```$", page, re.M | re.S)
    check(blocks, "the page has no example")
    c = t.cluster(controllers=1, nodes=4, gpus=2, settings={"KillWait": "1"})
    for block in blocks:
        for example in re.split(r"^\$ ", block, flags=re.M)[1:]:
            follow(c, *example.split("\n", 1))
    states = c.run("sacct", "-nPXD", "-j", "1,3", "-o", "jobid,state").ok().out.split()
    equal(states, ["1|RUNNING", "3|PREEMPTED", "3|RUNNING"], "the runs of an owner and of a borrower")
    c.run("scancel", "-u", "root").ok()


def quotas(c, *options):
    words = "show assoc account=dept,a,b user= format=account,quotatres,borrowtres,lendtres".split()
    return c.run("sacctmgr", "-nP", *options, *words).ok().out.splitlines()


def change(c, line):
    """Returns the warnings."""
    return c.run("sacctmgr", "-i", *line.split()).ok().err


def check_warnings(c):
    equal(change(c, "add account dept QuotaTRES=gres/gpu=4"), "", "the warnings for a quota that fits")
    equal(change(c, "add account a parent=dept QuotaTRES=gres/gpu=3 LendTRES=gres/gpu=1"), "", "the same below it")
    for line, warning in (("add account b parent=dept QuotaTRES=gres/gpu=2", "below dept add up to gres/gpu=5, but it has gres/gpu=4"),
                          ("modify account b set parent=root", "below root add up to gres/gpu=6, but the cluster has gres/gpu=4"),
                          ("modify account b set QuotaTRES=gres/gpu:test=5", "gres/gpu:test=5, but the cluster has gres/gpu:test=4"),
                          ("modify account b set QuotaTRES=gres/gpu:test=-1 BorrowTRES=cpu=2", "account b has no effect on cpu")):
        check(warning in change(c, line), "%s gave no warning with: %s", line, warning)
    change(c, "add user root account=a")
    c.run("sacctmgr", *"-i modify user root where account=a set QuotaTRES=cpu=1".split()).refused("for accounts below root")


def check_rest(c):
    api = rest.Client(rest.serve(c), rest.token_of(c))

    def post(quota):
        return api.post(SLURMDB + "associations", {"associations": [{"account": "b", "user": "", "quota": quota}]}).ok()

    reply = post({"tres": [{**GPUS, "count": 9}], "borrow": []})
    check("add up to gres/gpu=13" in str(reply["warnings"]), "the warnings are %s", reply["warnings"])
    equal(quotas(c)[0], "b|gres/gpu=9||", "the quota from REST")
    shown = {each["account"]: each.get("quota") for each in api.get(SLURMDB + "associations").ok()["associations"] if not each["user"]}
    equal((shown["root"], shown["a"]["tres"][0]["count"], shown["a"]["lend"][0]["count"]), (None, 3, 1), "the quotas as JSON")


@test(prolog=False)
def test_quota_settings(t):
    c = t.cluster(controllers=1, nodes=2, gpus=2, settings=TOKENS)
    check_warnings(c)
    expected = ["b|gres/gpu=2|cpu=2|", "dept|gres/gpu=4||", "a|gres/gpu=3||gres/gpu=1"]
    equal(quotas(c), expected, "the quotas")
    position = f"@{c.digests()['c1'][0]}"
    c.run("sacctmgr", "dump", c.c["name"], "file=quotas.cfg").ok()

    change(c, "modify account a set QuotaTRES=gres/gpu=1,cpu=2 LendTRES=gres/gpu=-1")
    equal(quotas(c)[2], "a|cpu=2,gres/gpu=1||", "the changed quota")
    equal(quotas(c, "--at", position), expected, "the quotas at an earlier position")
    c.run("muster", "undo", "--last", "--apply").ok()
    equal(quotas(c), expected, "the quotas after undo")

    check_rest(c)
    change(c, "load quotas.cfg")
    equal(quotas(c), expected, "the quotas from the dump")

"""What a coordinator may change on other clusters, and MusterAccountRights. tests/compat/cases/accounting-rights.txt has the rest."""
from harness import USER, equal, test, wait_until
from test_compatibility import install, released_cluster
from test_upgrade import level_of


def start(t, **settings):
    return add_accounts(t.cluster(controllers=1, nodes=1, settings=settings))


def add_accounts(c):
    for line in ("add cluster far", "add account bio,chem", "add account lab parent=bio", "add user %s account=bio" % USER,
                 "add user daemon account=chem,lab defaultaccount=chem", "add coordinator account=bio names=" + USER):
        c.run("sacctmgr", "-i", *line.split()).ok()
    return c


def as_coordinator(c, line):
    return c.run("sacctmgr", "-i", *line.split(), user=USER)


def default_account(c):
    return c.run("sacctmgr", "-nP", "show", "user", "daemon", "format=defaultaccount").ok().out


@test()
def test_coordinator_stays_within_own_accounts(t):
    c = start(t)
    before = c.run("sacctmgr", "-nP", "show", "association").ok().out
    for line, message in (("modify account chem where cluster=far set parent=bio", "this association of account chem"),
                          ("modify account bio where cluster=far set fairshare=1000", "this association of account bio"),
                          ("modify account lab where cluster=far set parent=chem", "this association of account lab"),
                          ("modify user daemon where cluster=far set defaultaccount=lab", "default account of user daemon"),
                          ("modify user daemon set defaultaccount=lab", "default account of user daemon"),
                          ("add user daemon wckeys=mine", "WCKeys of user daemon")):
        as_coordinator(c, line).refused("only an operator can change", message)
    equal(c.run("sacctmgr", "-nP", "show", "association").ok().out, before, "the associations")
    equal(default_account(c), "chem\n", "the other user's default account")
    as_coordinator(c, "modify account lab set fairshare=5").ok()
    as_coordinator(c, "add account class parent=lab").ok()
    # These take several requests, so some default accounts follow in another request than their users.
    as_coordinator(c, "add user %s account=class" % ",".join("student%d" % number for number in range(400))).ok()


@test()
def test_wide_account_rights(t):
    c = start(t, MusterAccountRights="wide")
    as_coordinator(c, "modify user daemon set defaultaccount=lab").ok()
    equal(default_account(c), "lab\n", "the default account that the coordinator set")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_account_rights_while_version_is_held(t):
    """Feature version 4 would apply the change, so the denied request must not get into the log."""
    c, new = released_cluster(t, "0.3.0", settings={"SlurmctldParameters": "hold_feature_version"})
    install(add_accounts(c), new)
    equal(level_of(c, "c1"), 4, "the feature version")
    as_coordinator(c, "modify user daemon set defaultaccount=lab").refused("only an operator can change")
    equal(default_account(c), "chem\n", "the other user's default account")
    wait_until("the denial in the audit trail", 30, lambda: "denied" in c.run("muster", "audit", "acts", "--who", USER).out)

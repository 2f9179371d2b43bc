"""Requests with drawn fields. The events and their fields come from `scenario --describe`, so a new one is tried without a change here.

The tables below only make it likelier that a request gets past the first checks."""
import collections

from layout import DAY, HOUR

SWEPT_FIELDS = 100  # by each site, so that consecutive seeds set every field
DRAWN_FIELDS = 160  # by each site
EVENT_WEIGHT_MAX = 40  # an event is drawn in proportion to its number of fields, up to this

# What a valid request needs, by a prefix of the event and field that is drawn.
VALID = {
    "submitted": ".spec.batch=1 .spec.time_limit_sec=3600 user={user} {operator} as=drawn runs=900",
    "submitted.component": ".component.ntasks=1",
    "job_signal": ".job={job}",
    "job_hold": ".job={job}",
    "job_requeue": ".job={job}",
    "job_update": ".job={job}",
    "job_suspend": ".job=$running",
    "node_enrolled": ".node={node} .public_key=" + "k" * 32,
    "node_update": ".node={node}",
    "node_update.state": ".reason=test",
    "partition_update": ".conf.name={partition}",
    "accounts_changed.change.account": ".change.account.name={account}",
    "accounts_changed.change.user": ".change.user.name={user}",
    "accounts_changed.change.assoc": ".change.assoc.account={account} .change.assoc.user={user} .change.assoc.create=1",
    "accounts_changed.change.qos": ".change.qos.name={qos} .change.qos.create=1",
    "accounts_changed.change.remove.assoc": ".change.remove.assoc.account=class1 .change.remove.assoc.user=user1000",
    "accounts_changed.change.rename": ".change.rename.name=user1001 .change.rename.new_name=user999",
    "accounts_changed.change.catalog.cluster.": ".change.catalog.cluster.name=other",
    "accounts_changed.change.catalog.assoc": ".change.catalog.cluster_name=other .change.catalog.assoc.account={account} "
                                             ".change.catalog.assoc.create=1",
    "accounts_changed.change.catalog.member": ".change.catalog.cluster_name=story .change.catalog.member.user={user}",
    "accounts_changed.change.catalog.resource": ".change.catalog.resource.name=tool .change.catalog.resource.server=db",
    "accounts_changed.change.catalog.job": ".change.catalog.job.job=$last",
    "reservation_changed": ".row.name=drawn .create={bit} .row.start_usec=+600 .duration_sec=3600 .row.node_cnt=1 .set_users=1 "
                           ".row.user={user}",
    "jobs_imported": ".serial=$import .run.job.id={serial} .run.job.state=3 .run.job.user={user} .run.job.spec.name=old "
                     ".run.job.imported.alloc_tres=cpu=4,gres/gpu=1 .run.job.account={account} "
                     ".run.job.submit_usec=1700000000000000 .run.job.start_usec=1700000001000000 .run.job.end_usec=1700000900000000",
    "jobs_imported.run.step": ".run.step.step=0 .run.step.state=3",
    "power_exclusions": ".key=SuspendExcNodes .value={node}",
    "nodes_changed.create": ".create.name=extra{serial} .create.state=FUTURE .create.cpus=4",
    "cron_table_set": ".owner.uid=0 .owner.user=root .text=table .entry.first_line=1 .entry.last_line=1 .entry.job.spec.batch=1 "
                      ".entry.job.spec.cron=@daily .entry.job.spec.time_limit_sec=600",
    "trigger_set": ".trigger.types=1 .trigger.program=/bin/true",
    "trigger_clear": ".uid=0",
    "tokens_revoked": ".uid=0",
    "user_observed": ".uid={serial} .fact=2 via=controller",
    "service_request": ".job=$pending .kind=1",
}

# Plausible texts, by a part of the field's name. The first row that fits is used.
TEXTS = {
    "account": ["{account}", "class2"], "parent": ["{account}", "root"], "user": ["{user}"], "coordinator": ["{user}"],
    "qos": ["low", "high", "+low"], "partition": ["{partition}"], "alternate": ["{partition}"], "reservation": ["drawn"],
    "node": ["{node}", "n[1-2]", "ALL"], "state": ["UP", "DOWN", "DRAIN", "RESUME", "IDLE", "FAIL", "REBOOT", "POWER_DOWN", "FUTURE"],
    "feature": ["a100", "a100|h100", "[a100*1&cpu*1]"], "prefer": ["h100"], "dependency": ["afterok:$last", "after:$running+5"],
    "array": ["1-4", "0-9%2"], "tasks": ["1", "2-3"], "licenses": ["solver", "solver:9"], "bind": ["none", "core", "socket", "off"],
    "preempt_mode": ["OFF", "REQUEUE", "CANCEL", "SUSPEND"], "preempt": ["low"], "oversubscribe": ["NO", "EXCLUSIVE", "FORCE:2"],
    "flag": ["DenyOnLimit", "NoReserve", "OverPartQOS"], "mail_type": ["ALL"], "distribution": ["cyclic", "plane=2"],
    "tres": ["cpu=4", "gres/gpu=2"], "type": ["a100"], "name": ["gpu", "gres/gpu", "cpu", "{account}"],
}
ODD_TEXTS = ["", "0", "x", "-", "a,,b", "n[9-1]", "x" * 300, "ä"]
ODD_NUMBERS = {"unsigned": [0, 65536, 2**31 - 1, 2**32 - 1, 2**64 - 1], "signed": [0, -1, -2, 2**31 - 1, -2**31, 2**63 - 1, -2**63]}


def draw_value(history, path, kind):
    rng, name = history.rng, path.rpartition(".")[2]
    odd = history.chance(0.2)
    if kind == "bool":
        return "0" if odd else "1"
    if kind == "text":
        plausible = next((texts for part, texts in TEXTS.items() if part in name), ["text"])
        return rng.choice(ODD_TEXTS if odd else plausible)
    if odd:
        return str(rng.choice(ODD_NUMBERS[kind]))
    if name.endswith("_usec"):
        return f"+{history.between(1, 2 * DAY)}"
    if name == "job":
        return "{job}"
    return str(history.between(1, 4 * HOUR if name.endswith(("_sec", "_mib")) else 40))


def draw_request(history, field, all_fields):
    """A request that sets FIELD, and perhaps others of the same message."""
    rng = history.rng
    event, path, _ = field
    message = path.rpartition(".")[0]
    siblings = [other for other in all_fields if other[0] == event and other[1].rpartition(".")[0] == message]
    chosen = [field] + rng.sample(siblings, min(rng.choice([0, 0, 1, 2]), len(siblings)))
    words = [text for prefix, text in VALID.items() if (event + path).startswith(prefix)]
    for part, name in [("tres", "cpu"), ("gres", "gpu")]:
        if part in message.rpartition(".")[2]:
            words += [f"{other}={name if kind == 'text' else 2}" for _, other, kind in siblings if other.endswith((".name", ".count"))]
    words += [f"{name}={draw_value(history, name, kind)}" for _, name, kind in chosen]
    user = history.user()
    account = history.site.account_of[user].name
    if event == "accounts_changed" and history.chance(0.9):  # A drawn limit would soon stop all work of the active users.
        account, number, _ = history.classes[0]
        user = f"user{number}"
    return f"try event {event} " + " ".join(words).format(
        user=user, account=account, job=rng.choice(["$running", "$pending", "$last"]), node=history.node_range(),
        partition=rng.choice(["debug", "debug", history.partition()]), bit=rng.randint(0, 1), serial=rng.randint(1, 9),
        qos=rng.choice(["spare"] * 19 + ["low"]), operator=rng.choice(["", "op"]))


def plan_requests(history, seed, all_fields):
    """Spreads the requests over the run. Every few days an administrator repairs what they have closed."""
    events = collections.defaultdict(list)
    for field in all_fields:
        events[field[0]].append(field)
    weights = [min(len(own), EVENT_WEIGHT_MAX) for own in events.values()]
    fields = [all_fields[(seed * SWEPT_FIELDS + i) % len(all_fields)] for i in range(SWEPT_FIELDS)]
    fields += [history.rng.choice(own) for own in history.rng.choices(list(events.values()), weights, k=DRAWN_FIELDS)]
    for field in fields:
        history.later(history.rng.randrange(history.days * DAY), draw_request(history, field, all_fields))
    for day in range(2, history.days, 3):
        for line in ["cancel $drawn", "resv drawn delete", f"node n[1-{history.site.all_nodes}] resume", "part main State=UP"]:
            history.later(day * DAY, "try " + line)

"""What administrators do, and what happens to nodes and controllers. Each function yields the scenario lines of one activity."""
import sites
from layout import DAY, HOUR, QOS


def drain(history):
    nodes = history.node_range(2)
    yield f"try node {nodes} {history.rng.choice(['drain', 'drain', 'down'])} reason=repair"
    history.later(history.between(HOUR, DAY), f"try node {nodes} resume")


def reservation(history):
    rng, name, user = history.rng, history.new_name("r"), history.user()
    start, minutes = history.now + history.between(60, 2 * DAY), history.between(120, 24 * 60)
    what = rng.choice([f"nodes={history.node_range(4)} flags=IGNORE_JOBS", "nodecnt=1", "nodecnt=1 flags=REPLACE_DOWN", "corecnt=8",
                       f"nodes={history.node_range()} flags=DAILY,IGNORE_JOBS", "nodecnt=1 flags=MAGNETIC", "nodecnt=1 flags=FLEX",
                       "nodes=ALL flags=MAINT,IGNORE_JOBS"])
    yield f"try resv {name} create start={start} duration={minutes} users={user} {what}"
    history.reservations.append((name, user, start + 60 * minutes))
    history.later(history.between(DAY, 5 * DAY), f"try resv {name} delete")


def change_limit(history):
    user = history.user()
    limit = sites.other_limit(history.draw, history.site)
    yield history.rng.choice([f"try account {history.account()} fairshare={history.between(1, 100)}",
                              f"try account {history.account()} {limit}",
                              f"try user {user} account={history.site.account_of[user].name} {limit}",
                              f"try qos {history.rng.choice(QOS)} priority={history.between(1, 200)}"])


def change_quota(history):
    account, gpus = history.rng.choice(history.site.accounts), history.site.nodes * history.site.gpus
    if account.quota is not None:
        amount = history.rng.choice([-1, history.between(1, gpus), account.quota])
        yield f"try account {account.name} {history.rng.choice(['QuotaTRES', 'BorrowTRES', 'LendTRES'])}={account.tres}={amount}"


def change_class(history):
    """A whole class of users is changed at once, or leaves and is replaced."""
    account, first, last = history.rng.choice(history.classes)
    users = f"user[{first}-{last}]"
    change = history.rng.choice([f"user {users} account={account} MaxJobs={history.between(1, 50)}", f"remove user {users}",
                                 f"remove user {users} account={account}", f"remove account {account}",
                                 f"account {account} parent={history.account()}"])
    yield "try " + change
    if change.startswith("remove"):
        history.later(DAY, f"try account {account}")
        history.later(DAY, f"try user {users} account={account}")


def close_partition(history):
    name = history.partition()
    yield f"try part {name} State={history.rng.choice(['DOWN', 'DRAIN'])}"
    history.later(history.between(600, 6 * HOUR), f"try part {name} State=UP")


def intervene(history):
    line = history.rng.choice(["suspend $running", "requeue $running", "update $running by=600", "update $pending --priority=900000",
                               "cancel $running", "top $pending"])
    yield "try " + line
    if line.startswith("suspend"):
        history.later(history.between(60, 6 * HOUR), "try resume $suspended")


def reconfigure(history):
    yield f"config {history.rng.choice(['PriorityWeightAge', 'PriorityWeightAssoc', 'KillWait'])}={history.between(10, 5000)}"
    yield "try reconfigure"


LAUNCH_FAILURES = ["PROLOG", "SPOOL", "CONFINEMENT", "SYSTEM", "PLUGIN_LOAD", "PLUGIN", "PAM", "TASK_START", "FETCH",
                   "USER_LOOKUP", "SITE_TIMEOUT", "PORT"]


def node_fault(history):
    """A crash, a lost link, or a node on which launches fail. An administrator resumes what has not returned."""
    nodes, seconds = history.node_range(history.rng.choice([1, 1, 4])), history.between(600, DAY)
    kind = history.rng.choice(["reboot", "reboot", "", "failure=", "failure="])
    if kind == "failure=":
        kind += LAUNCH_FAILURES[seconds % len(LAUNCH_FAILURES)]
    if seconds % 7 == 0:  # One user's jobs fail on all nodes meanwhile.
        yield f"outage jobs {seconds} of={list(history.site.account_of)[seconds % 3]}"
    yield f"outage {nodes} {seconds} {kind}"
    history.later(seconds + HOUR, f"try node {nodes} resume")


def failover(history):
    yield "try leader"
    if history.chance(0.5):
        yield f"try extend {history.between(1, 600)}"


# The weight of each activity.
ACTIVITIES = {drain: 2, reservation: 3, change_limit: 3, change_quota: 1, change_class: 2, close_partition: 1, intervene: 4,
              reconfigure: 1, node_fault: 4, failover: 1}

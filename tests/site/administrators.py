"""What administrators do, and what happens to nodes and controllers. Each function yields the scenario lines of one activity."""
import layout
from layout import DAY, HOUR


def drain(site):
    nodes = site.node_range(2)
    yield f"try node {nodes} {site.rng.choice(['drain', 'drain', 'down'])} reason=repair"
    site.later(site.between(HOUR, DAY), f"try node {nodes} resume")


def reservation(site):
    rng, name, user = site.rng, site.new_name("r"), site.user()
    start, minutes = site.now + site.between(60, 2 * DAY), site.between(120, 24 * 60)
    what = rng.choice([f"nodes={site.node_range(4)} flags=IGNORE_JOBS", "nodecnt=1", "nodecnt=1 flags=REPLACE_DOWN", "corecnt=8",
                       f"nodes={site.node_range()} flags=DAILY,IGNORE_JOBS", "nodecnt=1 flags=MAGNETIC", "nodecnt=1 flags=FLEX",
                       "nodes=ALL flags=MAINT,IGNORE_JOBS"])
    yield f"try resv {name} create start={start} duration={minutes} users={user} {what}"
    site.reservations.append((name, user, start + 60 * minutes))
    site.later(site.between(DAY, 5 * DAY), f"try resv {name} delete")


def change_limit(site):
    user = site.user()
    yield site.rng.choice([f"try account {site.rng.choice(site.accounts)} fairshare={site.between(1, 100)}",
                           f"try account {site.rng.choice(site.accounts)} {layout.draw_limit(site)}",
                           f"try user {user} account={site.account_of[user]} {layout.draw_limit(site)}",
                           f"try qos {site.rng.choice(site.qos)} priority={site.between(1, 200)}"])


def change_class(site):
    """A whole class of users is changed at once, or leaves and is replaced."""
    account, first, last = site.rng.choice(site.classes)
    users = f"user[{first}-{last}]"
    change = site.rng.choice([f"user {users} account={account} MaxJobs={site.between(1, 50)}", f"remove user {users}",
                              f"remove user {users} account={account}", f"remove account {account}",
                              f"account {account} parent={site.rng.choice(site.accounts)}"])
    yield "try " + change
    if change.startswith("remove"):
        site.later(DAY, f"try account {account}")
        site.later(DAY, f"try user {users} account={account}")


def close_partition(site):
    name = site.rng.choice(site.partitions)
    yield f"try part {name} State={site.rng.choice(['DOWN', 'DRAIN'])}"
    site.later(site.between(600, 6 * HOUR), f"try part {name} State=UP")


def intervene(site):
    line = site.rng.choice(["suspend $running", "requeue $running", "update $running by=600", "update $pending --priority=900000",
                            "cancel $running", "top $pending"])
    yield "try " + line
    if line.startswith("suspend"):
        site.later(site.between(60, 6 * HOUR), "try resume $suspended")


def reconfigure(site):
    yield f"config {site.rng.choice(['PriorityWeightAge', 'PriorityWeightAssoc', 'KillWait'])}={site.between(10, 5000)}"
    yield "try reconfigure"


LAUNCH_FAILURES = ["PROLOG", "SPOOL", "CONFINEMENT", "SYSTEM", "PLUGIN_LOAD", "PLUGIN", "PAM", "TASK_START", "FETCH",
                   "USER_LOOKUP", "SITE_TIMEOUT", "PORT"]


def node_fault(site):
    """A crash, a lost link, or a node on which launches fail. An administrator resumes what has not returned."""
    nodes, seconds = site.node_range(site.rng.choice([1, 1, 4])), site.between(600, DAY)
    kind = site.rng.choice(["reboot", "reboot", "", "failure=", "failure="])
    if kind == "failure=":
        kind += LAUNCH_FAILURES[seconds % len(LAUNCH_FAILURES)]
    if seconds % 7 == 0:  # One user's jobs fail on all nodes meanwhile.
        yield f"outage jobs {seconds} of={list(site.account_of)[seconds % 3 % len(site.account_of)]}"
    yield f"outage {nodes} {seconds} {kind}"
    site.later(seconds + HOUR, f"try node {nodes} resume")


def failover(site):
    yield "try leader"
    if site.chance(0.5):
        yield f"try extend {site.between(1, 600)}"


# The weight of each activity.
ACTIVITIES = {drain: 2, reservation: 3, change_limit: 3, change_class: 2, close_partition: 1, intervene: 4, reconfigure: 1, node_fault: 4,
              failover: 1}

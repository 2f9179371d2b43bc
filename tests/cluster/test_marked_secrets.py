"""A stranger reads every command and route, now and in the past, and finds no marked secret that PrivateData or its owner keeps."""
import re

import command_table
from command_table import ROWS, Row
from harness import check, equal, test, wait_until
from test_privacy import VALUES, secrets_seen, set_private_data
from test_web_roles import DATABASE_CONF, RECONFIGURE, REQUEUE, VERSIONS, Site, in_all_versions, is_stream, read, read_stream

# The secrets of test_privacy.SECRETS that nobody shares with another user, and those that one value of PrivateData keeps by itself.
ALWAYS_KEPT = {"script", "export"}
KEPT_BY = {"none": set(), "jobs": {"job", "id"}, "nodes": {"node", "past"}, "events": {"past"}, "reservations": {"reservation"},
           VALUES: {"job", "id", "user", "account", "node", "past", "reservation"}}
MOMENTS = ("past", "earlier")


def read_commands(scene, role, with_changes):
    """Gives {command line: the secrets that it shows}. A command that has no --at refuses it."""
    rows = [row for row in ROWS if with_changes or not row.changes]
    rows += [Row("%s --at {%s}" % (row.line, moment)) for row in ROWS for moment in MOMENTS if not row.changes and "--at" not in row.line]
    return {row.line: set(secrets_seen(scene, row, role)[0]) for row in rows}


def read_routes(site, role):
    """The same for the routes of the OpenAPI document, in the oldest and newest version that commands use."""
    seen = {}
    for method, path, operation in site.document.operations:
        is_read = method == "GET" and path not in in_all_versions(RECONFIGURE) + [REQUEUE, DATABASE_CONF]
        if not is_read or operation.get("security") == [] or not re.search(r"v0\.0\.41|/muster/|" + VERSIONS[-1], path):
            continue
        has_at = "at" in [parameter["name"] for parameter in operation["parameters"]]
        if is_stream(operation):
            replies = [read_stream(site, role, path, operation)]
        else:
            replies = [read(site, role, path, query) for query in [""] + ["at=" + site.scene.names[at] for at in MOMENTS if has_at]]
        seen.update({target: site.secrets_in(text, target) for target, text, _ in replies})
    return seen


@test(sizes="ci full", build="plain", seconds=600)
def test_marked_secrets(t):
    site = Site(t)
    scene, problems = site.scene, []
    equal(command_table.missing(site.c), [], "commands without a row in tests/cluster/command_table.py")
    for value, kept in KEPT_BY.items():
        set_private_data(site.c, value)
        wait_until("the history server's configuration", 30,
                   lambda: ("hiddenjob" in scene.run(Row("sacct -a -P -L"), "other")[1]) == ("job" not in kept))
        for role in ("other", "operator") if value == "none" else ("other",):
            # Changes come last, because a user's own refused requests show in their events, with the names that they gave.
            for kind, seen in (("routes", read_routes(site, role)), ("commands", read_commands(scene, role, value == VALUES))):
                problems += ["%s, as %s with PrivateData=%s: leaks %s" % (place, role, value, name)
                             for place, names in seen.items() for name in sorted(names & (kept | ALWAYS_KEPT))]
                if value == "none":
                    equal(KEPT_BY[VALUES] - set().union(*seen.values()), set(), "public marks that no %s show" % kind)
    check("hiddenexport" in scene.run(Row("sacct -j {job} --env-vars"), "owner")[1], "the job has no exported value")
    scene.end()
    check(not problems, "%s", "\n".join(problems))

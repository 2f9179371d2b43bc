#!/usr/bin/python
"""An Ansible module that runs as root on a controller, changes nothing, and fails with every reason why the cluster does not work.

It checks its own host. With `controllers` and `nodes` it also checks these, after waiting up to `wait_seconds` for them to come up.
`run_seconds` says how long ago the playbook started."""
from __future__ import annotations

import json
import time
from typing import Any

from ansible.module_utils.basic import AnsibleModule  # type: ignore

PAUSE_SECONDS = 2
DOCTOR_TRIES = 5
SHOWN_PROBLEMS = 40
# The authors of the reasons that Muster sets by itself.
AUTOMATIC_AUTHORS = {"slurm", "slurmd"}
OUT_OF_SERVICE = {"DOWN", "DRAIN", "FAIL"}
WITHOUT_AGENT = {"FUTURE", "POWERED_DOWN", "POWERING_DOWN", "POWERING_UP", "REBOOT_ISSUED"}
NOT_WORKING = OUT_OF_SERVICE | {"UNKNOWN", "NOT_RESPONDING", "INVALID_REG"}


class NoAnswer(Exception):
    """A command printed no result."""


def query(module: AnsibleModule, key: str, *command: str) -> list[dict[str, Any]]:
    _, output, errors = module.run_command([*command, "--json"])
    try:
        return list(json.loads(output)[key])
    except (ValueError, KeyError):
        raise NoAnswer("%s failed: %s" % (" ".join(command[:3]), errors.strip() or output.strip())) from None


def check_controllers(module: AnsibleModule) -> list[str]:
    roles = {row["name"]: row["role"] for row in query(module, "controllers", "muster", "controller", "list")}
    problems = []
    for name in module.params["controllers"]:
        if name not in roles:
            problems.append("Controller %s is not a member of the cluster; run the playbook for it." % name)
        elif roles[name] == "down":
            problems.append("Controller %s is down; run the playbook for it, or muster doctor on it." % name)
    return problems


def check_nodes(module: AnsibleModule, run_start: float) -> tuple[list[str], list[str], list[str]]:
    """Returns the problems, the nodes that work, and the nodes that are out of service on purpose, each with its reason."""
    rows = {row["name"]: row for row in query(module, "nodes", "scontrol", "--all", "show", "nodes")}
    problems, working, excused = [], [], []
    for name in module.params["nodes"]:
        if name not in rows:
            problems.append("Node %s is not in the cluster's configuration; run the playbook for it and muster_controllers." % name)
            continue
        row = rows[name]
        state = set(row["state"])
        is_manual = row["reason"] and row["reason_set_by_user"] not in AUTOMATIC_AUTHORS
        # A health check drains as root too, and this run may be what it objects to.
        is_earlier = row["reason_changed_at"]["number"] < run_start
        if state & WITHOUT_AGENT or (state & OUT_OF_SERVICE and is_manual and is_earlier):
            excused.append("%s (%s)" % (name, row["reason"] or "+".join(row["state"])))
        elif state & NOT_WORKING:
            cause = row["reason"] or "no controller hears its agent"
            problems.append("Node %s is %s: %s. Run muster doctor on it, or to go on without it: scontrol update NodeName=%s "
                            "State=DRAIN Reason=repair" % (name, "+".join(row["state"]), cause, name))
        else:
            working.append(name)
    return problems, working, excused


def run_doctor(module: AnsibleModule, nodes: list[str], with_health: bool) -> list[str]:
    """The faults of this host and of the hosts of NODES. A fault that has just been repaired takes a few seconds to clear."""
    # check_nodes has judged the nodes' states.
    ignored = {"nodes"} if with_health else {"nodes", "health"}
    options = []
    if nodes:
        _, folded, _ = module.run_command(["scontrol", "show", "hostlistsorted", "/dev/stdin"], data=",".join(nodes), check_rc=True)
        options.append("--nodes=" + folded.strip())
    for attempt in range(DOCTOR_TRIES):
        if attempt:
            time.sleep(PAUSE_SECONDS)
        findings = query(module, "checks", "muster", "doctor", *options)
        faults = [row for row in findings if row["status"] == "fault" and row["check"] not in ignored]
        if not faults:
            break
    return ["%s; %s" % (row["message"], row["fix"]) for row in faults]


def check_cluster(module: AnsibleModule) -> tuple[list[str], list[str]]:
    """Returns the problems, and the nodes that are out of service on purpose."""
    deadline = time.monotonic() + module.params["wait_seconds"]
    run_start = time.time() - module.params["run_seconds"]
    while True:
        try:
            problems, working, excused = check_nodes(module, run_start)
            problems = check_controllers(module) + problems
        except NoAnswer as error:
            problems, working, excused = [str(error)], [], []
        if not problems or time.monotonic() >= deadline:
            # The cluster's health would only repeat those problems, or say that an inventory without nodes has none.
            with_health = bool(working) or (bool(excused) and not problems)
            return problems + run_doctor(module, working, with_health), excused
        time.sleep(PAUSE_SECONDS)


def main() -> None:
    names = {"type": "list", "elements": "str", "default": []}
    seconds = {"type": "int", "default": 0}
    module = AnsibleModule({"controllers": names, "nodes": names, "wait_seconds": seconds, "run_seconds": seconds})
    try:
        problems, excused = check_cluster(module) if module.params["controllers"] else (run_doctor(module, [], False), [])
    except NoAnswer as error:
        problems, excused = [str(error)], []
    if excused:
        module.warn("These nodes are powered off, or were drained or down before this run, and were not checked: " + ", ".join(excused))
    if len(problems) > SHOWN_PROBLEMS:
        problems[SHOWN_PROBLEMS:] = ["There are %d more problems." % (len(problems) - SHOWN_PROBLEMS)]
    if problems:
        module.fail_json(msg="The cluster does not work as the inventory describes it.", problems=problems)
    module.exit_json(changed=False)


if __name__ == "__main__":
    main()

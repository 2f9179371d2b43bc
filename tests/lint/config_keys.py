"""Each key and option that confkeys.def says has an effect must be read by the product. The compiler checks the converse.

A key that a daemon reads from the configuration that it started with must have the trait that says so."""
import os
import re
import sys

from lint import read, sources

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TABLE = "proto/config/confkeys.def"
# These ask for what Muster always does.
ALWAYS = {"AuthType", "PriorityFlags_FAIR_TREE", "PrologFlags_Alloc", "SlurmctldParameters_cloud_dns"}
# These are read from the whole text of their key.
BY_NAME = {"AuthInfo_socket", "LaunchParameters_use_interactive_step", "MpiParams_disable_slurm_hydra_bootstrap",
           "TaskPluginParam_autobind"}
# A reconfiguration applies these by other means.
ALSO_FOLLOWED = {"HealthCheckProgram", "SlurmctldDebug"}
START_COPIES = [("exec/agent/", "a->config", "CONF_AGENT"), ("log/ctld/", "c->conf", "CONF_RESTART")]


def missing_traits(table):
    rows = dict(re.findall(r"^MU_CONF_KEY\((\w+),(.*)", table, re.M))
    for directory, copy, trait in START_COPIES:
        code = "".join(read(TOP, path) for path in sources(TOP, (".c", ".h")) if path.startswith(directory))
        names = set(re.findall(r"mu_conf_(\w+)\(%s\)" % copy, code) + re.findall(r"%s, MU_KEY_(\w+)" % copy, code))
        for key in sorted(names & rows.keys() - ALSO_FOLLOWED):
            if trait not in rows[key]:
                yield "%s: %s reads %s from %s; give it %s, or read the active configuration" % (TABLE, directory, key, copy, trait)


def main():
    table = read(TOP, TABLE)
    words = re.findall(r"^MU_CONF_WORD\((\w+), (\w+)", table, re.M)
    keys = set(re.findall(r'^MU_CONF_KEY\((\w+),.*", (?:USED|EXTRA|CGROUP, ""),', table, re.M)) - {key for key, _ in words}
    code = "".join(read(TOP, path) for path in sources(TOP, (".c", ".h", ".def")) if not path.startswith("tests/") and path != TABLE)
    used = set(re.findall(r"\b(?:mu_conf|MU_KEY|MU_WORD)_(\w+)", code))
    used |= {name for name in BY_NAME if '"' + name.split("_", 1)[1] in code}
    unread = sorted((keys | set(map("_".join, words))) - used - ALWAYS)
    for name in unread:
        print("%s: nothing reads %s; use its getter, or mark it as ignored" % (TABLE, name))
    return "\n".join(missing_traits(table)) or bool(unread) or not keys or not words


if __name__ == "__main__":
    sys.exit(main())

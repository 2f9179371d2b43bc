"""A copy of a node, as of a virtual machine."""
import os
import shutil
import uuid

import host_cgroups
import inject
from harness import local


def start_clone(t, c, node, same_boot=False):
    """A second agent with the name and key of NODE, and a boot ID, spool, port and cgroups of its own."""
    home = os.path.join(c.dir, "clone")
    os.makedirs(os.path.join(home, "run"))
    local.write(os.path.join(home, "boot"), "%s\n" % uuid.uuid4())
    with open(os.path.join(c.dir, "muster.conf")) as file:
        text = file.read()
    for old, new in ((c.dir + "/spool", home + "/spool"), (c.dir + "/log/%n", c.dir + "/log/clone"), (c.c["run"], home + "/run"),
                     ("Port=%d" % c.c["nodes"][node]["port"], "Port=%d" % local.free_ports(1)[0]),
                     ("ClusterName=" + c.c["name"], "ClusterName=" + c.c["name"] + "-clone")):
        text = text.replace(old, new)
    local.write(os.path.join(home, "muster.conf"), text)
    shutil.copy(os.path.join(c.dir, "cgroup.conf"), home)
    words = ["-f", os.path.join(home, "muster.conf"), "-N", node]
    c.c["nodes"]["clone"] = {"words": words}
    if not same_boot:
        inject.preload(c, "clone", "boot", MUSTER_BOOT_ID=os.path.join(home, "boot"))
    c.start("clone")
    t.after.append(lambda: host_cgroups.remove(c.c["name"] + "-clone"))

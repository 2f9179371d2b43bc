"""The packages on a node with systemd-logind, in a guest. logind_site.py has the checks."""
import os
import shutil

import debs
import guest
from harness import equal, test


@test(sizes="full", build="plain", seconds=3000, host="network", prolog=False, own_cpus=1)
def test_logins_under_logind(t):
    packages = os.path.join(t.dir, "files/old")
    os.makedirs(packages)
    for path in debs.build().values():
        shutil.copy(path, packages)
    line = ""
    for line in guest.lines(["python3", "-B", "tests/cluster/logind_site.py"], 1800, systemd=True, files=os.path.dirname(packages)):
        print("    guest| " + line, flush=True)
    equal(line, guest.ENDED + "0", "the guest's last line")

"""The DGX profile of the reference site: a controller on each host, the fake NVML, quotas, and the settings of dgx_settings.py."""
import os
import shutil

import dgx_settings
import site_files
from harness import local
from reference_site import HOSTS, NODES, Site, on_each

DRIVER = "/site/driver"
NODE = "NodeName=%s Sockets=1 CoresPerSocket=4 ThreadsPerCore=1 RealMemory=2000 Gres=gpu:4"


class DgxSite(Site):
    def configuration(self, lines=()):
        own = [*dgx_settings.CONF, *("SlurmctldHost=" + host for host in HOSTS), *(NODE % node for node in NODES)]
        replaced = {site_files.conf_key(line) for line in lines if line.strip()}
        files = super().configuration([*(line for line in own if site_files.conf_key(line) not in replaced), *lines])
        return {**files, "gres.conf": "AutoDetect=nvml\n", "cgroup.conf": "\n".join(dgx_settings.CGROUP_CONF) + "\n"}

    def make_files(self, packages):
        super().make_files(packages)
        top = self.directory / "files"
        environment = {**dgx_settings.NODE_ENVIRONMENT, "FAKE_NVML": DRIVER + "/cards", "MUSTER_GPU_ROOT": DRIVER,
                       "LD_LIBRARY_PATH": DRIVER}
        driver = top / DRIVER[1:]
        site_files.write(top, {"etc/default/slurmd": "".join("%s=%s\n" % pair for pair in environment.items())})
        site_files.write(driver, {"cards": local.cards(4, 4), "proc/devices": dgx_settings.DEVICES})
        shutil.copy(os.environ["MUSTER_BUILD_PLAIN"] + "/tests/exec/nvml/libnvidia-ml.so.1", driver)

    def power_on(self, host):
        super().power_on(host)
        self.output("ln -sfn /dev %s/dev" % DRIVER, host=host)  # The copy into the guest would follow a link.

    def start_controllers(self):
        super().start_controllers()
        on_each(NODES, lambda node: self.output("dpkg -i /site/muster-controller_*.deb", host=node, timeout=900))
        for node in NODES:
            token = self.output("muster controller token")
            self.output("muster controller join -", host=node, input=token + "\n")

    def install(self):
        super().install()
        self.output("sacctmgr -i modify account physics,chemistry set QuotaTRES=gres/gpu=4")

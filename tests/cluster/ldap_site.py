"""Debian's slapd and SSSD on the hosts of hosts.py. They are unpacked there, and never installed on this machine."""
import platform

import hosts
import slurm_packages
from harness import wait_until

PACKAGES = ["slapd", "ldap-utils", "sssd-common", "sssd-ldap", "libnss-sss"]
BASE = "dc=example,dc=org"
SLAPD_CONF = """include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
modulepath /usr/lib/ldap
moduleload back_mdb
sizelimit unlimited
database mdb
maxsize 268435456
directory /var/lib/test-directory
suffix {0}
rootdn cn=admin,{0}
rootpw test
index objectClass,uid,cn,uidNumber,gidNumber,memberUid eq
""".format(BASE)
# "timeout" is that of the watchdog, which kills a process that stores a large record on a busy machine.
SSSD_CONF = """[sssd]
services = nss
domains = example
[nss]
timeout = 600
memcache_timeout = 0
entry_negative_timeout = 1
entry_cache_nowait_percentage = 0
[domain/example]
timeout = 600
id_provider = ldap
auth_provider = none
ldap_uri = ldap://{address}
ldap_search_base = {base}
ldap_id_use_start_tls = false
entry_cache_timeout = {entry_sec}
ldap_search_timeout = {wait_sec}
ldap_opt_timeout = {wait_sec}
ldap_network_timeout = {wait_sec}
"""
# SSSD takes seconds of CPU time to store a large record, so it should do that once.
LASTING_ENTRIES = {"entry_sec": 3600, "wait_sec": 120}
# Changes and outages show within seconds. An entry that is cached already keeps its time of expiry.
BRIEF_ENTRIES = {"entry_sec": 2, "wait_sec": 3}


def download():
    """Returns the directory with the packages' files. The first call needs the package mirror."""
    return slurm_packages.unpack("directory-" + platform.freedesktop_os_release()["VERSION_CODENAME"], PACKAGES)


def unpack(host, files):
    hosts.run("bash", "-c", 'set -o pipefail; tar -C "$0" -c . | tar -C "$1" -x --keep-directory-symlink', files, host.root)


def user_entry(name, uid, gid, gecos="Test user", home="/home/work", shell="/bin/sh"):
    return ("dn: uid={0},{1}\nobjectClass: account\nobjectClass: posixAccount\nuid: {0}\ncn: {0}\nuidNumber: {2}\ngidNumber: {3}\n"
            "gecos: {4}\nhomeDirectory: {5}\nloginShell: {6}\n").format(name, BASE, uid, gid, gecos, home, shell)


def group_entry(name, gid, members=()):
    return ("dn: cn={0},{1}\nobjectClass: posixGroup\ncn: {0}\ngidNumber: {2}\n".format(name, BASE, gid)
            + "".join("memberUid: %s\n" % member for member in members))


class Server:
    def __init__(self, host, files, entries):
        self.host = host
        unpack(host, files)
        host.path("/etc/ldap/slapd.conf").write_text(SLAPD_CONF)
        top = "dn: %s\nobjectClass: domain\ndc: example\n" % BASE
        host.path("/root/entries.ldif").write_text("\n".join([top, *entries]))
        host.run("mkdir /var/lib/test-directory && slapadd -q -f /etc/ldap/slapd.conf -l /root/entries.ldif").ok()
        self.start()

    def start(self):
        # slapd sizes its tables by the limit of open files.
        self.host.run("ulimit -n 1024 && slapd -f /etc/ldap/slapd.conf -h ldap://" + self.host.address).ok()

    def change_member(self, operation, group, user):
        """OPERATION is add or delete."""
        self.host.run("ldapmodify -x -H ldap://{0} -D cn=admin,{1} -w test <<END\ndn: cn={2},{1}\nchangetype: modify\n"
                      "{3}: memberUid\nmemberUid: {4}\nEND".format(self.host.address, BASE, group, operation, user)).ok()


def configure_client(host, files, server):
    host.run("rm -rf /etc/sssd /var/lib/sss").ok()
    unpack(host, files)
    host.run("mkdir -p /etc/sssd/conf.d /var/log/sssd /run/sssd /var/lib/sss/{db,mc,pubconf,pipes/private}"
             " && sed -i -E '/^initgroups:/d; s/^(passwd|group):.*/\\1: files sss/' /etc/nsswitch.conf").ok()
    write_client_conf(host, server, LASTING_ENTRIES)


def write_client_conf(host, server, times):
    conf = host.path("/etc/sssd/sssd.conf")
    conf.write_text(SSSD_CONF.format(address=server.host.address, base=BASE, **times))
    conf.chmod(0o600)


def start_client(host, known_user):
    host.run("setsid --fork sssd --interactive --logger=stderr >>/var/log/slurm/sssd.txt 2>&1").ok()
    wait_until("SSSD on " + host.name, 60, lambda: host.run("getent passwd " + known_user).code == 0, 0.3)


def stop_client(host):
    host.stop("sssd", "sssd_be", "sssd_nss")

---
# The hosts are in the groups muster_controllers, muster_nodes, muster_login and muster_web. A host may be in several.

# The address of the directory that `deploy/build-packages --sign-key` made, and the path of its muster.asc on this machine.
muster_repository_url: ""
muster_repository_key: ""
# The version of the packages, as in their file names. Raising it upgrades the cluster.
# If it is empty, hosts get the controllers' version, and a new cluster gets the newest.
muster_version: ""
# Further packages of Muster for a host.
muster_extra_packages: []
muster_package_manager: "{{ ansible_facts.pkg_mgr }}"

muster_cluster_name: cluster
# Lines of slurm.conf. The role writes ClusterName, SlurmctldHost, SlurmUser, SlurmctldParameters, MusterKeyDir and the nodes.
muster_config: ""
# Options of SlurmctldParameters besides enable_configless. To keep a way back from an upgrade, add hold_feature_version, and run
# the role once before you raise muster_version.
muster_slurmctld_parameters: []
muster_partitions:
  - PartitionName=debug Nodes=ALL Default=YES
# Other files beside slurm.conf, from name to text, such as gres.conf. One that begins with #! is executable. A program that the
# configuration names, as in Prolog=/etc/slurm/prolog.sh, is also installed on the hosts that run it.
muster_config_files: {}
# Further names in muster_config_files that the nodes need in /etc/slurm, such as a file that the prolog reads.
muster_node_files: []
# Modes of such files, as in {motd.txt: "0644"}. The owner is root, and the group is that of slurm. Without an entry, only the
# account that runs a program can read it, and only root and slurm can read a file that neither commands nor jobs need.
muster_file_modes: {}
muster_key_dir: /etc/muster/keys

# For each node or group of nodes: its line without NodeName. `slurmd -C` prints one.
muster_node: ""
# For each controller: its address in SlurmctldHost, if other hosts cannot reach it by its short name.
muster_address: ""

# Where muster-web listens. With a certificate and its key, which are files on this machine, it serves HTTPS.
# Without them, an address other than loopback needs --behind-tls-proxy in muster_web_options.
muster_web_listen: 127.0.0.1:6820
muster_web_tls_certificate: ""
muster_web_tls_key: ""
muster_web_options: ""

# Enables muster-jwks.timer on the controllers, for single sign-on. They need curl.
muster_jwks_timer: false

# Enables muster-backup.timer on the controllers.
muster_backup_timer: false
# Receives the timer's backups, and a backup on one controller before each upgrade.
muster_backup_dir: /var/backups/muster
# How long to wait for a controller to catch up, or for a node to register.
muster_wait_seconds: 300

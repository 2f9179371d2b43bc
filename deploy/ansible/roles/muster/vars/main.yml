---
muster__name: "{{ inventory_hostname_short }}"
muster__is_controller: "{{ 'muster_controllers' in group_names }}"
muster__is_node: "{{ 'muster_nodes' in group_names }}"
muster__is_web: "{{ 'muster_web' in group_names }}"
muster__has_controllers: "{{ groups.muster_controllers | intersect(ansible_play_hosts) | length > 0 }}"
muster__uses_apt: "{{ muster_package_manager == 'apt' }}"
muster__options_dir: "{{ '/etc/default' if muster__uses_apt else '/etc/sysconfig' }}"
muster__as_slurm: setpriv --reuid slurm --regid "$(id -g slurm)" --init-groups
muster__retries: "{{ muster_wait_seconds | int // 2 }}"
muster__ports: "{{ muster_config | regex_findall('(?im)^ *SlurmctldPort *= *([0-9]+)') }}"

# The keys whose programs run wherever srun runs, and those whose programs agents run. Any other file stays on the controllers,
# because it may hold a secret.
muster__login_keys: [SrunProlog, SrunEpilog]
muster__node_keys: [Prolog, Epilog, TaskProlog, TaskEpilog, PrologSlurmctld, EpilogSlurmctld, HealthCheckProgram, UnkillableStepProgram,
                    FenceProgram, RebootProgram, MailProg, MusterNodeTest]
# The keys whose programs run as the job's user, and those whose programs may run as SlurmUser. The other programs run as root.
muster__user_keys: "{{ muster__login_keys + ['TaskProlog', 'TaskEpilog'] }}"
muster__slurm_keys: [PrologSlurmctld, EpilogSlurmctld, RebootProgram, SuspendProgram, ResumeProgram, ResumeFailProgram, ResvProlog,
                     ResvEpilog, JobCompLoc, MailProg, MusterNodeRepair]
# The files that commands read, or that all hosts fetch, and the lines that name further such files.
muster__public_files: [slurm.conf, cgroup.conf, cli_filter.lua, gres.conf, job_container.conf, oci.conf, plugstack.conf,
                       topology.conf, topology.yaml]
muster__public_lines:
  '(?im)^[ \t]*include[ \t].*|^[^#\n]*?\b(?:(?:MusterClusters|PlugStackConfig) *= *\S+|(?:Prolog|Epilog) *= *"?[^/\s"]+)'
muster__programs: "{{ muster__node_programs if muster__is_node else muster__login_programs }}"

muster__web_tls: --tls-cert=/run/credentials/muster-web.service/cert --tls-key=/run/credentials/muster-web.service/key
# Before 0.8.0, muster-web needed no --behind-tls-proxy, and refused it.
muster__web_own_options: >-
  {{ muster_web_options | regex_replace(' *--behind-tls-proxy', '') if muster__version is match('0[.][0-7][.]') else muster_web_options }}
muster__web_options: >-
  MUSTER_WEB_OPTIONS="{{ muster__web_tls if muster_web_tls_key else '' }} {{ muster__web_own_options }} {{ muster_web_listen }}"

# It holds the files to check, and a stamp for each daemon with the settings that it was started with. Unlike a handler,
# a stamp outlasts an interrupted run.
muster__state_dir: /var/lib/muster-ansible
# Whatever a daemon may read only at its start. Lines of partitions and of other nodes are not among it.
muster__start_settings: >-
  {{ [muster_cluster_name, muster_config, muster_slurmctld_parameters, muster_config_files, muster_key_dir,
      muster__conf_servers, groups.muster_web | default([]) | length > 0] | to_json(sort_keys=true) | hash('sha256') }}

muster__package_names: >-
  {{ ['muster-client'] + (['muster-controller'] if muster__is_controller else []) + (['muster-node'] if muster__is_node else [])
     + (['muster-web'] if muster__is_web else []) + muster_extra_packages }}
muster__version_suffix: "{{ (('=' if muster__uses_apt else '-') ~ muster__version) if muster__version else '' }}"
muster__packages: "{{ muster__package_names | product([muster__version_suffix]) | map('join') | list }}"

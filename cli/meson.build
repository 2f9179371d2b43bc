# Commands. The program links neither RocksDB nor libraft nor nng: mu_wire's client half is one plain socket.
cli_lib = static_library('mu_cli', files('report_sums.c', 'forecast.c', 'sacctmgr_archive.c', 'sacctmgr_info.c', 'resize.c'), files(
    'allocate.c', 'array.c', 'ask.c', 'bench.c', 'column_acct.c', 'column_job.c', 'column_node.c', 'column_tres.c', 'conf.c', 'door.c', 'dump.c', 'environment.c', 'filter.c', 'help.c', 'het.c', 'json.c', 'logview.c', 'main.c',
    'model.c', 'model_node.c', 'muster.c', 'option.c', 'people.c', 'prompt.c', 'reservation.c', 'sacct.c', 'salloc.c', 'sbatch.c', 'scancel.c', 'scontrol.c', 'scontrol_job.c', 'script.c', 'show.c', 'show_cluster.c', 'show_node.c', 'show_system.c', 'sinfo.c',
    'sstat.c', 'sbcast.c', 'sattach.c',
    'spec.c', 'squeue.c', 'srun.c', 'srun_het.c', 'srun_files.c', 'srun_io.c', 'srun_image.c', 'sacctmgr.c', 'sacctmgr_change.c', 'sacctmgr_dump.c', 'sacctmgr_json.c', 'sacctmgr_list.c', 'sacctmgr_past.c', 'sacctmgr_tree.c', 'sdiag.c', 'sprio.c', 'sshare.c', 'sshare_explain.c', 'table.c', 'update.c', 'update_job.c', 'update_step.c',
    'diff.c', 'events.c', 'man_conf.c', 'pages.c', 'job_state.c', 'life.c', 'listpids.c', 'seff.c', 'slice.c', 'sreport.c', 'trail.c', 'undo.c', 'undo_accounts.c', 'why.c', 'words.c'),
  dependencies: [proto_dep, wire_dep, entry_dep], include_directories: root_inc,
  c_args: ['-DMU_SYSCONFDIR="@0@"'.format(get_option('prefix') / get_option('sysconfdir'))])
cli_dep = declare_dependency(link_with: cli_lib, dependencies: [proto_dep, wire_dep, entry_dep])
muster_exe = executable('muster', 'program.c', dependencies: cli_dep, install: true)

# The commands are links to it; those that this version lacks too, so that they say so.
foreach name : ['sbatch', 'srun', 'squeue', 'sinfo', 'scancel', 'scontrol', 'sacct', 'sdiag', 'salloc', 'sattach', 'sbcast', 'sacctmgr',
                'sshare', 'sprio', 'sstat', 'sreport', 'seff', 'strigger', 'scrontab']
  install_symlink(name, install_dir: get_option('bindir'), pointing_to: 'muster')
endforeach

# Manual pages and completions come from the registries; cli/man holds only the prose.
if meson.can_run_host_binaries()
  foreach name : ['sbatch', 'salloc', 'srun', 'squeue', 'sinfo', 'scancel', 'scontrol', 'sacct', 'sdiag', 'sacctmgr', 'sshare', 'sprio', 'sstat', 'sreport', 'seff', 'sbcast', 'sattach', 'muster']
    custom_target('man-' + name, input: 'man' / name + '.man', output: name + '.1', capture: true,
      command: [muster_exe, 'man', name, '@INPUT@'], install: true, install_dir: get_option('mandir') / 'man1')
  endforeach
  custom_target('man-muster.conf', input: 'man/muster.conf.man', output: 'muster.conf.5', capture: true,
    command: [muster_exe, 'man', 'muster.conf', '@INPUT@'], install: true, install_dir: get_option('mandir') / 'man5')
  install_man('man/muster-ends.7', 'man/muster-sim.7', 'man/muster-containers.7', 'man/musterd.8', 'man/muster-agent.8')
  custom_target('completion', output: 'muster-completion', capture: true, command: [muster_exe, 'completion', 'bash'],
    install: true, install_dir: get_option('datadir') / 'bash-completion' / 'completions')
  # The shell looks for a file of the command's name.
  foreach name : ['sbatch', 'salloc', 'srun', 'squeue', 'sinfo', 'scancel', 'scontrol', 'sacct', 'sdiag', 'sacctmgr', 'sshare', 'sprio', 'sattach', 'muster']
    install_symlink(name, install_dir: get_option('datadir') / 'bash-completion' / 'completions', pointing_to: 'muster-completion')
  endforeach
endif

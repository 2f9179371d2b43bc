# Commands. The program links neither RocksDB nor libraft nor nng: mu_wire's client half is one plain socket.
cli_deps = [client_dep, proto_dep, wire_dep, entry_dep]
cli_args = ['-DMU_SYSCONFDIR="@0@"'.format(get_option('prefix') / get_option('sysconfdir'))]
compile_schemas = [find_program('python3'), '-B', files('format/compile_schemas.py')]
schema_tables = files('web/schemas.json', 'args/model_versions.def')
model_omissions = custom_target('model_omissions', input: schema_tables, output: 'model_omissions.c', capture: true,
  command: [compile_schemas, 'omissions', '@INPUT@'])
# What muster-web and libdrmaa link too. It runs on many threads, prints only to c->out, and changes nothing on its host.
cli_lib = static_library('mu_cli', model_omissions, files(
    'accounting/completion_log.c', 'accounting/sacct.c', 'accounting/sshare.c', 'accounting/sshare_explain.c',
    'args/filter.c', 'args/help.c', 'args/list_value.c', 'args/man_tables.c', 'args/option.c', 'args/roff.c', 'args/settings.c',
    'args/words.c',
    'client/account_request.c', 'client/active_config.c', 'client/blob.c', 'client/ask.c', 'client/caller.c', 'client/conf.c',
    'client/clusters.c', 'client/door.c',
    'client/filter_messages.c', 'client/generation.c', 'client/gpu_use.c', 'client/host.c', 'client/message.c', 'client/pages.c',
    'client/people.c', 'client/login_name.c', 'client/query_fields.c', 'client/quorum.c', 'client/safe_text.c', 'client/statistics.c',
    'client/read_text.c', 'client/shown_config.c', 'client/steps.c',
    'format/sluid.c', 'format/sorted_jobs.c', 'format/step_files.c',
    'format/array.c', 'format/job_lookup.c', 'format/clusters.c', 'format/column_acct.c', 'format/column_common.c', 'format/column_job.c',
    'format/column_node.c', 'format/column_step.c', 'format/column_tres.c', 'format/derived.c', 'format/node_tres.c', 'format/dump.c',
    'format/imported.c', 'format/job_field.c', 'format/job_request.c', 'format/job_state.c', 'format/job_value.c',
    'format/gpu_lag.c', 'format/gpu_usage.c',
    'format/model.c', 'format/model_history.c', 'format/model_job.c', 'format/model_node.c', 'format/node_gres.c',
    'format/model_schema.c', 'format/model_step.c', 'format/node_refusal.c', 'format/table.c', 'format/visible.c',
    'history/analysis.c', 'history/event_jobs.c', 'history/event_states.c', 'history/event_stream.c', 'history/event_text.c', 'history/events.c',
    'history/filter_changes.c', 'history/forecast.c', 'history/life.c', 'history/node_events.c', 'history/settings.c',
    'history/runs.c', 'history/trail.c', 'history/why.c', 'history/why_array.c', 'history/why_json.c', 'history/why_phases.c', 'history/why_story.c',
    'accounting/report_sums.c', 'accounting/step_pauses.c', 'history/exact_tail.c', 'history/idle_gpus.c', 'history/why_service.c', 'history/services.c', 'history/service_listing.c', 'history/services_command.c', 'history/interruptions.c', 'history/period.c',
    'history/suspect_stats.c', 'history/suspects.c',
    'history/audit.c', 'history/trace.c', 'queue/gpus.c',
    'accounting/budget.c', 'history/caller_level.c', 'history/job_group.c', 'history/rerun.c',
    'queue/scancel.c', 'queue/sdiag.c', 'queue/sdiag_rpc.c', 'queue/squeue.c', 'queue/squeue_steps.c',
    'sacctmgr/add.c', 'sacctmgr/change.c', 'sacctmgr/cluster_events.c', 'client/reservation_assocs.c', 'sacctmgr/columns.c', 'sacctmgr/delete.c', 'sacctmgr/remaining.c', 'sacctmgr/job_edit.c',
    'sacctmgr/inventory.c', 'sacctmgr/limits.c', 'sacctmgr/modify.c', 'sacctmgr/quotas.c', 'sacctmgr/resource.c', 'sacctmgr/sacctmgr.c',
    'sacctmgr/sacctmgr_archive.c', 'sacctmgr/sacctmgr_common.c', 'sacctmgr/sacctmgr_dump.c',
    'sacctmgr/sacctmgr_fields.c', 'sacctmgr/sacctmgr_info.c', 'sacctmgr/sacctmgr_json.c', 'sacctmgr/sacctmgr_list.c',
    'sacctmgr/sacctmgr_past.c', 'sacctmgr/sacctmgr_tree.c', 'sacctmgr/routing.c', 'sacctmgr/select.c', 'sacctmgr/setting_table.c', 'sacctmgr/settings.c',
    'scontrol/assoc_mgr.c', 'scontrol/dynamic_nodes.c', 'scontrol/job_outcome.c', 'scontrol/listpids.c', 'scontrol/local_steps.c', 'scontrol/power.c',
    'scontrol/licenses.c', 'scontrol/node_list.c', 'scontrol/reservation.c', 'scontrol/resize.c', 'scontrol/scontrol.c', 'scontrol/scontrol_common.c',
    'scontrol/release_restored.c', 'scontrol/scontrol_job.c', 'scontrol/scontrol_ping.c', 'scontrol/show.c', 'scontrol/show_cluster.c',
    'scontrol/show_config.c', 'scontrol/show_job.c', 'scontrol/show_node.c', 'scontrol/show_step.c',
    'scontrol/show_system.c', 'scontrol/update.c', 'scontrol/update_job.c', 'scontrol/update_parts.c', 'scontrol/update_step.c',
    'submit/environment.c', 'submit/het.c', 'submit/host_file.c', 'submit/script.c', 'submit/spec.c',
    'submit/option_values.c', 'submit/node_counts.c', 'submit/spec_gpus.c', 'submit/srun_image.c', 'submit/submitter.c',
  ),
  dependencies: cli_deps, c_args: cli_args)
cli_shared_dep = declare_dependency(link_with: cli_lib, dependencies: cli_deps)
# muster COMMAND --help prints the command's entries in the manual page.
muster_manual = custom_target('muster_manual', input: 'man/muster.man', output: 'muster_manual.c', capture: true,
  command: [find_program('python3'), '-c',
    'import json, sys; print("const char cli_muster_manual[] =", json.dumps(open(sys.argv[1], encoding="ascii").read()), ";")', '@INPUT@'])
# The other commands, and the actions of client/host.h.
cli_local_lib = static_library('mu_cli_local', muster_manual, files(
    'adopt.c', 'backup.c', 'bench.c', 'controller.c', 'controller_host.c', 'key.c', 'main.c', 'muster.c', 'sackd.c', 'web_link.c',
    'accounting/report_columns.c', 'accounting/report_command.c', 'accounting/report_idle.c', 'accounting/report_jobs.c',
    'accounting/report_accounts.c', 'accounting/report_names.c', 'accounting/report_prices.c',
    'accounting/report_quotas.c', 'accounting/report_tree.c', 'accounting/report_tres.c', 'accounting/report_format.c',
    'accounting/seff.c', 'accounting/sreport.c', 'accounting/suggest.c',
    'args/identity.c', 'args/man_conf.c', 'args/prompt.c', 'args/verb_help.c',
    'client/history_exec.c', 'client/agent_wait.c', 'client/session.c', 'client/x11_display.c',
    'doctor/child.c', 'doctor/cluster.c', 'doctor/config.c', 'doctor/credentials.c', 'doctor/daemons.c',
    'doctor/doctor.c', 'doctor/files.c', 'doctor/hardware.c', 'doctor/health.c', 'doctor/logins.c', 'doctor/network.c',
    'doctor/acceptance.c', 'doctor/node_findings.c', 'doctor/node_probe.c', 'doctor/node_test.c', 'doctor/peer_probe.c',
    'doctor/peer_test.c', 'doctor/test_job.c', 'doctor/test_workers.c', 'doctor/user_names.c',
    'doctor/gpu_probe.c', 'doctor/gpu_test.c', 'doctor/idle_gpus.c', 'doctor/services.c', 'doctor/provider_keys.c', 'doctor/query.c', 'doctor/quotas.c', 'doctor/remote.c', 'doctor/report.c', 'doctor/slurmdbd.c', 'doctor/submit_filter.c',
    'history/diff.c', 'history/logs.c', 'history/output_file.c', 'history/logview.c', 'history/slice.c',
    'history/undo.c', 'history/undo_accounts.c', 'history/undo_cancel.c', 'history/undo_common.c', 'history/undo_depend.c',
    'history/undo_command.c', 'history/undo_jobs.c', 'history/undo_reservation.c',
    'history/verify.c',
    'import/convert.c', 'import/export_file.c', 'import/import.c', 'import/sandbox.c', 'import/spool.c',
    'import/upload.c', 'import/differences.c', 'import/filter_trial.c', 'import/job_request.c', 'import/pilot.c',
    'move/back.c', 'move/commands.c', 'move/depend.c', 'move/environment.c', 'move/forward.c', 'move/move.c',
    'move/crontabs.c', 'move/licenses.c', 'move/paths.c', 'move/copy.c', 'move/snapshot.c',
    'doctor/reach.c', 'doctor/slurm_remains.c',
    'move/nodes.c', 'move/options.c', 'move/queue.c', 'move/reservations.c', 'move/submission.c',
    'move/queue_table.c', 'move/saved.c', 'move/slurm_version.c',
    'queue/sinfo.c', 'queue/sprio.c', 'queue/sstat.c',
    'recurring/crontab_edit.c', 'recurring/crontab_file.c', 'recurring/crontab_install.c', 'recurring/scrontab.c',
    'recurring/strigger.c',
    'sacctmgr/import_accounts.c',
    'import/protection.c', 'import/sync.c', 'import/sync_commands.c', 'import/sync_history.c', 'import/sync_plan.c', 'import/sync_read.c',
    'import/sync_records.c', 'import/sync_requests.c', 'move/marks.c',
    'step/libraries.c', 'step/sattach.c', 'step/sbcast.c', 'step/srun.c', 'step/srun_binding.c', 'step/srun_files.c', 'step/srun_het.c',
    'step/sbcast_tree.c', 'step/srun_inherit.c',
    'step/srun_exclude.c', 'step/srun_io.c', 'step/srun_part.c', 'step/srun_pmi.c', 'step/srun_result.c', 'step/srun_signals.c', 'step/srun_site.c',
    'submit/filter.c', 'submit/filter_options.c', 'submit/user_defaults.c',
    'submit/allocate.c', 'submit/wait_cause.c', 'submit/foreign.c', 'submit/option_check.c', 'submit/refusal.c', 'submit/salloc.c',
    'submit/sbatch.c', 'submit/script_hints.c', 'submit/spank.c', 'submit/step_request.c', 'submit/x11.c',
    'step/job_cluster.c', 'submit/cluster_choice.c', 'submit/nearest_request.c', 'submit/request_part.c', 'submit/trial.c',
    'completion/candidates.c', 'completion/completion.c', 'completion/shell_words.c', 'format/names.c',
    'tunnel/forward.c', 'tunnel/job.c', 'tunnel/job_ports.c', 'tunnel/link.c', 'tunnel/node_end.c', 'tunnel/ssh_keys.c', 'tunnel/ssh_proxy.c',
    'tunnel/replicas.c', 'tunnel/session.c', 'tunnel/sshd.c', 'tunnel/step.c', 'tunnel/tcp_table.c', 'tunnel/tmux_dir.c',
    'wrappers/bjobs.c', 'wrappers/bkill.c', 'wrappers/bsub.c', 'wrappers/jobs.c', 'wrappers/lsf_dependency.c',
    'wrappers/lsf_resources.c', 'wrappers/options.c', 'wrappers/pbs_resources.c', 'wrappers/qdel.c', 'wrappers/qstat.c',
    'wrappers/qstat_queues.c', 'wrappers/qsub.c', 'wrappers/submission.c',
  ),
  dependencies: cli_deps, c_args: cli_args, include_directories: spank_inc)
cli_dep = declare_dependency(link_with: cli_local_lib, dependencies: [cli_shared_dep, broadcast_dep, spank_dep])
# Loading these libraries would take a quarter of a command's start. The archives come first, so the linker drops the shared ones.
command_archives = []
foreach name : ['libprotobuf-c', 'libsodium', 'yaml-0.1', 'liblz4', 'libelf']
  command_archives += dependency(name, static: portable or get_option('b_sanitize') == 'none')
endforeach
muster_exe = executable('muster', 'program.c', dependencies: [command_archives, cli_dep], install: true)

# The commands are links to it.
foreach name : ['sbatch', 'srun', 'squeue', 'sinfo', 'scancel', 'scontrol', 'sacct', 'sdiag', 'salloc', 'sattach', 'sbcast', 'sacctmgr',
                'sshare', 'sprio', 'sstat', 'sreport', 'seff', 'strigger', 'scrontab', 'swait']
  install_symlink(name, install_dir: get_option('bindir'), pointing_to: 'muster')
endforeach

# PBS's and LSF's names stay off the PATH, where they could hide a site's own commands.
wrapper_dir = get_option('libexecdir') / 'muster' / 'pbs-lsf'
bin_from_wrappers = run_command('realpath', '--canonicalize-missing', '--no-symlinks', '--relative-to', get_option('prefix') / wrapper_dir,
  get_option('prefix') / get_option('bindir'), check: true).stdout().strip()
foreach name : ['qsub', 'qstat', 'qdel', 'bsub', 'bjobs', 'bkill']
  install_symlink(name, install_dir: wrapper_dir, pointing_to: bin_from_wrappers / 'muster')
endforeach
subdir('man')

# Manual pages and completions come from the registries; cli/man holds only the prose.
if meson.can_run_host_binaries()
  foreach name : ['sbatch', 'salloc', 'srun', 'squeue', 'sinfo', 'scancel', 'scontrol', 'sacct', 'sdiag', 'sacctmgr', 'sshare', 'sprio', 'sstat', 'sreport', 'seff', 'sbcast', 'sattach', 'scrontab', 'strigger', 'muster']
    custom_target('man-' + name, input: 'man' / name + '.man', output: name + '.1', capture: true,
      command: [muster_exe, 'man', name, '@INPUT@'], install: true, install_dir: get_option('mandir') / 'man1')
  endforeach
  custom_target('man-muster.conf', input: 'man/muster.conf.man', output: 'muster.conf.5', capture: true,
    command: [muster_exe, 'man', 'muster.conf', '@INPUT@'], install: true, install_dir: get_option('mandir') / 'man5')
  custom_target('completion', output: 'muster-completion', capture: true, command: [muster_exe, 'completion', 'bash'],
    install: true, install_dir: get_option('datadir') / 'bash-completion' / 'completions')
  # The shell looks for a file of the command's name.
  foreach name : ['sbatch', 'salloc', 'srun', 'squeue', 'sinfo', 'scancel', 'scontrol', 'sacct', 'sdiag', 'sacctmgr', 'sshare', 'sprio', 'sstat', 'sreport', 'seff', 'sbcast', 'sattach', 'scrontab', 'strigger', 'muster']
    install_symlink(name, install_dir: get_option('datadir') / 'bash-completion' / 'completions', pointing_to: 'muster-completion')
  endforeach
endif

# The parts of muster import slurm that only run commands and edit their text.
foreach name : ['import-export', 'import-hand-over', 'import-records']
  configure_file(input: 'import/scripts' / name, output: name, copy: true, install_dir: get_option('libexecdir') / 'muster',
    install_mode: 'rwxr-xr-x')
endforeach

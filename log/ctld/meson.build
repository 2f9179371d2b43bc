# musterd: the only program that sees log, sched and query together.
musterd_deps = [sched_dep, query_dep, replica_dep, wire_dep, wire_server_dep, proto_dep, uv_dep, threads_dep]
musterd_exe = executable('musterd', files('entry_fold.c', 'follow.c', 'follow_log.c'),
  files('main.c', 'setup.c', 'core.c', 'reply.c', 'request.c', 'resolve.c', 'propose.c', 'decide.c', 'denied.c', 'clock.c', 'stamp.c', 'poll.c', 'edge.c', 'rights.c', 'trace.c', 'nodekeys.c', 'line.c', 'read.c',
        'project.c', 'snapshot.c', 'member.c', 'disk.c', 'gauges.c', 'post.c', 'asked.c', 'backup.c', 'keep.c', 'base.c', 'pass.c'),
  dependencies: musterd_deps,
  include_directories: root_inc,
  install: true, install_dir: get_option('sbindir'))
history_exe = executable('muster-history', files('history_main.c', 'setup.c', 'sim_main.c', 'sim_swf.c', 'sim_archive.c', 'sim_into.c', 'entry_fold.c', 'sim_openb.c', 'sim_report.c', 'sim_picture.c',
  'words.c', 'whatif_main.c', 'whatif_run.c', 'whatif_report.c', 'bisect_main.c', 'restore_main.c', 'archive_main.c', 'fork_main.c', 'fork_state.c', 'capture_main.c', 'here.c'),
  dependencies: [sim_dep, sched_dep, query_dep, replica_dep, wire_dep, proto_dep, uv_dep, threads_dep],
  include_directories: root_inc,
  install: true, install_dir: get_option('libexecdir') / 'muster')

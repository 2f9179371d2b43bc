# A slow user directory, a wrong clock, another boot and a timely SIGKILL, preloaded into one daemon; a sanitizer's runtime would have to come before them.
if get_option('b_sanitize') == 'none'
  foreach name : ['slow_directory', 'skew', 'boot', 'kill_at_write', 'kill_at_record']
    shared_library(name, name + '.c', dependencies: cc.find_library('dl', required: false))
  endforeach
  # A musterd that dies at an event of the test's choice.
  executable('musterd', 'fault.c', objects: musterd_exe.extract_all_objects(recursive: false), dependencies: musterd_deps,
    include_directories: root_inc, link_args: ['-Wl,--wrap=sch_evolve', '-Wl,--wrap=sch_decide', '-Wl,--wrap=view_apply',
      '-Wl,--wrap=sch_due_usec', '-Wl,--wrap=ctl_blobs_send_slice', '-Wl,--wrap=log_generation_advance'])
  # Programs of another planner version. These objects take the place of those in the libraries.
  other_planner_lib = static_library('other_planner', files('../../sched/backfill/decide.c', '../../sched/sim/capture.c', '../../query/audit/audit.c'),
    c_args: '-DSCH_PLANNER_VERSION=999u', dependencies: pb_dep, include_directories: root_inc)
  foreach name, program : {'musterd': musterd_exe, 'muster-history': history_exe}
    executable(name + '-planner999', objects: program.extract_all_objects(recursive: false), link_whole: other_planner_lib,
      dependencies: [sim_dep, musterd_deps, cc.find_library('m')])
  endforeach
endif

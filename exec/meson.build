# exec: what happens on a node. The agent talks to controllers; a shepherd looks after one step and outlives its agent.
subdir('common')
subdir('pmi')

# NVML is opened at run time.
dl_dep = dependency('dl')
exec_pb_dep = declare_dependency(link_with: exec_pb_lib, sources: [exec_pb[1], gpu_pb[1]], dependencies: [proto_dep, pb_dep])

exec_lib = static_library('mu_exec', files(
    'common/pattern.c', 'common/spool.c',
    'cgroup/cgroup.c', 'cgroup/cgroup_common.c', 'cgroup/cgroup_v1.c', 'cgroup/cgroup_v2.c', 'cgroup/marked.c',
    'cgroup/cgroup_base.c', 'cgroup/cgroup_reuse.c', 'cgroup/cgroup_scope.c', 'cgroup/cgroup_task.c', 'agent/runtime/job_scope.c',
    'hardware/gpu.c', 'hardware/gpu_common.c', 'hardware/gpu_nvml.c', 'hardware/gpu_sysfs.c', 'hardware/inventory.c',
    'hardware/kernel_xids.c', 'hardware/nvml_library.c', 'hardware/nvml_record.c', 'hardware/gpu_host.c', 'hardware/gpu_numa.c', 'hardware/nvidia_files.c',
    'hardware/amd_energy.c', 'hardware/gpu_energy.c', 'hardware/gpu_meter.c', 'hardware/gpu_names.c', 'hardware/gres.c', 'hardware/xid.c',
    'hardware/link_health.c', 'hardware/link_scan.c',
    'common/extern_step.c', 'common/private_mounts.c', 'cgroup/cgroup_join.c', 'cgroup/cgroup_label.c',
    'oci/bundle.c',
    'run/machine.c', 'run/order.c', 'run/released_record.c', 'run/step.c',
    'agent/runtime/env.c', 'agent/runtime/herd.c', 'agent/runtime/orders.c',
  ),
  dependencies: [base_dep, proto_dep, exec_pb_dep, wire_dep, hwloc_dep, dl_dep], include_directories: root_inc)
exec_dep = declare_dependency(link_with: exec_lib, dependencies: [exec_pb_dep, proto_dep, base_dep, wire_dep, hwloc_dep])

stepd_src = files(
  'stepd/shepherd.c', 'stepd/shepherd_blame.c', 'stepd/shepherd_budget.c', 'stepd/shepherd_bundle.c', 'stepd/shepherd_common.c',
  'stepd/shepherd_children.c', 'stepd/shepherd_memory_limit.c',
  'stepd/exec_failure.c', 'stepd/shepherd_container.c', 'stepd/shepherd_control.c', 'stepd/shepherd_flow.c', 'stepd/shepherd_group.c',
  'stepd/shepherd_device.c', 'stepd/shepherd_hooks.c', 'stepd/shepherd_image.c', 'stepd/shepherd_libpmi.c', 'stepd/shepherd_login.c', 'stepd/shepherd_oom.c',
  'stepd/shepherd_output.c', 'stepd/shepherd_overrun.c', 'stepd/shepherd_pam.c', 'stepd/shepherd_pmi.c', 'stepd/shepherd_pmix.c', 'stepd/shepherd_rootless.c',
  'stepd/shepherd_spawn.c', 'stepd/shepherd_status.c', 'stepd/shepherd_task.c', 'stepd/shepherd_usage.c',
  'stepd/shepherd_user.c', 'stepd/shepherd_watch.c',
)
# One shepherd for each running step: static where no sanitizer forbids it, so that it stays under 2 MiB.
shepherd_static = get_option('b_sanitize') == 'none'
# log/net/stream.c can look hosts up, which a shepherd never does; the linker would warn of it in a static program.
shepherd_link = shepherd_static ? ['-static-pie'] + cc.get_supported_link_arguments('-Wl,--no-warnings') : []
# It is made from sources because libraries would bring the shared protobuf-c along.
shepherd_exe = executable('muster-shepherd', 'stepd/shepherd_main.c', stepd_src,
  files(
    '../proto/schema/pb.c',
    '../proto/value/multiprog.c', '../proto/value/pattern.c', '../proto/value/sluid.c', '../proto/value/units.c', '../proto/value/usage.c',
    '../log/os/clock.c', '../log/os/fds.c', '../log/os/files.c', '../log/os/rmtree.c', '../log/os/safe_open.c',
    '../log/net/cipher.c', '../log/net/secure.c', '../log/net/stream.c',
    'common/pattern.c', 'common/spool.c',
    'cgroup/cgroup.c', 'cgroup/cgroup_common.c', 'cgroup/cgroup_v1.c', 'cgroup/cgroup_v2.c', 'cgroup/marked.c',
    'oci/bundle.c',
    'cgroup/cgroup_base.c', 'cgroup/cgroup_reuse.c', 'cgroup/cgroup_scope.c', 'cgroup/cgroup_task.c',
    '../log/client/output_path.c', '../log/os/path_refresh.c',
    'common/private_mounts.c', 'run/step.c',
  ),
  pb_src, exec_pb, gpu_pb, link_with: base_lib,
  dependencies: [dependency('libprotobuf-c', static: shepherd_static), dependency('libsodium', static: shepherd_static)],
  c_args: ['-Wno-missing-prototypes', '-ffunction-sections', '-fdata-sections', '-fPIE'],
  link_args: ['-Wl,--gc-sections'] + shepherd_link,
  pie: not shepherd_static, include_directories: root_inc, install: true, install_dir: get_option('libexecdir') / 'muster')

# The step daemon again, linked dynamically so that it can load SPANK plugins.
spank_exe = executable('muster-spank', 'spank/job_items.c', 'spank/main.c', 'spank/step.c', 'spank/worker.c', stepd_src,
  dependencies: [exec_dep, spank_dep], install: true, install_dir: get_option('libexecdir') / 'muster')

# A container's JSON is handled by a separate program, so that the shepherd stays small.
oci_lib = static_library('mu_oci', files('oci/config.c', 'oci/document.c'), dependencies: [exec_pb_dep, jansson_dep])
oci_dep = declare_dependency(link_with: oci_lib, dependencies: [exec_dep, jansson_dep])
bundle_exe = executable('muster-bundle', 'oci/bundle_main.c', dependencies: oci_dep,
  install: true, install_dir: get_option('libexecdir') / 'muster')

agent_exe = executable('muster-agent',
  files(
    'agent/runtime/slurm_jobs.c',
    'agent/runtime/agent_clock.c', 'agent/runtime/agent_link.c', 'agent/runtime/attempt_record.c', 'agent/runtime/run_failure.c', 'agent/runtime/client.c',
    'agent/runtime/blob_cache.c', 'agent/runtime/checked_file.c', 'agent/runtime/ledger.c', 'agent/resync.c', 'agent/handover.c',
    'agent/runtime/client_handshake.c', 'agent/runtime/listener.c',
    'agent/watchdog/keeper.c', 'agent/watchdog/lease_file.c', 'agent/watchdog/probe.c', 'agent/watchdog/watchdog.c',
    'agent/launch/task_gpus.c',
    'agent/launch/agent_bind.c', 'agent/launch/agent_container.c', 'agent/launch/agent_errand.c',
    'agent/launch/mail_text.c', 'agent/launch/plugin_host.c', 'agent/launch/program_env.c', 'agent/launch/program_store.c',
    'agent/launch/agent_launch.c', 'agent/launch/agent_lost.c', 'agent/launch/agent_reboot.c', 'agent/launch/agent_mail.c',
    'agent/launch/agent_place.c', 'agent/launch/step_variables.c', 'agent/launch/agent_private.c', 'agent/launch/agent_prog.c',
    'agent/launch/agent_components.c', 'agent/launch/agent_shm.c', 'agent/launch/agent_spare.c', 'agent/launch/burst.c', 'agent/launch/cgroup_pool.c', 'agent/launch/job_cgroup.c', 'agent/launch/spool_pool.c',
    'hardware/override.c', 'agent/runtime/agent_wait.c', 'agent/agent_config.c', 'agent/agent_dynamic.c', 'agent/agent_enroll.c', 'agent/munge_check.c',
    'agent/agent.c', 'agent/agent_attach.c', 'agent/agent_cluster.c', 'agent/agent_gpu.c',
    'agent/absent_holder.c', 'agent/agent_hold.c', 'agent/agent_limit.c', 'agent/agent_look.c', 'agent/agent_recover.c', 'agent/agent_resize.c',
    'agent/agent_step.c', 'agent/step_ports.c', 'agent/agent_waiting.c', 'agent/agent_suspend.c', 'agent/job_signals.c', 'agent/launch/job_notices.c',
    'agent/run_driver.c', 'agent/run_orders.c', 'agent/run_programs.c', 'agent/run_report.c', 'agent/run_start.c',
    'agent/end_reporter.c', 'agent/step_lead.c', 'agent/run_stop.c', 'agent/run_table.c', 'agent/runtime/run_request.c',
    'agent/device_check.c', 'agent/gpu_errors.c', 'agent/gpu_health.c', 'agent/gpu_memory.c', 'agent/gpu_start.c', 'agent/gpu_store.c', 'agent/gpu_process.c', 'agent/self_check.c', 'agent/spool_wait.c', 'agent/step_kill.c', 'agent/timeouts.c', 'agent/runtime/kernel_check.c', 'agent/launch/site_files.c',
    'agent/launch/foreign_env.c', 'agent/launch/job_groups.c', 'agent/launch/run_health.c', 'agent/launch/run_energy.c', 'agent/launch/run_gpus.c', 'agent/launch/hang_watch.c',
    'agent/condition_list.c', 'agent/conditions.c', 'agent/health_file.c', 'agent/link_store.c', 'agent/link_watch.c', 'agent/link_watcher.c',
    'agent/launch/idle_watch.c',
    'agent/launch/health_probe.c', 'agent/launch/replica_watch.c', 'agent/launch/job_sockets.c', 'agent/launch/memory_limit.c',
    'agent/launch/part_report.c', 'agent/launch/phase_report.c', 'agent/launch/pmix_order.c', 'agent/launch/progress_file.c', 'agent/launch/run_progress.c',
    'agent/agent_reload.c', 'agent/config_changes.c', 'agent/host_check.c', 'agent/output_reader.c', 'agent/output_requests.c', 'agent/agent_caller.c', 'agent/agent_extern.c', 'agent/launch/agent_x11.c',
    'agent/broadcast_requests.c', 'agent/runtime/client_process.c', 'broadcast/copy.c', 'broadcast/receiver.c',
  ),
  dependencies: [broadcast_dep, client_dep, exec_dep, program_dep, req_client_dep, threads_dep], include_directories: root_inc,
  c_args: ['-DMU_SYSCONFDIR="' + get_option('prefix') / get_option('sysconfdir') + '"',
    '-DMU_LIBEXECDIR="' + get_option('prefix') / get_option('libexecdir') + '"'],
  install: true, install_dir: get_option('sbindir'))

# Linux-PAM: SSH logins join their job, and UsePAM gives tasks the limits of a session.
pam_dep = cc.find_library('pam', has_headers: 'security/pam_modules.h')
# sshd loads the module, so it exports only PAM's entry points.
pam_module = shared_module('pam_slurm_adopt', 'login/pam_adopt.c', 'login/caller.c', 'login/node_jobs.c', name_prefix: '',
  dependencies: [exec_dep, pam_dep], gnu_symbol_visibility: 'hidden', link_args: '-Wl,--exclude-libs,ALL',
  install: true, install_dir: get_option('pam_module_dir') != '' ? get_option('pam_module_dir') : get_option('libdir') / 'security')
# The name service module of enable_nss_slurm. It has no link for development, so its file has the library's full name.
nss_module = shared_library('nss_slurm', 'login/nss_slurm.c', name_suffix: 'so.2', include_directories: root_inc, install: true,
  install_dir: get_option('portable') ? 'lib64' : get_option('libdir'))
pam_exe = executable('muster-pam', 'login/session_main.c', dependencies: pam_dep, include_directories: root_inc,
  install: true, install_dir: get_option('libexecdir') / 'muster')
# libXau: the format and the lock of X authority files.
x11_exe = executable('muster-x11', 'login/x11_main.c', 'login/x11_authority.c', dependencies: [exec_dep, dependency('xau')],
  install: true, install_dir: get_option('libexecdir') / 'muster')

# All nodes of a fork in one process (muster fork); a chorus of nodes is what the benchmark with thousands of them needs, too.
chorus_lib = static_library('mu_chorus', 'fakenode/chorus.c', dependencies: [proto_dep, wire_dep], include_directories: root_inc)
chorus_dep = declare_dependency(link_with: chorus_lib, dependencies: [proto_dep, wire_dep])
stand_in_exe = executable('muster-stand-in', 'fakenode/stand_in.c', dependencies: chorus_dep, include_directories: root_inc,
  install: true, install_dir: get_option('libexecdir') / 'muster')

# The process manager's side of PMIx; without it we would have to speak PMIx's own protocol, which changes with its versions. A program of
# its own, so that the library and its threads stay out of the shepherd; --mpi=pmix is refused where it was not built.
pmix_dep = dependency('pmix', required: false)
if pmix_dep.found()
  pmix_exe = executable('muster-pmix', 'stepd/pmix.c', 'stepd/pmix_exchange.c',
    dependencies: [pmix_dep, proto_dep, base_dep, wire_dep, threads_dep], include_directories: root_inc,
    c_args: '-DPROTO_BASE_BANNED_H', # its headers call atoi; tests/lint looks at our own lines
    install: true, install_dir: get_option('libexecdir') / 'muster')
endif

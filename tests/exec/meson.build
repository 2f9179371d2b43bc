exec_cgroup = executable('test_exec_cgroup', 'cgroup/cgroup.c', dependencies: [exec_dep], include_directories: root_inc)
exec_shepherd = executable('test_exec_shepherd', 'stepd/shepherd.c', dependencies: [exec_dep], include_directories: root_inc)
exec_agent = executable('test_exec_agent', 'agent/agent.c', 'agent/fakectl.c', dependencies: [exec_dep, wire_server_dep, threads_dep], include_directories: root_inc)
test('exec cgroup', exec_cgroup, suite: 'root', timeout: 60)
# The static link hides the linker's messages, and then succeeds in spite of undefined symbols.
if shepherd_static
  test('exec shepherd symbols', find_program('sh'), args: ['-ec', 'symbols=$(nm -u "$0"); ! echo "$symbols" | grep " U "', shepherd_exe])
endif
test('exec shepherd', exec_shepherd, args: [shepherd_exe], suite: 'root', timeout: 120)
test('exec agent', seeded, args: [exec_agent, agent_exe], suite: 'root', timeout: 300)
test('exec run machine', executable('test_exec_run_machine', 'run/machine.c', dependencies: [exec_dep, criterion_dep]), timeout: 120)
test('exec oci', executable('test_exec_oci', 'oci/config.c', dependencies: [oci_dep, criterion_dep]))
test('exec cpus', executable('test_exec_cpus', 'hardware/cpus.c', dependencies: [exec_dep, criterion_dep]))
test('exec links', executable('test_exec_links', 'hardware/links.c', dependencies: [exec_dep, criterion_dep]), timeout: 120)
test('exec gpu meter', executable('test_exec_gpu_meter', 'hardware/gpu_meter.c', dependencies: [exec_dep, criterion_dep]))
test('exec gpu energy', executable('test_exec_gpu_energy', 'hardware/gpu_energy.c', dependencies: [exec_dep, criterion_dep]))
executable('bench_gpu_reports', '../bench/gpu_reports.c', dependencies: exec_dep)
test('exec words', executable('test_exec_words', 'words.c', dependencies: [exec_dep], include_directories: root_inc))
# The same programs where cgroup v2 is all there is.
if get_option('b_sanitize') == 'none'
  test('exec guest', find_program('guest'), args: [meson.project_build_root()], suite: ['guest', 'plain'], timeout: 300,
    depends: [exec_cgroup, exec_shepherd, exec_agent, agent_exe, shepherd_exe])
endif
# It stands in for NVIDIA's library where LD_LIBRARY_PATH names its folder, tests/exec/nvml of the build.
subdir('nvml')
test('exec gpus', executable('test_exec_gpus', 'hardware/gpus.c', dependencies: [exec_dep], include_directories: root_inc), suite: 'root',
  depends: fake_nvml, env: {'LD_LIBRARY_PATH': meson.current_build_dir() / 'nvml'})
# On a machine with NVIDIA cards the same is looked at on them; elsewhere it is skipped.
test('exec real gpu', find_program('real_gpu'), args: [meson.project_build_root()], suite: 'root', timeout: 300, is_parallel: false,
  depends: [agent_exe, program_exe, shepherd_exe])

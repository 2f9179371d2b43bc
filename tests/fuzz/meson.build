# Fuzz targets. Meson links each with replay.c; tests/fuzz/run builds it again with clang and libFuzzer.
fuzz_targets = {
  'envelope': [wire_dep],
  'request': [sched_dep, exec_dep],
  'step': [exec_dep],
  'config': [],
  'script': [cli_dep, declare_dependency(link_args: '-Wl,--wrap=cli_read_file')],
}
fuzz_programs = []
foreach name, deps : fuzz_targets
  fuzz_programs += executable('fuzz_' + name, name + '.c', 'mutate.c', 'replay.c', dependencies: deps + [proto_dep])
endforeach
# At full size it takes 50 minutes however little CPU it gets, so it starts first, and not at low priority.
test('libfuzzer', find_program('python3'), args: ['-B', files('run'), meson.project_build_root()], depends: fuzz_programs,
  suite: ['plain'], priority: 1, timeout: 200)

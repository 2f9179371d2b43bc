# Fuzz targets. Meson links each with replay.c; tests/fuzz/run builds it again with clang and libFuzzer.
fuzz_targets = {
  'envelope': [auth_jwt_dep],
  'request': [sched_dep, exec_dep],
  'step': [exec_dep],
  'config': [],
  'script': [cli_dep, declare_dependency(link_args: '-Wl,--wrap=cli_read_file')],
  'rest': [web_schemas_dep, cli_shared_dep, jansson_dep, declare_dependency(sources: web_body_sources, link_args: '-Wl,--wrap=client_exchange_bytes')],
}
fuzz_programs = []
foreach name, deps : fuzz_targets
  fuzz_programs += executable('fuzz_' + name, name + '.c', 'mutate.c', 'replay.c', dependencies: deps + [proto_dep])
endforeach
# A short run. Long ones are tests/fuzz/run --minutes M.
test('libfuzzer', find_program('python3'), args: ['-B', files('run'), meson.project_build_root()], depends: fuzz_programs,
  suite: ['plain'], timeout: 400)

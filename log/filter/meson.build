# What runs cli_filter.lua in the commands. With the suffix .so, packaging would make the files non-executable.
foreach version, dep : {'5.1': lua_dep, '5.4': lua54_dep}
  if dep.found()
    shared_module('cli-filter-lua' + version, 'cli_script.c', 'constants.c', 'interpreter.c', 'slurm_table.c',
      name_prefix: '', name_suffix: 'module', gnu_symbol_visibility: 'hidden', dependencies: [dep, proto_dep, wire_dep],
      link_args: ['-Wl,--exclude-libs,ALL', '-Wl,--gc-sections', '-Wl,--no-undefined'], include_directories: root_inc,
      install: true, install_dir: get_option('libexecdir') / 'muster')
  endif
endforeach
if not with_controller
  subdir_done()
endif

# The messages between musterd and muster-filter. The program is built in log/ctld, next to musterd, which starts it.
filter_pb = custom_target('filter_pb',
  output: ['filter.pb-c.c', 'filter.pb-c.h'],
  depend_files: files('filter.proto'),
  command: pb_command + [meson.current_source_dir() / 'filter.proto'])
filter_pb_lib = static_library('mu_filter_pb', filter_pb, dependencies: pb_dep, include_directories: root_inc,
  c_args: ['-Wno-missing-prototypes'])
filter_pb_dep = declare_dependency(link_with: filter_pb_lib, sources: filter_pb[1], dependencies: pb_dep)
filter_sources = files('channel.c', 'constants.c', 'desc.c', 'desc_counts.c', 'desc_gres.c', 'main.c', 'plugins.c', 'records.c')
filter_lua_sources = files('cli_script.c', 'interpreter.c', 'objects.c', 'script.c', 'slurm_table.c')

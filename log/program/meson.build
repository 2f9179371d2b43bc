# muster-program supervises one site program for the agent or the controller, which both link the library.
program_pb = custom_target('program_pb',
  output: ['order.pb-c.c', 'order.pb-c.h'],
  depend_files: files('order.proto'),
  command: pb_command + [meson.current_source_dir() / 'order.proto'])
program_lib = static_library('mu_program', 'process_tree.c', 'program.c', program_pb, dependencies: wire_dep)
program_dep = declare_dependency(link_with: program_lib, sources: program_pb[1], dependencies: wire_dep)
program_exe = executable('muster-program', 'child.c', 'main.c', dependencies: program_dep, link_args: '-Wl,--gc-sections',
  install: true, install_dir: get_option('libexecdir') / 'muster')

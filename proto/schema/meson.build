# Every .proto file becomes part of mu_pb; log/auth/envelope.proto follows in log/auth/meson.build, because meson writes into the folder it reads.
pb_command = [protoc_c, '--c_out=' + meson.project_build_root(), '-I' + meson.project_source_root()]
pb_files = files('spec.proto', 'conf.proto', 'rows.proto', 'account.proto', 'reservation.proto', 'recurring.proto', 'event.proto', 'orders.proto', 'wire.proto', 'why.proto', 'trace.proto')
pb_src = []
foreach n : ['spec', 'conf', 'rows', 'account', 'reservation', 'recurring', 'event', 'orders', 'wire', 'why', 'trace']
  pb_src += custom_target(n + '_pb',
    output: [n + '.pb-c.c', n + '.pb-c.h'],
    depend_files: pb_files,
    command: pb_command + [meson.current_source_dir() / n + '.proto'])
endforeach
pb_lib = static_library('mu_pb', pb_src, dependencies: pbc_dep, include_directories: root_inc,
  c_args: ['-Wno-missing-prototypes'])
pb_headers = [custom_target('field_numbers', input: ['field_numbers.py', pb_files], output: 'field_numbers.h', capture: true,
  command: [find_program('python3'), '@INPUT@'])]
foreach t : pb_src
  pb_headers += t[1]
endforeach
pb_dep = declare_dependency(link_with: pb_lib, sources: pb_headers, dependencies: pbc_dep, include_directories: root_inc)
schema_src = files('event_type.c', 'pb.c', 'pieces.c', 'released_text.c', 'reply.c', 'required.c')

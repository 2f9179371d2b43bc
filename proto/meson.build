# proto/base: pure building blocks. proto: the vocabulary.
base_lib = static_library('mu_base', files(
    'base/err.c', 'base/buf.c', 'base/arena.c', 'base/pool.c', 'base/bits.c', 'base/map.c', 'base/hash.c', 'base/seed.c', 'base/fixed.c'),
  include_directories: root_inc)
base_dep = declare_dependency(link_with: base_lib, include_directories: root_inc)

# Every .proto file becomes part of mu_pb; log/envelope.proto follows in log/meson.build, because meson writes into the folder it reads.
pb_command = [protoc_c, '--c_out=' + meson.project_build_root(), '-I' + meson.project_source_root()]
pb_src = []
foreach n : ['spec', 'conf', 'rows', 'account', 'reservation', 'event', 'orders', 'wire', 'why']
  pb_src += custom_target(n + '_pb',
    output: [n + '.pb-c.c', n + '.pb-c.h'],
    depend_files: files('spec.proto', 'conf.proto', 'rows.proto', 'account.proto', 'reservation.proto', 'event.proto', 'orders.proto', 'wire.proto', 'why.proto'),
    command: pb_command + [meson.current_source_dir() / n + '.proto'])
endforeach
pb_lib = static_library('mu_pb', pb_src, dependencies: pbc_dep, include_directories: root_inc,
  c_args: ['-Wno-missing-prototypes'])
pb_headers = []
foreach t : pb_src
  pb_headers += t[1]
endforeach
pb_dep = declare_dependency(link_with: pb_lib, sources: pb_headers, dependencies: pbc_dep, include_directories: root_inc)

proto_lib = static_library('mu_proto', files(
    'array.c', 'tasks.c', 'conf.c', 'conf_fold.c', 'conf_gres.c', 'conf_key.c', 'conf_node.c', 'conf_print.c', 'conf_text.c', 'conf_topology.c', 'conf_write.c', 'date.c', 'depend.c', 'export.c',
    'het.c', 'hostlist.c', 'inherit.c', 'keep.c', 'multiprog.c', 'layout/bind.c', 'layout/layout.c', 'layout/near.c', 'options.c', 'pattern.c', 'pieces.c', 'pb.c', 'preempt.c', 'signals.c', 'states.c',
    'usage.c',
    'tres.c', 'units.c',
    'why.c'),
  dependencies: [base_dep, pb_dep], include_directories: root_inc)
proto_dep = declare_dependency(link_with: proto_lib, dependencies: [base_dep, pb_dep])

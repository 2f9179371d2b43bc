test('proto', executable('test_proto', 'value/values.c', 'schema/pb.c', 'config/conf.c', 'config/conf_cgroup.c', 'config/conf_check.c', 'config/conf_shares.c', 'value/grammar.c', 'value/cron.c', 'value/export_mask.c', 'value/json.c', 'layout/layout.c', 'layout/request.c', dependencies: [proto_dep, criterion_dep],
    c_args: ['-DTEST_DIR="' + meson.current_source_dir() / 'config' + '"']),
  args: ['--tap'], protocol: 'tap')
test('proto fuzz', seeded, args: [executable('fuzz_proto', 'fuzz.c', dependencies: proto_dep), 'SEED'], timeout: 60)
test('proto decode', seeded, args: [executable('decode_proto', 'schema/decode.c', dependencies: proto_dep), 'SEED'], timeout: 60)
test('proto freeze rule', seeded, args: [executable('test_freeze_rule', 'freeze_rule.c', dependencies: [proto_dep, criterion_dep])], timeout: 120)

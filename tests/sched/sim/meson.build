# Virtual time against an independent reference.
python_sim = find_program('python3')
sim_reference = files('reference.py')
test('sim reference', seeded, args: ['python3', '-B', sim_reference, history_exe, 'generated'], suite: ['sim', 'slow'], timeout: 300)
test('sim archive', seeded, args: ['python3', '-B', sim_reference, history_exe, 'archive'], suite: ['sim', 'slow'], timeout: 600)
test('sim traces', python_sim, args: ['-B', sim_reference, history_exe, 'traces'], suite: ['sim', 'slow'], timeout: 1800)
# Traces of teams in CSV, and assumed checkpoints in sim and whatif.
test('sim teams', python_sim, args: ['-B', files('teams.py'), history_exe], suite: 'sim', timeout: 300)
# Histories told again with nothing changed: recorded streams, generated sites.
sim_again = executable('test_sim_again', 'again.c', dependencies: [sim_dep, sched_dep, proto_dep], include_directories: root_inc)
test('sim again', sim_again, args: sched_logs, suite: ['sim', 'costly'], timeout: 300)
test('sim again sites', seeded, args: [sim_again, '--site'], suite: ['sim', 'slow'], timeout: 1800)
# A generated site's history, asked about itself.
test('sim year', seeded, args: [executable('test_sim_year', 'year.c', '../../../log/tools/sim/sim_into.c', '../../../log/shared/entry_fold.c', '../../query/fake_log.c',
  dependencies: [query_dep, sim_dep, sched_dep, entry_dep], include_directories: root_inc), 'SEED'], suite: ['sim', 'slow'], timeout: 1800)

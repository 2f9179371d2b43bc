# The core alone: stories, properties, purity.
sched_test_deps = [base_dep, pb_dep, proto_dep, sched_dep]
site_checks = files(
  '../site/checks/check.c',
  '../site/checks/activity.c',
  '../site/checks/claims.c',
  '../site/checks/cost.c',
  '../site/checks/faults.c',
  '../site/checks/invariants.c',
  '../site/checks/jobs.c',
  '../site/checks/limits.c',
  '../site/checks/planted.c',
  '../site/checks/promises.c',
  '../site/checks/reload.c',
  '../site/checks/services.c',
  '../site/checks/shortcuts.c',
  '../site/checks/trace.c',
)
scenario = executable('scenario', site_checks, 'runner/main.c', 'runner/agents.c', 'runner/answer_statements.c', 'runner/answers.c', 'runner/event_words.c', 'runner/labels.c', 'runner/scenario.c', 'runner/spec_words.c', 'runner/account_words.c', 'runner/resv_words.c', 'runner/dynamic_words.c', 'runner/enroll_words.c', 'runner/failure_words.c', 'runner/faults.c', 'runner/import_words.c', 'runner/power_words.c', 'runner/quota_words.c', 'runner/node_devices.c', 'runner/recurring_words.c', 'runner/repair_words.c', 'runner/replica_words.c', 'runner/looks.c', 'runner/work_words.c', 'runner/race_words.c', 'runner/recorded.c', 'harness.c', dependencies: sched_test_deps + [sim_dep], include_directories: root_inc)
sched_scenarios = run_command('sh', '-c', 'ls ' + meson.current_source_dir() / 'scenarios' + '/*.scn', check: true).stdout().strip().split('\n')
# These take a second or more each.
long_scenario_names = ['checkpoint_bound', 'limit_reasons', 'quota_many_licenses', 'quota_stuck_jobs', 'slices_labels', 'slices_power',
  'slices_many_preempted', 'slices_many_victims', 'slices_quota', 'verdict_full_cluster', 'verdict_three_bad_nodes']
short_scenarios = []
long_scenarios = []
foreach path : sched_scenarios
  if import('fs').stem(path) in long_scenario_names
    long_scenarios += path
  else
    short_scenarios += path
  endif
endforeach
test('sched scenarios', scenario, args: short_scenarios, suite: ['sched', 'costly'], timeout: 900)
test('sched scenarios, long', scenario, args: long_scenarios, suite: ['sched', 'slow'], timeout: 900)
sched_property = executable('sched_property', 'apply/property.c', 'apply/draw_accounts.c', 'harness.c', dependencies: sched_test_deps, include_directories: root_inc)
test('sched property', seeded, args: [sched_property], suite: ['sched', 'seeds'], timeout: 60)
test('sched property power', seeded, args: [sched_property, '1000000', '45'], suite: ['sched', 'slow'], timeout: 120)
test('sched property wrapping IDs', seeded, args: [sched_property, '2000000', '45'], suite: ['sched', 'slow'], timeout: 120)
test('sched property resume', seeded, args: [sched_property, '3000000', '30'], suite: ['sched', 'slow'], timeout: 120)
test('sched property quotas', seeded, args: [sched_property, '9000000', '30'], suite: ['sched', 'slow'], timeout: 120)
test('sched racing updates', seeded, args: ['python3', '-B', files('apply/racing_updates.py'), scenario, 'SEED'], suite: ['sched', 'seeds'], timeout: 600)
# Placements in blocks agree with a search of all sets of nodes.
test('sched block oracle', seeded, args: ['python3', '-B', files('backfill/block_oracle.py'), scenario, 'SEED'], suite: ['sched', 'slow'], timeout: 300)
executable('bench_evolve', '../bench/evolve.c', dependencies: sched_test_deps, include_directories: root_inc)
executable('bench_cycle', '../bench/cycle.c', 'harness.c', dependencies: sched_test_deps + [sim_dep], include_directories: root_inc)
sched_contract = executable('sched_contract', 'apply/contract.c', 'harness.c', dependencies: sched_test_deps, include_directories: root_inc)
test('sched contract', sched_contract, suite: 'sched')
# The same promises of a build that knows the next level.
# Only the sources that name the level are compiled again. Their objects take the place of those in the library.
level_files = run_command('env', '-C', meson.current_source_dir(), 'grep', '-rlE', 'MU_LEVEL|events[.]def', '--include=*.c', '--exclude-dir=sim',
  '../../sched', check: true).stdout().split()
sched_contract_next = executable('sched_contract_next', 'apply/contract.c', 'harness.c', level_files, c_args: ['-DMU_LEVEL=MU_LEVEL_PROBE'],
  dependencies: sched_test_deps, include_directories: root_inc)
test('sched contract next level', sched_contract_next, suite: ['sched', 'ci'])
# Recorded streams of events fold to the same digest for ever. A folder per State level.
sched_logs = run_command('sh', '-c', 'ls ' + meson.project_source_root() / 'tests/logs' + '/*/*.log', check: true).stdout().strip().split('\n')
test('sched recorded logs', scenario, args: ['--replay'] + sched_logs, suite: 'sched')
test('sched released logs', find_program('python3'), args: ['-B', files('apply/released_logs.py'), 'replay', scenario], suite: ['sched', 'costly'], timeout: 300)
# Changed decisions need a new planner version.
sched_decisions = executable('sched_decisions', 'backfill/decisions.c', dependencies: sched_test_deps + [sim_dep], include_directories: root_inc)
foreach check : ['captures', 'decisions']
  test('sched ' + check, find_program('python3'), args: ['-B', files('backfill/planner.py'), check, meson.project_build_root()],
    depends: [sched_decisions, history_exe], suite: check == 'decisions' ? ['sched', 'costly'] : 'sched', timeout: 120)
endforeach

# Removing what muster why names lets the job start.
test('sched obstacles', seeded, args: ['python3', '-B', files('explain/obstacles.py'), scenario, 'SEED'], suite: ['sched', 'slow'], timeout: 600)
# The trace of a decision names the fact that was planted to decide it.
test('sched traces', seeded, args: ['python3', '-B', files('explain/traces.py'), scenario, 'SEED'], suite: ['sched', 'slow'], timeout: 600)
# Every reason that the core can give has a story and a paragraph.
test('sched reasons', find_program('explain/reasons.py'), args: meson.project_source_root(), suite: 'sched')
# The same decisions by two compilers, with and without optimisation.
if get_option('b_sanitize') == 'none'
  test('sched four ways', find_program('python3'), args: ['-B', files('backfill/four_ways.py'), meson.project_build_root(), '6'] + sched_logs, suite: ['sched', 'plain', 'full'], timeout: 1800)
endif
# A naive model in another language follows the same workloads and must decide the same.
model_feed = executable('sched_model_feed', 'backfill/model_feed.c', 'harness.c', dependencies: sched_test_deps, include_directories: root_inc)
test('sched model', seeded, args: ['python3', '-B', files('backfill/model.py'), model_feed, 'SEED'], suite: ['sched', 'slow'], timeout: 1800)
# The order of events that have nothing in common changes no decision.
test('sched permute', seeded, args: [executable('sched_permute', 'apply/permute.c', 'harness.c', dependencies: sched_test_deps, include_directories: root_inc), 'SEED'], suite: ['sched', 'slow'], timeout: 60)
# Whole workloads in virtual time: nobody is delayed, nobody starves, twins go by their ids.
test('sched virtual', seeded, args: [executable('sched_virtual', 'sim/virtual.c', dependencies: sched_test_deps + [sim_dep], include_directories: root_inc), 'SEED'], suite: ['sched', 'seeds'], timeout: 600)
test('sched packed map', executable('test_packed_map', 'record/packed_map.c', dependencies: [sched_dep, criterion_dep]), suite: 'sched')
test('sched answer table', executable('test_answer_table', 'record/answer_table.c', dependencies: [sched_dep, criterion_dep]), suite: 'sched')
test('sched shared rows', executable('test_shared_rows', 'apply/shared_rows.c', dependencies: [sched_dep, criterion_dep]), suite: 'sched')
test('sched allocation steps', executable('test_allocation_steps', 'backfill/allocation_steps.c', 'harness.c', dependencies: sched_test_deps + [criterion_dep], include_directories: root_inc), suite: 'sched')
# The nodes' state machine and the controllers together, against planted outcomes.
simulate_runs = executable('simulate_runs', '../runs/controller.c', '../runs/main.c', '../runs/node.c', '../runs/plants.c', '../runs/processes.c',
  '../runs/holder.c', '../runs/steps.c',
  dependencies: sched_test_deps + [exec_dep])
test('simulated runs', seeded, args: [simulate_runs, 'SEED'], suite: ['sched', 'seeds'], timeout: 3600)

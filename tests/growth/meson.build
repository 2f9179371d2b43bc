# The cost of every event and query at ten times each size. Sanitizers would distort it.
growth = executable('growth', 'main.c', 'meter.c', 'measure.c', 'requests.c', 'site.c', 'job_rows.c', 'node_rows.c', 'repair_rows.c', 'service_rows.c', 'cluster_rows.c', 'call_rows.c',
  'query_rows.c', '../query/fake_log.c', dependencies: [query_dep, sched_dep])
if get_option('b_sanitize') == 'none'
  test('growth table', growth, suite: ['plain', 'slow'], timeout: 1200)
endif

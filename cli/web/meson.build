# muster-web: the REST API and the web page. It runs the commands' code, and is the only user of libmicrohttpd here.
web_dir = get_option('prefix') / get_option('datadir') / 'muster' / 'web'
web_schemas = custom_target('web_schemas', input: schema_tables, output: 'schemas_json.c', capture: true,
  command: [compile_schemas, 'shapes', '@INPUT@'])
web_schemas_dep = declare_dependency(link_with: static_library('web_schemas', web_schemas))
# From a request's body to the reply; a fuzz target uses these too.
web_body_sources = files('core/request.c', 'reply.c', 'command.c', 'body.c', 'job_description.c', 'submit.c', 'change_routes.c',
  'admin_routes.c', 'job_routes.c', 'job_layout.c', 'convert.c', 'schemas.c', 'memory.c', 'account_limits.c', 'account_words.c', 'account_records.c', 'account_changes.c', 'account_reads.c', 'account_routes.c')
web_exe = executable('muster-web', web_body_sources, files(
    'openapi.c', 'settings_routes.c', 'upstream.c', 'admission.c', 'read_routes.c', 'events.c', 'muster_routes.c',
    'views/common.c', 'views/job_json.c', 'views/chart.c', 'views/timeline.c', 'views/plan.c', 'views/queue.c', 'views/history.c',
    'views/entry.c', 'views/usage.c', 'views/audit.c', 'views/cluster.c', 'views/whatif_summary.c', 'views/whatif.c', 'views/view_routes.c',
    'views/nodes.c', 'views/run.c', 'views/output.c', 'views/gpu_use.c', 'login.c', 'views/usage_tree.c', 'views/faults.c', 'views/quotas.c',
    'views/rerun.c', 'views/search.c', 'routes.c',
    'static_files.c', 'listener.c', 'deadline.c', 'long_reply.c', 'server.c', 'main.c',
  ),
  dependencies: [web_schemas_dep, cli_shared_dep, req_client_dep, microhttpd_dep, jansson_dep, threads_dep], include_directories: root_inc,
  c_args: '-DMU_WEB_DIR="@0@"'.format(web_dir), link_args: '-Wl,--gc-sections',
  install: true, install_dir: get_option('sbindir'))
install_subdir('page', install_dir: web_dir, strip_directory: true, exclude_files: ['types.d.ts'])

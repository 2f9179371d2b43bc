/* cli/web/routes.c: see routes.h. */
#include "cli/web/routes.h"

#include <pthread.h>
#include <string.h>

#include "cli/args/option.h"
#include "cli/web/account_routes.h"
#include "cli/web/admin_routes.h"
#include "cli/web/change_routes.h"
#include "cli/web/job_routes.h"
#include "cli/web/muster_routes.h"
#include "cli/web/openapi.h"
#include "cli/web/read_routes.h"
#include "cli/web/settings_routes.h"
#include "cli/web/upstream.h"
#include "cli/web/views/view_routes.h"

/* Making the document takes as long as a hundred other requests, and it never changes. */
static struct mu_buf openapi_document;

static void write_openapi(void)
{
	web_openapi_write(web_route_tables, web_upstream_conf(), &openapi_document);
}

static int serve_openapi(struct web_request *r)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, write_openapi);
	mu_buf_add(&r->out, openapi_document.data, openapi_document.len);
	return 0;
}

static const struct web_route openapi_routes[] = {
    {"GET", "/openapi.json", "openapi_json", "This document", .flags = WEB_PUBLIC, .handle = serve_openapi},
    {"GET", "/openapi", "openapi", "This document", .flags = WEB_PUBLIC, .handle = serve_openapi},
    {"GET", "/openapi/v3", "openapi_v3", "This document", .flags = WEB_PUBLIC, .handle = serve_openapi},
    {0},
};

const struct web_route *const web_route_tables[] = {
    web_change_routes,	 web_read_routes,   web_account_routes, web_admin_routes, web_job_routes,
    web_settings_routes, web_muster_routes, web_view_routes,	openapi_routes,	  NULL,
};

/* *RET_PARAM is set to the part of PATH that stands for {name}, or to NULL. */
static bool matches(struct web_request *r, const struct web_route *route, const char *path,
		    const char **ret_param)
{
	size_t fixed = strcspn(route->path, "{");

	*ret_param = NULL;
	if (r->cli.model < route->first_version)
		return false;
	if (!route->path[fixed])
		return strcmp(route->path, path) == 0;
	if (strncmp(route->path, path, fixed) != 0)
		return false;
	size_t len = strcspn(path + fixed, "/");

	if (!len || strcmp(strchr(route->path, '}') + 1, path + fixed + len) != 0)
		return false;
	*ret_param = mu_arena_printf(&r->arena, "%.*s", (int)len, path + fixed);
	return true;
}

/* Among the routes with a parameter, or among those without. */
static const char *find(struct web_request *r, const char *method, const char *path, bool with_param)
{
	const char *allowed = NULL;
	const char *param = NULL;

	for (const struct web_route *const *table = web_route_tables; *table; table++) {
		for (const struct web_route *route = *table; route->path; route++) {
			if (!matches(r, route, path, &param) || !param == with_param)
				continue;
			if (strcmp(route->method, method) == 0) {
				r->route = route;
				r->path_param = param;
				r->result.schema = r->cli.model ? route->reply_schema : NULL;
				return NULL;
			}
			allowed = allowed ? mu_arena_printf(&r->arena, "%s, %s", allowed, route->method)
					  : route->method;
		}
	}
	return allowed;
}

const char *web_routes_find(struct web_request *r, const char *method, const char *path)
{
	const char *version = *path ? strchr(path + 1, '/') : NULL;

	r->cli.model = version ? cli_model_version(version + 1, strcspn(version + 1, "/")) : 0;
	if (r->cli.model)
		path = web_versioned(&r->arena, path, MODEL);
	const char *allowed = find(r, method, path, false);

	return allowed || r->route ? allowed : find(r, method, path, true);
}

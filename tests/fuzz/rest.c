/* tests/fuzz/rest.c: the body of a REST request, sent to every route that takes one. The request that results must
 * decode, and the reply must be JSON. No controller is contacted. */
#include <assert.h>
#include <string.h>

#include "cli/web/account_routes.h"
#include "cli/web/admin_routes.h"
#include "cli/web/body.h"
#include "cli/web/change_routes.h"
#include "cli/web/job_routes.h"
#include "cli/web/reply.h"
#include "cli/web/upstream.h"
#include "log/client/client.h"
#include "proto/schema/pb.h"
#include "tests/fuzz/fuzz.h"

__typeof__(client_exchange_bytes) __wrap_client_exchange_bytes; // NOLINT

/* Replaces client_exchange_bytes at link time: changes succeed, and queries find nothing. */
// NOLINTNEXTLINE
int __wrap_client_exchange_bytes(const struct client_route *route, struct mu_view body,
				 struct mu_buf *received, struct mu_arena *arena, struct mu_view *ret_reply,
				 struct mu_err *err)
{
	const Mu__Request *request =
	    (Mu__Request *)mu_pb_unpack(&mu__request__descriptor, body.data, body.len, arena);
	Mu__Reply reply = MU__REPLY__INIT;
	Mu__Rows no_rows = MU__ROWS__INIT;

	assert(request && route->sender.bearer);
	bool query = request->ask_case == MU__REQUEST__ASK_QUERY;

	mu_reply_set_error(&reply, query && request->query->n_job ? MU_EJOBID : 0, MU_CAUSE_NONE, "");
	if (query && !reply.code) {
		reply.answer_case = MU__REPLY__ANSWER_ROWS;
		reply.rows = &no_rows;
	}
	mu_pb_pack(&reply.base, received);
	*ret_reply = (struct mu_view){received->data, received->len};
	return 0;
}

/* Stands in for the controllers, which know no other user here. */
int web_upstream_authenticate(struct web_request *r, const char *token, const char *as_user)
{
	return mu_fail(&r->err, MU_EAUTH, "unknown user");
}

static void ignore_reply(void *arg, const Mu__Request *request, const Mu__Reply *reply, int code)
{
}

static void post(const struct web_route *route, const uint8_t *data, size_t size)
{
	static const uint8_t key[32];
	static const struct cli_conf conf = {.path = "/nonexistent",
					     .cluster = "c",
					     .run_dir = "/nonexistent",
					     .launch = "",
					     .message_timeout_sec = 10,
					     .controller = {{"c1", "127.0.0.1", 0}},
					     .controllers = 1};
	struct web_request *r = web_request_new();

	r->route = route;
	r->cli.model = route->first_version;
	r->path_param = "7";
	r->user = "root";
	r->caller = (struct cli_caller){
	    .conf = &conf, .cluster_key = key, .token = "a.b.c", .user = r->user, .observe = ignore_reply};
	mu_buf_add(&r->body, data, size);
	cli_caller_set(&r->caller);
	if (!web_body_to_query(r))
		r->err.code = route->handle(r);
	web_command_take_warnings(r);
	unsigned status = web_reply_finish(r);
	json_t *reply = json_loadb((const char *)r->out.data, r->out.len, JSON_REJECT_DUPLICATES, NULL);

	assert(reply && status < 500 && json_array_size(json_object_get(reply, "errors")) == (status != 200));
	assert(status == 200 || *r->err.text);
	json_decref(reply);
	cli_caller_set(NULL);
	web_request_free(r);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct web_route *const tables[] = {web_change_routes, web_admin_routes, web_job_routes};

	for (size_t i = 0; i < sizeof tables / sizeof(void *); i++)
		for (const struct web_route *route = tables[i]; route->path; route++)
			if (route->body_schema)
				post(route, data, size);
	for (const struct web_route *route = web_account_routes; route->path; route++)
		if (route->handle && strcmp(route->method, "GET") != 0)
			post(route, data, size);
	return 0;
}

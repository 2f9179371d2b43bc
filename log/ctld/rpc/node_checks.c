/* log/ctld/rpc/node_checks.c: see node_checks.h. */
#include "log/ctld/rpc/node_checks.h"

#include <stdlib.h>

#include "log/ctld/runtime/post.h"
#include "proto/base/alloc.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"

enum { FORGET_MSEC = 30000, RESULT_BYTES_MAX = 32 * 1024, REPLY_BYTES = 512 * 1024, NODES_MAX = 1 << 17 };

struct node_check {
	uint64_t id;
	bool is_told;
	struct mu_buf result; /* a NodeCheck with that ID; empty until it has come */
};

static struct mu_map checks; /* by node name */
static int64_t asked_msec;

static struct node_check *want_check(struct ctl *c, const char *node, uint64_t id)
{
	struct node_check *check = mu_map_get_str(&checks, node);

	if (!check) {
		check = mu_calloc(1, sizeof *check);
		mu_map_put_str(&checks, node, check);
	}
	if (check->id < id) {
		mu_buf_free(&check->result);
		*check = (struct node_check){.id = id};
		mu_map_put_str(&c->dirty_nodes, node, c);
	}
	return check;
}

void ctl_node_checks_ask(struct ctl *c, struct ctl_req *req)
{
	const Mu__ControlAsk *ask = req->request->control;
	Mu__Reply reply = MU__REPLY__INIT;
	size_t count = 0, bytes = 0;
	char **names = NULL;

	if (!ask->check_id || !ask->arg ||
	    mu_hostlist_expand(ask->arg, NODES_MAX, &req->arena, &names, &count, NULL)) {
		ctl_req_fail(c, req, MU_EINVAL, "The request needs an ID and a list of nodes.");
		return;
	}
	asked_msec = ctl_mono_msec();
	reply.node_check =
	    (Mu__NodeCheck **)mu_arena_alloc(&req->arena, (count + 1) * sizeof(Mu__NodeCheck *));
	for (size_t i = 0; i < count; i++) {
		if (!sch_node(c->st, names[i]))
			continue;
		const struct mu_buf *result = &want_check(c, names[i], ask->check_id)->result;

		if (!result->len || bytes >= REPLY_BYTES)
			continue;
		Mu__NodeCheck *check = (Mu__NodeCheck *)mu_pb_unpack(&mu__node_check__descriptor,
								     result->data, result->len, &req->arena);

		bytes += result->len;
		if (check)
			reply.node_check[reply.n_node_check++] = check;
	}
	ctl_req_answer(c, req, &reply);
}

bool ctl_node_checks_is_new(const char *node)
{
	const struct node_check *check = mu_map_get_str(&checks, node);

	return check && !check->is_told && !check->result.len;
}

void ctl_node_checks_tell(const char *node, Mu__Reply *reply)
{
	struct node_check *check = mu_map_get_str(&checks, node);

	if (!check || check->result.len)
		return;
	check->is_told = true;
	reply->has_check_id = true;
	reply->check_id = check->id;
}

void ctl_node_checks_take(const char *node, const Mu__NodeCheck *check)
{
	struct node_check *wanted = check ? mu_map_get_str(&checks, node) : NULL;

	if (!wanted || wanted->result.len || check->id < wanted->id ||
	    mu__node_check__get_packed_size(check) > RESULT_BYTES_MAX)
		return;
	Mu__NodeCheck own = *check;

	own.node = (char *)node;
	mu_pb_pack(&own.base, &wanted->result);
}

void ctl_node_checks_housekeeping(void)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	if (!checks.count || ctl_mono_msec() - asked_msec < FORGET_MSEC)
		return;
	for (struct node_check *check; (check = mu_map_seek(&checks, key, len, key != NULL, &key, &len));) {
		mu_buf_free(&check->result);
		free(check);
	}
	mu_map_clear(&checks);
}

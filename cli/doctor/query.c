/* cli/doctor/query.c: see query.h. */
#include "cli/doctor/query.h"

#include <string.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/client/quorum.h"
#include "cli/doctor/child.h"
#include "cli/doctor/cluster.h"
#include "cli/doctor/config.h"
#include "cli/history/suspects.h"
#include "log/auth/auth.h"
#include "proto/config/conf.h"
#include "proto/config/keys.h"
#include "proto/config/conf_fold.h"
#include "proto/schema/pb.h"
#include "proto/schema/released_text.h"
#include "proto/schema/reply.h"

enum { PING_MSEC = 2000, LIMIT_MSEC = 4000, QUERY_SEC = 4, PING_BYTES = 16384 };

/* Each controller is pinged in two ways: task 2i over TCP, and task 2i + 1 through its Unix socket. */
struct ping_result {
	bool tried, done;
	struct mu_err err;
	int64_t sent_usec, received_usec;
	size_t len;
	uint8_t packed[PING_BYTES]; /* a Mu__PingReply */
};

/* Opens a client of controller INDEX that uses only its Unix socket, or only TCP. */
static int open_controller(struct doctor *d, size_t index, bool by_socket, struct cli *ret,
			   struct mu_err *err)
{
	int rc = cli_open_one(d->cli, (unsigned)index, ret, err);

	if (rc)
		return rc;
	ret->skip_local = !by_socket;
	ret->age_told = true;
	ret->conf.message_timeout_sec = QUERY_SEC;
	return 0;
}

/* A controller answers a ping whether or not it knows the user, but no other request. */
static bool is_unknown_user(struct cli *one)
{
	enum { WAIT_MSEC = 500 };
	Mu__Request request = MU__REQUEST__INIT;
	Mu__DigestAsk ask = MU__DIGEST_ASK__INIT;
	struct mu_err err = {0};
	Mu__Reply *reply;

	request.ask_case = MU__REQUEST__ASK_DIGEST;
	request.digest = &ask;
	return getuid() != 0 && cli_ask_within(one, &request, WAIT_MSEC, &reply, &err) == 0 &&
	       reply->code == MU_EUSER;
}

static void ping_task(void *arg, size_t index, void *result)
{
	struct doctor *d = arg;
	const struct doctor_controller *c = &d->controller[index / 2];
	const struct doctor_role *role = doctor_find_role(d, c->name, false);
	struct mu_buf packed MU_CLEANUP(mu_buf_free) = {0};
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ask = MU__PING_ASK__INIT;
	struct ping_result *r = result;
	bool by_socket = index % 2;
	Mu__Reply *reply;
	struct cli one;

	r->tried = by_socket ? role && role->running : c->reachable && d->munge_works;
	if (!r->tried || open_controller(d, index / 2, by_socket, &one, &r->err))
		return;
	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ask;
	r->sent_usec = cli_now_usec();
	if (cli_ask_within(&one, &request, PING_MSEC, &reply, &r->err) == 0) {
		r->received_usec = cli_now_usec();
		r->err = (struct mu_err){0};
		mu_reply_error(reply, &r->err);
		if (reply->answer_case == MU__REPLY__ANSWER_PING)
			mu_pb_pack(&reply->ping->base, &packed);
		if (packed.len && packed.len <= PING_BYTES) {
			memcpy(r->packed, packed.data, packed.len);
			r->len = packed.len;
		}
	}
	r->done = true;
	if (!r->err.code && is_unknown_user(&one)) {
		mu_fail(&r->err, MU_EUSER, "%s", mu_strerror(MU_EUSER));
		r->len = 0;
	}
	cli_done(&one);
}

static void report_ping_failure(struct doctor *d, const char *name, const struct ping_result *r)
{
	struct doctor_report *report = &d->report;
	const char *text = r->err.text;
	enum mu_cause cause = r->err.cause ? r->err.cause : mu_released_cause(r->err.code, text);

	if (!r->done || r->err.code == MU_ETIMEOUT || r->err.code == MU_ECONNECT ||
	    r->err.code == MU_EPROTO) {
		report_fault(report, CHECK_PORTS, "controller %s accepts connections, but does not answer",
			     name);
		report_fix(report, "run muster doctor on %s: musterd hangs, or another program has its port",
			   name);
	} else if (cause == MU_CAUSE_MUNGE_TIME) {
		report_fault(report, CHECK_CLOCKS,
			     "the clocks of this host and controller %s differ by more than %d s, so MUNGE "
			     "rejects their credentials",
			     name, AUTH_WINDOW_SEC);
		report_fix(report, DOCTOR_CLOCK_REMEDY);
	} else if (cause == MU_CAUSE_MUNGE_KEY) {
		report_fault(report, CHECK_MUNGE, "this host and controller %s have different MUNGE keys",
			     name);
		report_fix(report,
			   "copy one /etc/munge/munge.key to all hosts, and systemctl restart munge where "
			   "it changed");
	} else if (cause == MU_CAUSE_MUNGE_DOWN) {
		report_fault(report, CHECK_MUNGE, "munged is not running on controller %s", name);
		report_fix(report, "on %s: systemctl start munge", name);
	} else if (cause == MU_CAUSE_SENDER_UID) {
		report_fault(report, CHECK_USERS,
			     "controller %s runs under a uid that is not SlurmUser's here", name);
		report_fix(report, "give SlurmUser the same name and uid on every host");
	} else if (r->err.code == MU_EVERSION) {
		report_fault(report, CHECK_VERSIONS, "controller %s is of another version: %s", name, text);
		report_fix(report, DOCTOR_UPGRADE_REMEDY);
	} else if (r->err.code == MU_EUSER) {
		report_fault(report, CHECK_USERS, "controller %s does not know uid %u", name,
			     (unsigned)getuid());
		report_fix(report, "give every host the same users and groups");
	} else if (r->err.code == MU_ENOTREADY) {
		report_fault(report, CHECK_QUORUM, "controller %s is not serving: %s", name, text);
		if (!d->members)
			report_fix(report, "start the other controllers; if it has not joined them yet, %s",
				   doctor_join_remedy(d, name));
		else if (cli_member(d->members, name)) /* The member is its former state directory. */
			report_fix(report, "run muster controller remove %s; then %s", name,
				   doctor_join_remedy(d, name));
		else
			report_fix(report, "%s", doctor_join_remedy(d, name));
	} else if (cause == MU_CAUSE_CLUSTER_KEY) {
		report_fault(report, CHECK_KEYS,
			     "controller %s and this host disagree on the cluster's key: %s", name, text);
		report_fix(report,
			   "copy %s/cluster.pub from a controller that works; on a controller, also "
			   "cluster.secret",
			   d->cli->conf.key_dir);
	} else {
		report_fault(report, CHECK_MUNGE, "controller %s refuses this host: %s", name, text);
		report_fix(report, "run muster doctor on %s", name);
	}
}

static const Mu__PingReply *unpack_ping(struct doctor *d, const struct ping_result *r)
{
	return (Mu__PingReply *)mu_pb_unpack(&mu__ping_reply__descriptor, r->packed, r->len, d->arena);
}

/* Whether the cluster has added the very replica that refused the ping R, which has not yet read that in the log. */
static bool is_joining(struct doctor *d, const char *name, const struct ping_result *r)
{
	const Mu__ControllerState *member = cli_member(d->members, name);
	const Mu__PingReply *ping = r->err.code == MU_ENOTREADY ? unpack_ping(d, r) : NULL;

	return member && ping && ping->self == member->replica;
}

/* The controller is stalled, or rebuilding. */
static bool has_only_problems(const Mu__PingReply *ping, const struct ping_result *r)
{
	return r->done && ping && ping->n_problem && !ping->has_self;
}

static void take_ping(struct doctor *d, struct doctor_controller *c, const struct ping_result *r,
		      bool by_socket)
{
	if (!r->tried)
		return;
	const Mu__PingReply *ping = unpack_ping(d, r);

	if (has_only_problems(ping, r)) {
		c->health = ping;
		return;
	}
	if (!r->done || r->err.code)
		return;
	c->ping = c->health = ping;
	if (!ping)
		return;
	c->by_socket = by_socket;
	c->round_trip_usec = r->received_usec - r->sent_usec;
	c->ahead_usec = c->ping->now_usec - (r->sent_usec + c->round_trip_usec / 2);
}

/* Reports R unless take_ping has used it. */
static void judge_ping(struct doctor *d, struct doctor_controller *c, const struct ping_result *r)
{
	if (!r->tried || (r->done && !r->err.code) || has_only_problems(unpack_ping(d, r), r))
		return;
	if (is_joining(d, c->name, r))
		c->joining = true;
	else
		report_ping_failure(d, c->name, r);
}

/* The leader knows best, then a controller that follows one. */
static int rank_source(const struct doctor_controller *c)
{
	return !c->ping ? 0 : !c->ping->leader ? 1 : c->ping->leader != c->ping->self ? 2 : 3;
}

static void fetch_completion_error(struct doctor *d, struct cli *one)
{
	const Mu__ClusterRow *row = cli_cluster_row(one, &(struct mu_err){0});

	if (row)
		d->completion_error = row->completion_error;
}

static void fetch_quotas(struct doctor *d, struct cli *one)
{
	struct mu_err err = {0};

	if (cli_query_rows(one, MU__WHAT__WHAT_QUOTAS, &mu__quota_use__descriptor, (void ***)&d->quota,
			   &d->quotas, &err))
		d->quotas = 0;
}

static void fetch_qos(struct doctor *d, struct cli *one)
{
	struct mu_err err = {0};

	if (cli_query_rows(one, MU__WHAT__WHAT_QOS, &mu__qos_row__descriptor, (void ***)&d->qos,
			   &d->qos_count, &err))
		d->qos_count = 0;
}

static void fetch_users(struct doctor *d, struct cli *one)
{
	struct mu_err err = {0};

	if (cli_query_rows(one, MU__WHAT__WHAT_USERS, &mu__user_row__descriptor, (void ***)&d->user,
			   &d->users, &err))
		d->users = 0;
}

static void fetch_rows(struct doctor *d, size_t index)
{
	Mu__Query nodes = MU__QUERY__INIT, keys = MU__QUERY__INIT;
	const Mu__ConfigRow *row;
	struct mu_err err = {0};
	Mu__Config *active;
	struct cli one;

	if (open_controller(d, index, d->controller[index].by_socket, &one, &err))
		return;
	/* The client borrows the command's arena, so that the rows outlive it. */
	mu_arena_free(&one.arena);
	one.arena = *d->arena;
	nodes.has_what = keys.has_what = 1;
	nodes.what = MU__WHAT__WHAT_NODES;
	keys.what = MU__WHAT__WHAT_KEYS;
	nodes.node = &d->agent_node;
	nodes.n_node = d->agent_node ? 1 : 0;
	if (muster_held_config(&one, &row, &err) == 0) {
		if (mu_conf_expand(row->config, DOCTOR_NODES_MAX, &one.arena, &active, &err) == 0)
			d->active = active;
		d->active_row = row;
		d->has_nodes = cli_query_all(&one, &nodes, &mu__node_row__descriptor, (void ***)&d->node,
					     &d->nodes, &err) == 0;
		fetch_users(d, &one);
		if (!d->agent_node) {
			fetch_completion_error(d, &one);
			fetch_quotas(d, &one);
			fetch_qos(d, &one);
			if (mu_list_has(mu_conf_GresTypes(row->config), "gpu"))
				d->suspect_gpus = suspects_find_gpus(&one, NULL);
		}
		d->has_node_keys = d->roles && getuid() == 0 && !d->agent_node &&
				   cli_query_all(&one, &keys, &mu__node_key_row__descriptor,
						 (void ***)&d->node_key, &d->node_keys, &err) == 0;
	}
	*d->arena = one.arena;
	one.arena = (struct mu_arena){0};
	cli_done(&one);
}

void doctor_query_cluster(struct doctor *d)
{
	const struct ping_result *result =
	    child_run_tasks(ping_task, d, 2 * d->controllers, sizeof *result, LIMIT_MSEC, d->arena);
	size_t best = 0, accepted = 0;

	for (size_t i = 0; i < d->controllers; i++) {
		take_ping(d, &d->controller[i], &result[2 * i], false);
		accepted += d->controller[i].ping != NULL;
		take_ping(d, &d->controller[i], &result[2 * i + 1], true);
		if (rank_source(&d->controller[i]) > rank_source(&d->controller[best]))
			best = i;
	}
	d->members = d->controller[best].ping;
	for (size_t i = 0; i < 2 * d->controllers; i++)
		judge_ping(d, &d->controller[i / 2], &result[i]);
	if (accepted)
		report_ok(&d->report, CHECK_MUNGE, "%zu of %zu controllers accept this host's credentials",
			  accepted, d->controllers);
	else if (d->munge_works)
		report_ok(&d->report, CHECK_MUNGE, "munged answers; no controller confirmed its key");
	if (d->members)
		fetch_rows(d, best);
	if (d->completion_error) {
		report_fault(&d->report, CHECK_PROGRAMS, "job completion records are held back %s",
			     d->completion_error);
		report_fix(
		    &d->report,
		    "correct that on every controller, for SlurmUser; delivery then resumes by itself");
	}
}

/* log/ctld/runtime/groups.c: see groups.h. */
#include "log/ctld/runtime/groups.h"

#include <arpa/inet.h>
#include <string.h>

#include "proto/config/keys.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

/* The arguments of "%.*s" for a field of passwd(5) or group(5). */
#define FIELD(text) (int)strcspn(text, ":\n"), (text)

enum { HOSTS_MAX = 1 << 20 };

static int add_allowed_groups(void *names, const struct sch_key *key, const uint8_t *bytes, size_t len)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__PartitionRow *row =
	    (Mu__PartitionRow *)mu_pb_unpack(&mu__partition_row__descriptor, bytes, len, &arena);

	for (size_t i = 0; row && row->conf && i < row->conf->n_allow_groups; i++)
		mu_buf_add(names, row->conf->allow_groups[i], strlen(row->conf->allow_groups[i]) + 1);
	return 0;
}

void ctl_groups_follow(const struct sch_state *st, const struct sch_changes *changes)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf names = {0};
	bool changed = !changes;

	for (size_t i = 0; !changed && i < changes->count; i++)
		changed = changes->v[i].key.kind == SCH_ROW_PARTITION;
	if (!changed)
		return;
	(void)sch_rows(st, SCH_ROW_PARTITION, add_allowed_groups, &names);
	user_cache_watch_groups((struct mu_view){names.data, names.len});
}

int ctl_groups_set_author(Mu__Author *author, const struct user_record *user, uint32_t gid,
			  struct mu_arena *arena, struct mu_err *err)
{
	struct user_groups groups;
	int code = user_cache_get_groups(author->uid, user, gid, arena, &groups, err);

	author->user = user->name;
	author->gid = groups.gid;
	author->group = groups.group;
	author->groups = user->groups;
	author->n_groups = user->group_count;
	author->group_name = groups.names;
	author->n_group_name = groups.name_count;
	return code;
}

static int64_t age_usec(int64_t now_usec, int64_t then_usec)
{
	return now_usec > then_usec ? now_usec - then_usec : 0;
}

/* False if the job must wait. */
static bool update_job(Mu__AttemptOrder *order, int64_t now_usec, struct mu_arena *arena)
{
	/* These jobs get a new submit time with their old groups. */
	bool is_repeated = order->restarts || order->is_replica || (order->spec && order->spec->cron);
	const struct user_job job = {.uid = order->uid,
				     .groups = order->groups,
				     .group_count = order->n_groups,
				     .groups_age_usec =
					 age_usec(now_usec, is_repeated ? 0 : order->submit_usec),
				     .start_age_usec = age_usec(now_usec, order->start_usec)};
	struct user_record user;
	struct user_groups primary;
	int code = user_cache_get_for_job(&job, arena, &user);

	if (code)
		return code != MU_EBUSY;
	order->groups = user.groups;
	order->n_groups = user.group_count;
	for (size_t i = 0; i < user.group_count; i++)
		if (user.groups[i] == order->gid)
			return true;
	/* The user has left the group that the job was submitted with. */
	(void)user_cache_get_groups(order->uid, &user, CTL_PRIMARY_GROUP, arena, &primary, NULL);
	order->has_gid = true;
	order->gid = primary.gid;
	order->group = primary.group;
	return true;
}

static bool is_numeric_address(const char *text)
{
	struct in6_addr address;

	return text && (inet_pton(AF_INET, text, &address) == 1 || inet_pton(AF_INET6, text, &address) == 1);
}

/* Adds a line for a node whose address a name server may not know; see exec/common/identity.h. */
static void add_host(const Mu__NodeRow *node, struct mu_buf *text)
{
	const uint32_t transient = NODE_FLAG_CLOUD | NODE_FLAG_DYNAMIC_NORM | NODE_FLAG_DYNAMIC_FUTURE;

	if (!node || !node->conf || !(node->set_addr || node->flags & transient))
		return;
	const char *addresses[] = {node->set_addr, node->addr, node->conf->addr};
	const char *host = node->set_hostname ? node->set_hostname : node->conf->hostname;
	bool has_alias = host && *host && !strpbrk(host, " \t\n:") && strcmp(host, node->name) != 0;

	for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
		if (!is_numeric_address(addresses[i]))
			continue;
		mu_buf_printf(text, "#host %s %s %s\n", addresses[i], node->name, has_alias ? host : "");
		return;
	}
}

/* The nodes of a wide job ask one after another, so the lines of the last run are kept. */
static void add_hosts(const struct sch_state *st, const Mu__AttemptOrder *order, struct mu_buf *text)
{
	static struct {
		uint32_t job, attempt;
		int64_t start_usec;
		struct mu_buf lines;
	} last;

	if (last.job != order->job || last.attempt != order->attempt ||
	    last.start_usec != order->start_usec) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		char **names = NULL;
		size_t count = 0;

		last.job = order->job;
		last.attempt = order->attempt;
		last.start_usec = order->start_usec;
		mu_buf_reset(&last.lines);
		if (!order->node_list ||
		    mu_hostlist_expand(order->node_list, HOSTS_MAX, &arena, &names, &count, NULL))
			return;
		for (size_t i = 0; i < count; i++)
			add_host(sch_node(st, names[i]), &last.lines);
	}
	if (last.lines.len)
		mu_buf_add(text, last.lines.data, last.lines.len);
}

/* Sets ORDER->identity. False if the job must wait for the names of its groups. */
static bool add_identity(const struct sch_state *st, Mu__AttemptOrder *order, int64_t now_usec,
			 struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct user_record user;
	bool is_pending = false;

	if (user_cache_get(order->uid, arena, &user, NULL))
		user = (struct user_record){order->user, "/", "/bin/sh", "", .gid = order->gid};
	mu_buf_printf(&text, "%.*s:x:%u:%u:%.*s:%.*s:%.*s\n", FIELD(user.name), order->uid, user.gid,
		      FIELD(user.gecos), FIELD(user.home), FIELD(user.shell));
	for (size_t i = 0; i < order->n_groups; i++) {
		const char *name = user_cache_group_name(order->groups[i], arena, &is_pending);

		if (name)
			mu_buf_printf(&text, "%.*s:x:%u:%.*s\n", FIELD(name), order->groups[i],
				      FIELD(user.name));
	}
	add_hosts(st, order, &text);
	order->has_identity = true;
	order->identity = (ProtobufCBinaryData){text.len, mu_arena_dup(arena, text.data, text.len)};
	return !is_pending ||
	       age_usec(now_usec, order->start_usec) > USER_CACHE_JOB_WAIT_SEC * INT64_C(1000000);
}

bool ctl_groups_update_jobs(const struct sch_state *st, int64_t now_usec, Mu__OrderSet *set,
			    struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf waiting = {0};
	struct mu_hash digest;

	for (size_t i = 0; i < set->n_attempt; i++) {
		Mu__AttemptOrder *order = set->attempt[i];

		if (order->phase != MU__PHASE__PHASE_RUN)
			continue;
		order->has_node_groups = order->node_groups =
		    mu_conf_LaunchParameters_disable_send_gids(sch_config(st));
		bool needs_identity =
		    order->user && mu_conf_LaunchParameters_enable_nss_slurm(sch_config(st));

		if (update_job(order, now_usec, arena) &&
		    (!needs_identity || add_identity(st, order, now_usec, arena)))
			continue;
		order->has_wait_nodes = order->wait_nodes = true;
		mu_buf_add(&waiting, &order->job, sizeof order->job);
	}
	if (!waiting.len)
		return false;
	mu_buf_add(&waiting, set->digest.data, set->digest.len);
	mu_hash_bytes(waiting.data, waiting.len, &digest);
	set->digest.data = mu_arena_dup(arena, digest.b, sizeof digest.b);
	return true;
}

/* scontrol show assoc_mgr: the limits of associations and QOS, each with what counts against it now. */
#include "cli/scontrol/show.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/args/filter.h"
#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/login_name.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/format/column.h"
#include "cli/format/dump.h"
#include "cli/format/model.h"
#include "proto/base/fixed.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/value/array.h"
#include "proto/value/inherit.h"
#include "proto/value/states.h"

enum { TRES_MAX = 64, DEPTH_MAX = 100 };

struct rows {
	void **row;
	size_t count;
};

/* What the unfinished jobs of an association, a QOS, or a user or account within a QOS hold. */
struct held {
	uint64_t jobs, submitted, accruing;
	int64_t tres[TRES_MAX], run_sec[TRES_MAX]; /* by index in struct report's names */
	uint64_t rate_milli[TRES_MAX];		   /* at which usage grows */
	uint64_t wall_rate_milli;
	struct mu_map nodes;
	struct mu_map by_user, by_account; /* of a QOS: struct held by be64 uid and by name */
	struct held *next;
};

struct report {
	struct cli *cli;
	struct mu_json *json; /* NULL: text */
	const char *gap;      /* between the lines of a record */
	const char *only_users, *only_accounts, *only_qos, *only_kinds;
	const Mu__Config *config;
	struct rows users, assocs, qos, jobs, shares, catalog, partitions;
	const char *tres[TRES_MAX];
	size_t tres_count;
	struct mu_map account_assoc, user_row;	/* by name */
	struct mu_map assoc_by_id, share_by_id; /* by ID */
	struct mu_map assoc_held, qos_held;	/* by be64 ID and by name */
	struct held *all_held;
};

static void report_done(struct report *r)
{
	struct mu_map *maps[] = {&r->account_assoc, &r->user_row,   &r->assoc_by_id,
				 &r->share_by_id,   &r->assoc_held, &r->qos_held};

	for (size_t i = 0; i < sizeof maps / sizeof *maps; i++)
		mu_map_clear(maps[i]);
	for (struct held *h = r->all_held; h; h = h->next) {
		mu_map_clear(&h->nodes);
		mu_map_clear(&h->by_user);
		mu_map_clear(&h->by_account);
	}
}

static const Mu__AssocRow *above(const struct report *r, const Mu__AssocRow *a)
{
	if (!a->user && strcmp(a->account, "root") == 0)
		return NULL;
	return mu_map_get_str(&r->account_assoc, a->user ? a->account : a->parent ? a->parent : "root");
}

/* ---- counting ---- */

static size_t tres_index(const struct report *r, const char *name)
{
	size_t i = 0;

	while (i < r->tres_count && strcasecmp(r->tres[i], name) != 0)
		i++;
	return i;
}

static void note_tres(struct report *r, const char *name)
{
	if (tres_index(r, name) == r->tres_count && r->tres_count < TRES_MAX - 1)
		r->tres[r->tres_count++] = name;
}

static struct held *held_at(struct report *r, struct mu_map *map, const void *key, size_t len)
{
	struct held *h = mu_map_get(map, key, len);

	if (!h) {
		h = r->all_held =
		    mu_arena_dup(&r->cli->arena, &(struct held){.next = r->all_held}, sizeof *h);
		mu_map_put(map, key, len, h);
	}
	return h;
}

static struct held *held_by_id(struct report *r, struct mu_map *map, uint64_t id)
{
	uint8_t key[8];

	mu_put_be64(key, id);
	return held_at(r, map, key, sizeof key);
}

/* What the running job J holds, by TRES. The index after the last takes those that are not listed. */
static void job_tres(struct report *r, const Mu__JobRow *j, int64_t ret[TRES_MAX])
{
	struct mu_arena *arena = &r->cli->arena;
	size_t count;
	const char *licenses = cli_job_counted_licenses(j);
	char **license = cli_split(arena, licenses ? licenses : "", &count);

	ret[tres_index(r, "cpu")] = j->cpus_total;
	ret[tres_index(r, "billing")] = (int64_t)j->billing;
	ret[tres_index(r, "node")] = (int64_t)j->n_alloc;
	for (size_t i = 0; i < count; i++) {
		int len = (int)strcspn(license[i], ":=");

		ret[tres_index(r, mu_arena_printf(arena, "license/%.*s", len, license[i]))] +=
		    license[i][len] ? strtoll(license[i] + len + 1, NULL, 10) : 1;
	}
	for (size_t i = 0; i < j->n_alloc; i++) {
		ret[tres_index(r, "mem")] += (int64_t)j->alloc[i]->mem_mib;
		for (size_t k = 0; k < j->alloc[i]->n_gres; k++) {
			const Mu__GresGot *g = j->alloc[i]->gres[k];

			ret[tres_index(r, mu_arena_printf(arena, "gres/%s", g->name))] += (int64_t)g->count;
			if (g->type && *g->type)
				ret[tres_index(r, mu_arena_printf(arena, "gres/%s:%s", g->name, g->type))] +=
				    (int64_t)g->count;
		}
	}
}

static void add_job(struct report *r, struct held *h, const Mu__JobRow *j, const int64_t tres[TRES_MAX])
{
	struct mu_runs tasks = {0};
	uint64_t size = j->n_array_run && !mu_runs_unpack(j->array_run, j->n_array_run, UINT32_MAX, &tasks)
			    ? tasks.total
			    : 1;

	mu_runs_free(&tasks);
	h->submitted += size;
	h->accruing += j->state == JOB_PENDING && cli_job_accrue_usec(j) > 0 &&
		       cli_job_accrue_usec(j) <= r->cli->now_usec;
	if (j->state == JOB_PENDING)
		return;
	int64_t left_sec = j->time_limit_sec - cli_job_elapsed_sec(j, r->cli->now_usec) / 60 * 60;
	uint64_t factor = j->state == JOB_RUNNING ? j->usage_factor_milli : 0;

	h->jobs++;
	h->wall_rate_milli += factor;
	for (size_t i = 0; i < r->tres_count; i++) {
		h->tres[i] += tres[i];
		h->run_sec[i] +=
		    left_sec > 0 ? (int64_t)mu_fixed_muldiv((uint64_t)(tres[i] * left_sec), factor, 1000) : 0;
		h->rate_milli[i] += (uint64_t)tres[i] * factor;
	}
	for (size_t i = 0; i < j->n_alloc; i++)
		mu_map_put_str(&h->nodes, j->alloc[i]->node, h);
	h->tres[tres_index(r, "node")] = (int64_t)h->nodes.count;
}

static const char *qos_of_partition(const struct report *r, const char *name)
{
	for (size_t i = 0; i < r->partitions.count; i++) {
		const Mu__PartitionConf *conf = ((Mu__PartitionRow *)r->partitions.row[i])->conf;

		if (strcmp(conf->name, name) == 0)
			return conf->qos;
	}
	return NULL;
}

/* Counts J in QOS, which may be NULL, unless that is in SEEN. */
static void count_in_qos(struct report *r, const Mu__JobRow *j, const int64_t tres[TRES_MAX], const char *qos,
			 struct mu_map *seen)
{
	if (!qos || mu_map_put_str(seen, qos, r))
		return;
	struct held *h = held_at(r, &r->qos_held, qos, strlen(qos));

	add_job(r, h, j, tres);
	add_job(r, held_by_id(r, &h->by_user, j->uid), j, tres);
	if (j->account)
		add_job(r, held_at(r, &h->by_account, j->account, strlen(j->account)), j, tres);
}

static void count_job(struct report *r, const Mu__JobRow *j)
{
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};
	const Mu__AssocRow *a = mu_map_get_u64(&r->assoc_by_id, j->assoc);
	const Mu__JobSpec *spec = cli_job_spec(j);
	int64_t tres[TRES_MAX] = {0};

	if (j->state != JOB_PENDING)
		job_tres(r, j, tres);
	for (int depth = 0; a && depth < DEPTH_MAX; depth++, a = above(r, a))
		add_job(r, held_by_id(r, &r->assoc_held, a->id), j, tres);
	count_in_qos(r, j, tres, j->qos, &seen);
	if (j->state != JOB_PENDING)
		count_in_qos(r, j, tres, j->part_qos, &seen);
	for (size_t i = 0; j->state == JOB_PENDING && i < spec->n_partition; i++)
		count_in_qos(r, j, tres, qos_of_partition(r, spec->partition[i]), &seen);
}

/* Stored usage, which stands for one moment. */
struct usage {
	Mu__TresUsed **used;
	size_t count;
	int64_t usec;
	bool decays;
};

/* In TRES-seconds as of now: the stored amount decays, and running jobs add RATE_MILLI each second. */
static double used_sec(const struct report *r, const struct usage *u, const char *name, uint64_t rate_milli)
{
	const Mu__ShareRow *root = r->shares.count ? r->shares.row[0] : NULL;
	uint64_t half = u->decays && root ? (uint64_t)root->half_life_usec : 0;
	bool reset = u->decays && root && root->reset_usec > u->usec;
	int64_t from = reset ? root->reset_usec : u->usec;
	uint64_t span = from && r->cli->now_usec > from ? (uint64_t)(r->cli->now_usec - from) : 0;
	uint64_t left = mu_fixed_left(span, half);
	double sec = (double)rate_milli / 1000 * (double)mu_fixed_decayed_span(span, half, left) / 1e6;

	for (size_t i = 0; i < u->count && !reset; i++)
		if (strcmp(u->used[i]->name, name) == 0)
			sec +=
			    (double)(half ? mu_fixed_scale(u->used[i]->amount, left) : u->used[i]->amount) /
			    (strcmp(name, "mem") == 0 ? 1 : 1000);
	return sec;
}

/* ---- text ---- */

static void put_count(const struct cli *c, const char *key, bool has, int64_t limit, uint64_t used)
{
	if (has)
		fprintf(c->out, "%s=%" PRId64 "(%" PRIu64 ")", key, limit, used);
	else
		fprintf(c->out, "%s=N(%" PRIu64 ")", key, used);
}

static void put_if_set(const struct cli *c, const char *key, bool has, int64_t limit)
{
	fprintf(c->out, "%s=", key);
	if (has)
		fprintf(c->out, "%" PRId64, limit);
}

static void put_tres_use(const struct report *r, const char *key, Mu__TresCount *const *limit, size_t count,
			 const int64_t *used)
{
	fprintf(r->cli->out, "%s=", key);
	for (size_t i = 0; i < r->tres_count; i++) {
		size_t k = 0;

		while (k < count && strcmp(limit[k]->name, r->tres[i]) != 0)
			k++;
		fprintf(r->cli->out, "%s", i ? "," : "");
		put_count(r->cli, r->tres[i], k < count, k < count ? limit[k]->count : 0, (uint64_t)used[i]);
	}
}

static void put_run_minutes(const struct report *r, const char *key, Mu__TresCount *const *limit,
			    size_t count, const struct held *h)
{
	int64_t minutes[TRES_MAX];

	for (size_t i = 0; i < r->tres_count; i++)
		minutes[i] = h->run_sec[i] / 60;
	put_tres_use(r, key, limit, count, minutes);
}

static void put_tres_limit(const struct report *r, const char *key, Mu__TresCount *const *limit, size_t count)
{
	const char *comma = "";

	fprintf(r->cli->out, "%s%s=", r->gap, key);
	for (size_t i = 0; i < r->tres_count; i++) {
		for (size_t k = 0; k < count; k++) {
			if (strcmp(limit[k]->name, r->tres[i]) == 0) {
				fprintf(r->cli->out, "%s%s=%" PRId64, comma, limit[k]->name, limit[k]->count);
				comma = ",";
			}
		}
	}
}

/* SPLIT: what follows GrpJobsAccrue. */
static void put_group_limits(const struct report *r, const Mu__Limits *l, const struct held *h,
			     const struct usage *u, const char *split)
{
	int64_t minutes[TRES_MAX];

	for (size_t i = 0; i < r->tres_count; i++)
		minutes[i] = (int64_t)(used_sec(r, u, r->tres[i], h->rate_milli[i]) / 60);
	fprintf(r->cli->out, "%s", r->gap);
	put_count(r->cli, "GrpJobs", l->has_grp_jobs, l->grp_jobs, h->jobs);
	put_count(r->cli, " GrpJobsAccrue", l->has_grp_accrue, l->grp_accrue, h->accruing);
	fprintf(r->cli->out, "%s", split);
	put_count(r->cli, "GrpSubmitJobs", l->has_grp_submit, l->grp_submit, h->submitted);
	put_if_set(r->cli, " GrpWall", l->has_grp_wall_sec, l->grp_wall_sec / 60);
	fprintf(r->cli->out, "%s(%.2f)%s", l->has_grp_wall_sec ? "" : "N",
		used_sec(r, u, "wall", h->wall_rate_milli) / 60, r->gap);
	put_tres_use(r, "GrpTRES", l->grp_tres, l->n_grp_tres, h->tres);
	fprintf(r->cli->out, "%s", r->gap);
	put_tres_use(r, "GrpTRESMins", l->grp_tres_mins, l->n_grp_tres_mins, minutes);
	fprintf(r->cli->out, "%s", r->gap);
	put_run_minutes(r, "GrpTRESRunMins", l->grp_tres_run_mins, l->n_grp_tres_run_mins, h);
	fprintf(r->cli->out, "%s", r->gap);
}

static void put_job_limits(const struct report *r, const Mu__Limits *l)
{
	put_if_set(r->cli, "MaxWallPJ", l->has_max_wall_sec, l->max_wall_sec / 60);
	put_tres_limit(r, "MaxTRESPJ", l->max_tres_job, l->n_max_tres_job);
	put_tres_limit(r, "MaxTRESPN", l->max_tres_node, l->n_max_tres_node);
	put_tres_limit(r, "MaxTRESMinsPJ", l->max_tres_mins_job, l->n_max_tres_mins_job);
	fprintf(r->cli->out, "%s", r->gap);
	put_if_set(r->cli, "MinPrioThresh", l->has_min_priority, l->min_priority);
}

static void put_own_count(const struct cli *c, const char *key, bool has, int64_t limit, uint64_t used)
{
	if (has)
		put_count(c, key, true, limit, used);
	else
		fprintf(c->out, "%s=", key);
	fprintf(c->out, " ");
}

static void put_user_name(const struct cli *c, const char *name)
{
	uint32_t uid;

	fprintf(c->out, "UserName=%s", name ? name : "");
	if (name && !cli_user_id(name, &uid, NULL))
		fprintf(c->out, "(%u)", uid);
}

static void put_lineage(const struct report *r, const Mu__AssocRow *a, int depth)
{
	if (!above(r, a) || depth == DEPTH_MAX) {
		fprintf(r->cli->out, "/");
		return;
	}
	put_lineage(r, above(r, a), depth + 1);
	fprintf(r->cli->out, "%s%s/", a->user ? "0-" : "", a->user ? a->user : a->account);
	if (a->partition)
		fprintf(r->cli->out, "%s/", a->partition);
}

static double fraction(uint64_t fixed)
{
	return (double)fixed / (double)MU_FIXED_ONE;
}

static void put_shares(struct report *r, const Mu__AssocRow *a, const struct usage *u, const struct held *h)
{
	static const Mu__ShareRow hidden = MU__SHARE_ROW__INIT;
	const Mu__ShareRow *s =
	    mu_map_get_u64(&r->share_by_id, a->id) ? mu_map_get_u64(&r->share_by_id, a->id) : &hidden;
	uint32_t shares = a->has_shares ? a->shares : 1;
	bool root = !above(r, a);

	/* Level is the sum of the siblings' shares. */
	fprintf(r->cli->out, "%sSharesRaw/Norm/Level/Factor=%u/%.2f/%.0f/%.2f", r->gap, shares,
		root ? 0 : fraction(s->norm_shares),
		s->norm_shares && !root ? shares / fraction(s->norm_shares) : 0, fraction(s->fair));
	fprintf(r->cli->out, "%sUsageRaw/Norm/Efctv=%.2f/%.2f/%.2f", r->gap,
		used_sec(r, u, "billing", h->rate_milli[tres_index(r, "billing")]), fraction(s->norm_usage),
		fraction(s->effective_usage));
}

static void put_assoc(struct report *r, const Mu__AssocRow *a, const struct held *h)
{
	static const Mu__Limits none = MU__LIMITS__INIT;
	const Mu__Limits *l = a->limits ? a->limits : &none;
	const Mu__AssocRow *parent = above(r, a), *ranked = a;
	const Mu__UserRow *user = a->user ? mu_map_get_str(&r->user_row, a->user) : NULL;
	struct usage u = {a->used, a->n_used, a->used_usec, true};
	int depth = 0;

	for (const Mu__AssocRow *up = parent; up && depth < DEPTH_MAX; up = above(r, up), depth++) {
		l = up->limits ? mu_limits_inherit(l, up->limits, &r->cli->arena) : l;
		ranked = ranked->priority || ranked->zero_priority ? ranked : up;
	}
	fprintf(r->cli->out, "ClusterName=%s Account=%s ", r->cli->conf.cluster ? r->cli->conf.cluster : "",
		a->account);
	put_user_name(r->cli, a->user);
	fprintf(r->cli->out, " Partition=%s Priority=%u ID=%u", a->partition ? a->partition : "",
		ranked->priority, a->id);
	put_shares(r, a, &u, h);
	fprintf(r->cli->out, "%sParentAccount=", r->gap);
	if (parent && !a->user)
		fprintf(r->cli->out, "%s(%u)", parent->account, parent->id);
	fprintf(r->cli->out, " Lineage=");
	put_lineage(r, a, 0);
	fprintf(r->cli->out, " DefAssoc=%s",
		user && user->default_account && strcmp(user->default_account, a->account) == 0 ? "Yes"
												: "No");
	put_group_limits(r, l, h, &u, r->gap);
	put_own_count(r->cli, "MaxJobs", l->has_max_jobs, l->max_jobs, h->jobs);
	put_own_count(r->cli, "MaxJobsAccrue", l->has_max_accrue, l->max_accrue, h->accruing);
	put_own_count(r->cli, "MaxSubmitJobs", l->has_max_submit, l->max_submit, h->submitted);
	put_job_limits(r, l);
	MU_CLEANUP(mu_buf_free) struct mu_buf comment = {0};

	mu_buf_str(&comment, a->comment ? a->comment : "(null)");
	cli_mask(&comment, 0);
	fprintf(r->cli->out, "%sComment=%.*s\n", r->gap, (int)comment.len, (char *)comment.data);
}

/* The limits of a QOS for each account or user that has jobs in it. */
static void put_members(const struct report *r, const Mu__Limits *l, const struct mu_map *members, bool users)
{
	bool lines = r->gap[0] == '\n';
	const uint8_t *key = NULL;
	size_t len = 0;

	fprintf(r->cli->out, "%s%s Limits%s", r->gap, users ? "User" : "Account", lines ? "" : "=");
	if (!members->count)
		fprintf(r->cli->out, lines ? "\n        No %s" : "{No %s}", users ? "Users" : "Accounts");
	for (const struct held *h; (h = mu_map_seek(members, key, len, key != NULL, &key, &len));) {
		fprintf(r->cli->out, "%s", lines ? "\n      " : "");
		if (users)
			fprintf(r->cli->out, "%s(%" PRIu64 ")",
				cli_user_name(&r->cli->arena, (uint32_t)mu_get_be64(key)), mu_get_be64(key));
		else
			fprintf(r->cli->out, "%.*s", (int)len, (const char *)key);
		fprintf(r->cli->out, "%s", lines ? "\n        " : "={");
		if (users) {
			put_count(r->cli, "MaxJobsPU", l->has_max_jobs_user, l->max_jobs_user, h->jobs);
			put_count(r->cli, " MaxJobsAccruePU", l->has_max_accrue_user, l->max_accrue_user,
				  h->accruing);
			put_count(r->cli, " MaxSubmitJobsPU", l->has_max_submit_user, l->max_submit_user,
				  h->submitted);
		} else {
			put_count(r->cli, "MaxJobsPA", l->has_max_jobs_account, l->max_jobs_account, h->jobs);
			put_count(r->cli, " MaxJobsAccruePA", l->has_max_accrue_account,
				  l->max_accrue_account, h->accruing);
			put_count(r->cli, " MaxSubmitJobsPA", l->has_max_submit_account,
				  l->max_submit_account, h->submitted);
		}
		fprintf(r->cli->out, "%s", lines ? "\n        " : " ");
		put_tres_use(r, users ? "MaxTRESPU" : "MaxTRESPA",
			     users ? l->max_tres_user : l->max_tres_account,
			     users ? l->n_max_tres_user : l->n_max_tres_account, h->tres);
		fprintf(r->cli->out, "%s", lines ? "\n        " : " ");
		if (users)
			put_run_minutes(r, "MaxTRESRunMinsPU", l->max_tres_run_mins_user,
					l->n_max_tres_run_mins_user, h);
		else
			put_run_minutes(r, "MaxTRESRunMinsPA", l->max_tres_run_mins_account,
					l->n_max_tres_run_mins_account, h);
		fprintf(r->cli->out, "%s", lines ? "" : "}");
	}
}

static void put_qos(struct report *r, const Mu__QosRow *q, const struct held *h)
{
	static const Mu__Limits none = MU__LIMITS__INIT;
	const Mu__Limits *l = q->limits ? q->limits : &none;
	struct usage u = {q->used, q->n_used, q->used_usec, true};

	for (size_t i = 0; i < q->n_flag; i++)
		u.decays = u.decays && strcasecmp(q->flag[i], "NoDecay") != 0;
	fprintf(r->cli->out, "QOS=%s(%u)%sUsageRaw=%f", q->name, q->id, r->gap,
		used_sec(r, &u, "billing", h->rate_milli[tres_index(r, "billing")]));
	put_group_limits(r, l, h, &u, " ");
	put_job_limits(r, l);
	fprintf(r->cli->out, "%s", l->has_min_priority ? "" : " ");
	put_tres_limit(r, "MinTRESPJ", l->min_tres_job, l->n_min_tres_job);
	fprintf(r->cli->out, "%sPreemptMode=", r->gap);
	for (const char *c = q->preempt_mode ? q->preempt_mode : "OFF"; *c; c++)
		fprintf(r->cli->out, "%c", *c >= 'a' && *c <= 'z' ? *c - 'a' + 'A' : *c);
	fprintf(r->cli->out, "%sPriority=%u", r->gap, q->priority);
	put_members(r, l, &h->by_account, false);
	put_members(r, l, &h->by_user, true);
	fprintf(r->cli->out, "\n");
}

static void put_user(const struct report *r, const Mu__UserRow *u)
{
	static const char *const admin[] = {"None", "Operator", "Administrator"};
	const char *wckey = "(null)";

	for (size_t i = 0; i < r->catalog.count; i++) {
		const Mu__CatalogRow *c = r->catalog.row[i];

		if (c->member && c->member->default_wckey && strcmp(c->member->user, u->name) == 0 &&
		    r->cli->conf.cluster && strcasecmp(c->cluster_name, r->cli->conf.cluster) == 0)
			wckey = c->member->default_wckey;
	}
	put_user_name(r->cli, u->name);
	fprintf(r->cli->out, " DefAccount=%s DefWckey=%s AdminLevel=%s\n",
		u->default_account ? u->default_account : "(null)", wckey,
		admin[u->admin <= 2 ? u->admin : 0]);
}

/* ---- the command ---- */

static void model_record(const struct report *r, const ProtobufCMessage *row, const struct held *h)
{
	json_object(r->json, NULL);
	cli_dump_members(r->json, row);
	json_object(r->json, "held");
	json_number(r->json, "jobs", (int64_t)h->jobs);
	json_number(r->json, "submitted", (int64_t)h->submitted);
	for (size_t i = 0; i < r->tres_count; i++)
		if (h->tres[i] || cli_in_list("cpu,mem,node", r->tres[i]))
			json_number(r->json, r->tres[i], h->tres[i]);
	json_object_end(r->json);
	json_object_end(r->json);
}

static bool passes(const char *list, const char *name)
{
	return !list || cli_names_account(list, name);
}

/* Begins the records of KIND; false: they were not asked for. */
static bool open_records(const struct report *r, const char *kind, const char *heading)
{
	if (r->only_kinds && !strcasestr(r->only_kinds, kind))
		return false;
	if (r->json)
		json_array(r->json, kind);
	else
		fprintf(r->cli->out, r->gap[0] == '\n' ? "\n%s Records\n\n" : "%s Records\n", heading);
	return true;
}

static void close_records(const struct report *r)
{
	if (r->json)
		json_array_end(r->json);
}

static void show_users(struct report *r)
{
	for (size_t i = 0; i < r->users.count; i++) {
		const Mu__UserRow *u = r->users.row[i];

		if (passes(r->only_users, u->name) && r->json)
			cli_dump_json(r->json, NULL, &u->base);
		else if (passes(r->only_users, u->name))
			put_user(r, u);
	}
	close_records(r);
}

/* In text, users= leaves in the accounts' own associations, whose limits apply to those users too. */
static void show_assocs(struct report *r)
{
	for (size_t i = 0; i < r->assocs.count; i++) {
		const Mu__AssocRow *a = r->assocs.row[i];

		if (!passes(r->only_accounts, a->account) ||
		    ((a->user || r->json) && !passes(r->only_users, a->user)))
			continue;
		if (r->json)
			model_record(r, &a->base, held_by_id(r, &r->assoc_held, a->id));
		else
			put_assoc(r, a, held_by_id(r, &r->assoc_held, a->id));
	}
	close_records(r);
}

static void show_qos(struct report *r)
{
	for (size_t i = 0; i < r->qos.count; i++) {
		const Mu__QosRow *q = r->qos.row[i];
		const struct held *h = held_at(r, &r->qos_held, q->name, strlen(q->name));

		if (passes(r->only_qos, q->name) && r->json)
			model_record(r, &q->base, h);
		else if (passes(r->only_qos, q->name))
			put_qos(r, q, h);
	}
	close_records(r);
}

static int load(struct report *r, Mu__What what, const ProtobufCMessageDescriptor *type, struct rows *ret,
		struct mu_err *err)
{
	uint32_t unfinished[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED};
	Mu__Query ask = cli_query_for(what);

	if (what == MU__WHAT__WHAT_JOBS) {
		ask.has_slim = ask.slim = 1;
		ask.state = unfinished;
		ask.n_state = sizeof unfinished / sizeof *unfinished;
	}
	return cli_query_all(r->cli, &ask, type, &ret->row, &ret->count, err);
}

/* Slurm's fixed TRES, those of AccountingStorageTRES, and the GRES that jobs hold. */
static void find_tres(struct report *r)
{
	struct mu_arena *arena = &r->cli->arena;
	size_t count;
	char **name = cli_split(arena,
				mu_arena_printf(arena, "cpu,mem,energy,node,billing,fs/disk,vmem,pages,%s",
						mu_conf_AccountingStorageTRES(r->config)),
				&count);

	for (size_t i = 0; i < count; i++) {
		note_tres(r, name[i]);
		if (strcmp(name[i], "gres/gpu") == 0) {
			note_tres(r, "gres/gpumem");
			note_tres(r, "gres/gpuutil");
		}
	}
	for (size_t i = 0; i < r->jobs.count; i++) {
		const Mu__JobRow *j = r->jobs.row[i];

		for (size_t k = 0; j->n_alloc && k < j->alloc[0]->n_gres; k++) {
			const Mu__GresGot *g = j->alloc[0]->gres[k];

			note_tres(r, mu_arena_printf(arena, "gres/%s", g->name));
			if (g->type && *g->type)
				note_tres(r, mu_arena_printf(arena, "gres/%s:%s", g->name, g->type));
		}
	}
}

static int load_all(struct report *r, struct mu_err *err)
{
	const Mu__ConfigRow *config = NULL;
	int rc = muster_held_config(r->cli, &config, err);

	rc = rc ? rc : load(r, MU__WHAT__WHAT_USERS, &mu__user_row__descriptor, &r->users, err);
	rc = rc ? rc : load(r, MU__WHAT__WHAT_ASSOCS, &mu__assoc_row__descriptor, &r->assocs, err);
	rc = rc ? rc : load(r, MU__WHAT__WHAT_QOS, &mu__qos_row__descriptor, &r->qos, err);
	rc = rc ? rc : load(r, MU__WHAT__WHAT_SHARES, &mu__share_row__descriptor, &r->shares, err);
	rc = rc ? rc : load(r, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, &r->jobs, err);
	rc =
	    rc ? rc : load(r, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor, &r->partitions, err);
	rc = rc ? rc : load(r, MU__WHAT__WHAT_CATALOG, &mu__catalog_row__descriptor, &r->catalog, err);
	if (rc)
		return rc;
	r->config = config->config;
	find_tres(r);
	for (size_t i = 0; i < r->users.count; i++)
		mu_map_put_str(&r->user_row, ((Mu__UserRow *)r->users.row[i])->name, r->users.row[i]);
	for (size_t i = 0; i < r->shares.count; i++)
		mu_map_put_u64(&r->share_by_id, ((Mu__ShareRow *)r->shares.row[i])->id, r->shares.row[i]);
	for (size_t i = 0; i < r->assocs.count; i++) {
		Mu__AssocRow *a = r->assocs.row[i];

		mu_map_put_u64(&r->assoc_by_id, a->id, a);
		if (!a->user)
			mu_map_put_str(&r->account_assoc, a->account, a);
	}
	for (size_t i = 0; i < r->jobs.count; i++)
		count_job(r, r->jobs.row[i]);
	return 0;
}

static int read_filter(struct report *r, const char *word)
{
	static const char *const keys[] = {"users", "accounts", "qos", "flags"};
	const char **list[] = {&r->only_users, &r->only_accounts, &r->only_qos, &r->only_kinds};
	size_t len = strcspn(word, "=");

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
		if (len && word[len] && strncasecmp(keys[i], word, len) == 0) {
			*list[i] = word + len + 1;
			if (list[i] == &r->only_users)
				r->only_users = cli_with_login_names(&r->cli->arena, r->only_users);
			return 0;
		}
	}
	cli_error(r->cli, "show assoc_mgr takes users=, accounts=, qos= and flags=users,assoc,qos, not %s",
		  word);
	return 1;
}

int scontrol_show_assoc_mgr(struct scontrol *s, char **words, size_t count)
{
	struct cli_model model = {0};
	MU_CLEANUP(report_done) struct report r = {.cli = s->cli, .json = s->json ? &model.json : NULL};
	struct mu_err err = {0};

	r.gap = s->oneline ? " " : "\n    ";
	for (size_t i = 0; i < count; i++)
		if (read_filter(&r, words[i]))
			return 1;
	if (load_all(&r, &err))
		return show_load_error(s, "assoc_mgr_info", &err);
	if (s->json)
		cli_model_begin(s->cli, &model);
	else
		fprintf(s->cli->out, "Current Association Manager state\n");
	if (open_records(&r, "user", "User"))
		show_users(&r);
	if (open_records(&r, "assoc", "Association"))
		show_assocs(&r);
	if (open_records(&r, "qos", "QOS"))
		show_qos(&r);
	return s->json ? cli_model_end(&model) : 0;
}

/* cli/sacctmgr/sacctmgr_json.c: sacctmgr show with --json and --yaml: accounts, users, associations, QOS, the cluster
 * and TRES in the data model's shape. */
#include "cli/sacctmgr/sacctmgr_json.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/format/model.h"
#include "cli/format/model_parts.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/columns.h"
#include "cli/sacctmgr/limits.h"
#include "cli/sacctmgr/select.h"
#include "cli/sacctmgr/setting_table.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/hostlist.h"

static void assoc_id(struct mu_json *j, const struct mgr *m, const char *name, const struct mgr_assoc *assoc)
{
	const Mu__AssocRow *a = assoc->row;

	json_object(j, name);
	json_text(j, "account", a->account);
	json_text(j, "cluster", assoc->cluster->name);
	json_text(j, "partition", a->partition);
	json_text(j, "user", a->user);
	json_number(j, "id", a->id);
	if (mgr_is_deleted(m, a))
		json_bool(j, "deleted", true);
	json_object_end(j);
}

/* ---- limits ---- */

const struct mgr_json_limit mgr_json_assoc_limits[] = {
    {"max.jobs.per.count", LIMIT_GRP_JOBS},
    {"max.jobs.per.accruing", LIMIT_GRP_ACCRUE},
    {"max.jobs.per.submitted", LIMIT_GRP_SUBMIT},
    {"max.jobs.per.wall_clock", LIMIT_MAX_WALL},
    {"max.jobs.active", LIMIT_MAX_JOBS},
    {"max.jobs.accruing", LIMIT_MAX_ACCRUE},
    {"max.jobs.total", LIMIT_MAX_SUBMIT},
    {"max.tres.total", LIMIT_GRP_TRES},
    {"max.tres.group.minutes", LIMIT_GRP_TRES_MINS},
    {"max.tres.group.active", LIMIT_GRP_TRES_RUN_MINS},
    {"max.tres.minutes.total", LIMIT_MAX_TRES_RUN_MINS_USER}, /* always empty: only a QOS has it */
    {"max.tres.minutes.per.job", LIMIT_MAX_TRES_MINS_JOB},
    {"max.tres.per.job", LIMIT_MAX_TRES_JOB},
    {"max.tres.per.node", LIMIT_MAX_TRES_NODE},
    {"max.per.account.wall_clock", LIMIT_GRP_WALL},
    {"min.priority_threshold", LIMIT_MIN_PRIORITY},
    {"quota.tres", LIMIT_QUOTA_TRES}, /* These three are left out where they are not set. */
    {"quota.borrow", LIMIT_BORROW_TRES},
    {"quota.lend", LIMIT_LEND_TRES},
    {0},
};

const struct mgr_json_limit mgr_json_qos_limits[] = {
    {"limits.max.active_jobs.count", LIMIT_GRP_JOBS},
    {"limits.max.active_jobs.accruing", LIMIT_GRP_ACCRUE},
    {"limits.max.tres.total", LIMIT_GRP_TRES},
    {"limits.max.tres.minutes.total", LIMIT_GRP_TRES_MINS},
    {"limits.max.tres.minutes.per.qos", LIMIT_GRP_TRES_RUN_MINS},
    {"limits.max.tres.minutes.per.job", LIMIT_MAX_TRES_MINS_JOB},
    {"limits.max.tres.minutes.per.account", LIMIT_MAX_TRES_RUN_MINS_ACCOUNT},
    {"limits.max.tres.minutes.per.user", LIMIT_MAX_TRES_RUN_MINS_USER},
    {"limits.max.tres.per.account", LIMIT_MAX_TRES_ACCOUNT},
    {"limits.max.tres.per.job", LIMIT_MAX_TRES_JOB},
    {"limits.max.tres.per.node", LIMIT_MAX_TRES_NODE},
    {"limits.max.tres.per.user", LIMIT_MAX_TRES_USER},
    {"limits.max.wall_clock.per.qos", LIMIT_GRP_WALL},
    {"limits.max.wall_clock.per.job", LIMIT_MAX_WALL},
    {"limits.max.jobs.count", LIMIT_GRP_SUBMIT},
    {"limits.max.jobs.active_jobs.per.account", LIMIT_MAX_JOBS_ACCOUNT},
    {"limits.max.jobs.active_jobs.per.user", LIMIT_MAX_JOBS_USER},
    {"limits.max.jobs.per.account", LIMIT_MAX_SUBMIT_ACCOUNT},
    {"limits.max.jobs.per.user", LIMIT_MAX_SUBMIT_USER},
    {"limits.max.accruing.per.account", LIMIT_MAX_ACCRUE_ACCOUNT},
    {"limits.max.accruing.per.user", LIMIT_MAX_ACCRUE_USER},
    {"limits.min.priority_threshold", LIMIT_MIN_PRIORITY},
    {"limits.min.tres.per.job", LIMIT_MIN_TRES_JOB},
    {0},
};

static const struct {
	enum { COUNT, WALL, TRES } kind;
	size_t value, has; /* offsets in Mu__Limits of the field, and of its flag or count */
} fields[] = {
#define MU_LIMIT_PLAIN(id, field, owners, names, heading, width, kind, ...) \
	{kind, offsetof(Mu__Limits, field), offsetof(Mu__Limits, has_##field)},
#define MU_LIMIT_TRES(id, field, ...) {TRES, offsetof(Mu__Limits, field), offsetof(Mu__Limits, n_##field)},
#include "proto/value/limits.def"
};

bool mgr_json_limit_is_tres(enum mgr_limit limit)
{
	return fields[limit].kind == TRES;
}

static void put_tres(struct mu_json *j, struct mgr *m, const char *name, Mu__TresCount *const *v, size_t n)
{
	json_array(j, name);
	for (size_t i = 0; i < n; i++) {
		if (v[i]->count < 0)
			continue;
		json_object(j, NULL);
		cli_model_tres(j, m->cli, v[i]->name, v[i]->count);
		json_object_end(j);
	}
	json_array_end(j);
}

static void put_limits(struct model_path *p, struct mgr *m, const struct mgr_json_limit *row, const Mu__Limits *limits)
{
	static const Mu__Limits none = MU__LIMITS__INIT;
	const char *base = (const char *)(limits ? limits : &none);

	for (; row->path; row++) {
		if (mgr_limit_is_of_quota(row->limit) && !mgr_limit_is_set(limits, row->limit))
			continue;
		const char *name = cli_model_path(p, row->path);
		const void *value = base + fields[row->limit].value;
		const void *has = base + fields[row->limit].has;

		if (fields[row->limit].kind == TRES) {
			put_tres(p->json, m, name, *(Mu__TresCount **const *)value, *(const size_t *)has);
			continue;
		}
		int64_t number = *(const protobuf_c_boolean *)has ? *(const int64_t *)value : -1;
		int unit = fields[row->limit].kind == WALL ? 60 : 1;

		json_triple(p->json, name, number >= 0, number < 0, number < 0 ? 0 : number / unit);
	}
	cli_model_path(p, "");
}

/* ---- settings ---- */

static void put_setting(struct model_path *p, struct mgr *m, const struct mgr_setting *s, const ProtobufCMessage *row)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf flags = {0};
	struct mgr_setting_value v = mgr_setting_value(s, row);
	const char *name = cli_model_path(p, s->json);
	struct mu_json *j = p->json;

	switch (s->kind) {
	case SETTING_TEXT:
	case SETTING_LOWER_TEXT:
	case SETTING_QOS_NAME:
		json_text(j, name, v.text);
		break;
	case SETTING_PREEMPT_MODE:
		cli_model_enum(j, m->cli, name, v.text ? v.text : "cluster");
		break;
	case SETTING_COUNT:
		json_triple(j, name, true, false, v.number);
		break;
	case SETTING_SHARES:
	case SETTING_SECONDS:
		json_number(j, name, v.number);
		break;
	case SETTING_FACTOR:
		json_triple_real(j, name, v.is_set || v.number, !v.is_set && !v.number, (double)v.number / 1000);
		break;
	case SETTING_INHERITED_COUNT:
	case SETTING_TIME:
	case SETTING_TIME_OR_NEVER:
		if (v.is_set || s->kind != SETTING_TIME_OR_NEVER) /* Slurm's clients do not know that one. */
			json_triple(j, name, v.is_set, !v.is_set, v.is_set ? v.number : 0);
		break;
	case SETTING_ALLOWED_QOS:
	case SETTING_PREEMPTED_QOS:
		texts(j, name, v.list, v.count);
		break;
	case SETTING_QOS_FLAGS:
		mgr_join(v.list, v.count, &flags);
		if (mgr_is_deleted(m, row) && cli_model_has(m->cli->model, FORM_DELETED_QOS_FLAG))
			mu_buf_str(&flags, flags.len ? ",DELETED" : "DELETED");
		cli_model_enum(j, m->cli, name, (char *)flags.data);
		break;
	}
}

/* The settings that share an object with the limits come last. */
static void put_settings(struct mu_json *j, struct mgr *m, enum mgr_entity owner, const ProtobufCMessage *row, const Mu__Limits *limits)
{
	struct model_path p = {.json = j};

	for (int in_limits = 0; in_limits <= 1; in_limits++)
		for (const struct mgr_setting *s = mgr_settings; s->name; s++)
			if (s->owner == owner && (strncmp(s->json, "limits.", strlen("limits.")) == 0) == in_limits)
				put_setting(&p, m, s, row);
	put_limits(&p, m, owner == MGR_QOS ? mgr_json_qos_limits : mgr_json_assoc_limits, limits);
}

/* ---- usage ---- */

struct listing {
	struct mgr *m;
	struct mu_json *json;
	struct mu_map usage; /* struct usage, by the address of a struct mgr_assoc or a Mu__Wckey */
};

struct usage {
	Mu__TresCount **seconds;
	size_t count;
};

static void add_usage(struct listing *l, const void *owner, const Mu__UsageRow *row)
{
	if (!mu_map_get_u64(&l->usage, (uintptr_t)owner))
		mu_map_put_u64(&l->usage, (uintptr_t)owner, MGR_NEW(l->m, struct usage, {0}));
	struct usage *sum = mu_map_get_u64(&l->usage, (uintptr_t)owner);

	for (size_t i = 0; i < row->n_used; i++) {
		size_t k = 0;

		while (k < sum->count && strcmp(sum->seconds[k]->name, row->used[i]->name) != 0)
			k++;
		if (k == sum->count)
			MGR_PUSH(l->m, sum->seconds, sum->count, MGR_NEW(l->m, Mu__TresCount, {.name = row->used[i]->name}));
		sum->seconds[k]->count += row->used[i]->count;
	}
}

/* An account's usage includes that of everything below it. */
static void count_jobs(struct listing *l, const Mu__UsageRow *row)
{
	struct mgr *m = l->m;
	const Mu__MemberRecord *member = row->wckey ? mgr_member(m, m->local, row->user) : NULL;
	const struct mgr_assoc *a = mgr_assoc(m, m->local, row->account, row->user, row->partition);

	a = a ? a : mgr_assoc(m, m->local, row->account, row->user, NULL);
	for (a = a ? a : mgr_assoc(m, m->local, row->account, NULL, NULL); a; a = a->parent)
		add_usage(l, a, row);
	for (size_t i = 0; member && i < member->n_wckey; i++)
		if (strcasecmp(member->wckey[i]->name, row->wckey + (*row->wckey == '*')) == 0)
			add_usage(l, member->wckey[i], row);
}

static int load_usage(struct listing *l, struct mu_err *err)
{
	enum { KIND_JOBS = 1, KIND_IDLE_CHARGE = 10 };
	const struct cli_result *asked = l->m->cli->result;
	Mu__Query ask = MU__QUERY__INIT;
	void **rows = NULL;
	size_t count = 0;

	if (!asked || !asked->usage_to_usec)
		return 0;
	ask.has_what = ask.has_from_usec = ask.has_to_usec = 1;
	ask.what = MU__WHAT__WHAT_USAGE;
	ask.from_usec = asked->usage_from_usec ? asked->usage_from_usec : 1; /* 0 means absent */
	ask.to_usec = asked->usage_to_usec;
	int rc = cli_query_all(l->m->cli, &ask, &mu__usage_row__descriptor, &rows, &count, err);

	for (size_t i = 0; !rc && i < count; i++)
		if (((Mu__UsageRow *)rows[i])->kind == KIND_JOBS || ((Mu__UsageRow *)rows[i])->kind == KIND_IDLE_CHARGE)
			count_jobs(l, rows[i]);
	return rc;
}

static void put_usage(struct listing *l, const void *owner, uint32_t id)
{
	const struct usage *sum = mu_map_get_u64(&l->usage, (uintptr_t)owner);
	struct mu_json *j = l->json;
	struct model_path p = {.json = j};

	json_array(j, "accounting");
	for (size_t i = 0; sum && i < sum->count; i++) {
		json_object(j, NULL);
		json_number(j, cli_model_path(&p, "allocated.seconds"), sum->seconds[i]->count);
		cli_model_path(&p, "TRES.");
		cli_model_tres(j, l->m->cli, sum->seconds[i]->name, 0);
		json_number(j, cli_model_path(&p, "id"), id);
		json_number(j, "id_alt", 0);
		json_number(j, "start", l->m->cli->result->usage_from_usec / 1000000);
		json_object_end(j);
	}
	json_array_end(j);
}

/* ---- records ---- */

static void put_assoc(struct listing *l, const struct mgr_assoc *assoc, bool inherited)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf lineage = {0};
	struct mgr *m = l->m;
	struct mu_json *j = l->json;
	const Mu__AssocRow *a = inherited ? mgr_inherited(m, assoc) : assoc->row;
	const char *default_account = mgr_default_account(m, assoc->cluster, a->user);
	const char *parent = a->parent ? a->parent : "root";
	bool has_parent = !a->user && strcmp(a->account, "root") != 0 && !mgr_has(m, F_NO_PARENT);
	Mu__AssocRow shown = *a;

	json_object(j, NULL);
	json_text(j, "account", a->account);
	json_text(j, "cluster", assoc->cluster->name);
	json_text(j, "partition", a->partition);
	json_text(j, "user", a->user);
	json_text(j, "parent_account", has_parent ? parent : "");
	mgr_lineage(assoc, &lineage);
	with(j, "lineage", &lineage);
	if (cli_model_has(m->cli->model, FORM_ASSOCIATION_ID_OBJECT))
		assoc_id(j, m, "id", assoc);
	else
		json_number(j, "id", a->id);
	json_bool(j, "is_default", default_account && strcmp(default_account, a->account) == 0);
	cli_model_words(j, "flags", mgr_is_deleted(m, assoc->row) ? "DELETED" : "");
	if (mgr_has(m, F_RAW_QOS) && assoc->row->n_qos_delta) {
		shown.qos = assoc->row->qos_delta;
		shown.n_qos = assoc->row->n_qos_delta;
	}
	put_settings(j, m, MGR_ASSOC, &shown.base, a->limits);
	put_usage(l, assoc, a->id);
	json_object_end(j);
}

/* Each association that belongs to an account, or to a user where USER says so, by its id alone. */
static void assocs_of(struct mu_json *j, const struct mgr *m, const char *name, bool user)
{
	json_array(j, "associations");
	for (size_t i = 0; i < m->assocs; i++) {
		const char *owner = user ? m->assoc[i]->row->user : m->assoc[i]->row->account;

		if (owner && strcmp(owner, name) == 0)
			assoc_id(j, m, NULL, m->assoc[i]);
	}
	json_array_end(j);
}

/* The account above A in the local cluster, or NULL. */
static const Mu__AccountRow *parent_of(const struct mgr *m, const Mu__AccountRow *a)
{
	const struct mgr_assoc *assoc = mgr_assoc(m, m->local, a->name, NULL, NULL);

	return assoc && assoc->parent ? mgr_account(m, assoc->parent->row->account) : NULL;
}

/* The nearest account from A upwards that names USER as a coordinator, or NULL. */
static const Mu__AccountRow *appointed_by(const struct mgr *m, const Mu__AccountRow *a, const char *user)
{
	while (a && !mgr_contains(a->coordinator, a->n_coordinator, user))
		a = parent_of(m, a);
	return a;
}

static void put_coordinator(struct mu_json *j, const char *name, bool direct)
{
	json_object(j, NULL);
	json_text(j, "name", name);
	json_bool(j, "direct", direct);
	json_object_end(j);
}

static void put_account(struct mu_json *j, const struct mgr *m, const Mu__AccountRow *a)
{
	const char *flags = a->users_are_coords ? "UsersAreCoords" : "";

	json_object(j, NULL);
	json_text(j, "name", a->name);
	json_text(j, "description", a->description);
	json_text(j, "organization", a->organization);
	json_array(j, "coordinators");
	for (const Mu__AccountRow *at = a; at; at = parent_of(m, at))
		for (size_t i = 0; i < at->n_coordinator; i++)
			if (appointed_by(m, a, at->coordinator[i]) == at)
				put_coordinator(j, at->coordinator[i], at == a);
	json_array_end(j);
	assocs_of(j, m, a->name, false);
	cli_model_enum(j, m->cli, "flags", mgr_is_deleted(m, a) ? "DELETED" : flags);
	json_object_end(j);
}

static bool wckey_wanted(const struct mgr *m, const Mu__MemberRecord *member, const Mu__Wckey *key)
{
	return mgr_id_wanted(m, F_ID, key->id) && (!mgr_has(m, F_ONLY_DEFAULTS) || (member->default_wckey && strcmp(member->default_wckey, key->name) == 0));
}

/* In a list of users (E), the conditions ID and OnlyDefaults are about associations. */
static void put_wckeys(struct listing *l, const char *user, enum mgr_entity e)
{
	struct mgr *m = l->m;
	struct mu_json *j = l->json;

	for (size_t i = 0; i < m->clusters; i++) {
		const Mu__MemberRecord *member = mgr_member(m, m->cluster[i], user);

		for (size_t k = 0; k < member->n_wckey && mgr_listed(m, F_CLUSTER, m->cluster[i]->name); k++) {
			const Mu__Wckey *key = member->wckey[k];

			if (!mgr_listed(m, F_WCKEY, key->name) || (e == MGR_WCKEY && !wckey_wanted(m, member, key)))
				continue;
			json_object(j, NULL);
			json_text(j, "cluster", m->cluster[i]->name);
			json_number(j, "id", key->id);
			json_text(j, "name", key->name);
			json_text(j, "user", user);
			cli_model_words(j, "flags", "");
			put_usage(l, key, key->id);
			json_object_end(j);
		}
	}
}

static void put_user(struct listing *l, const Mu__UserRow *u)
{
	struct mgr *m = l->m;
	struct mu_json *j = l->json;
	bool coordinates = false;

	json_object(j, NULL);
	json_text(j, "name", u->name);
	json_text(j, "old_name", "");
	cli_model_words(j, "administrator_level", mgr_admin_name(u->admin));
	json_object(j, "default");
	json_text(j, "account", u->default_account);
	json_text(j, "wckey", mgr_member(m, m->local, u->name)->default_wckey);
	json_number(j, "qos", 0); /* Only associations have one. */
	json_object_end(j);
	json_array(j, "coordinators");
	for (size_t i = 0; i < m->accounts && !coordinates; i++)
		coordinates = mgr_contains(m->account[i]->coordinator, m->account[i]->n_coordinator, u->name);
	for (size_t i = 0; i < m->accounts && coordinates; i++) {
		const Mu__AccountRow *by = appointed_by(m, m->account[i], u->name);

		if (by)
			put_coordinator(j, m->account[i]->name, by == m->account[i]);
	}
	json_array_end(j);
	assocs_of(j, m, u->name, true);
	json_array(j, "wckeys");
	put_wckeys(l, u->name, MGR_USER);
	json_array_end(j);
	cli_model_words(j, "flags", mgr_is_deleted(m, u) ? "DELETED" : "NONE");
	json_object_end(j);
}

static void put_qos(struct mu_json *j, struct mgr *m, const Mu__QosRow *q)
{
	json_object(j, NULL);
	json_text(j, "name", q->name);
	json_number(j, "id", q->id);
	if (mgr_is_deleted(m, q))
		json_bool(j, "deleted", true);
	put_settings(j, m, MGR_QOS, &q->base, q->limits);
	json_object_end(j);
}

static void put_cluster(struct listing *l, const struct mgr_cluster *c)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0};
	struct mgr *m = l->m;
	struct mu_json *j = l->json;
	const struct cli_conf *f = c->conf;
	const struct mgr_assoc *root = mgr_assoc(m, c, "root", NULL, NULL);
	bool served = f && f->controllers;

	json_object(j, NULL);
	json_text(j, "name", c->name);
	json_object(j, "controller");
	json_text(j, "host",
		  served ? f->controller[0].addr ? f->controller[0].addr : f->controller[0].name
				 : "");
	json_number(j, "port", served ? f->controller[0].port : 0);
	json_object_end(j);
	json_array(j, "flags");
	json_array_end(j);
	json_text(j, "select_plugin", "select/cons_tres");
	json_number(j, "rpc_version", f ? MGR_RPC_VERSION : 0);
	mu_hostlist_fold((const char *const *)c->inventory.node, c->inventory.nodes, &nodes);
	with(j, "nodes", &nodes);
	put_tres(j, m, "tres", c->inventory.tres, c->inventory.tres_count);
	if (root) {
		json_object(j, "associations");
		assoc_id(j, m, "root", root);
		json_object_end(j);
	}
	json_object_end(j);
}

static void put_tres_types(struct listing *l)
{
	for (size_t i = 0; i < l->m->local->inventory.tres_count; i++) {
		char *name = mu_arena_strdup(&l->m->cli->arena, l->m->local->inventory.tres[i]->name);
		const char *type = strsep(&name, "/");

		if (!mgr_listed(l->m, F_TYPE, type) || !mgr_listed(l->m, F_NAME, name) || !mgr_id_wanted(l->m, F_ID, (uint64_t)cli_model_tres_id(i)))
			continue;
		json_object(l->json, NULL);
		json_text(l->json, "type", type);
		json_text(l->json, "name", name);
		json_number(l->json, "id", cli_model_tres_id(i));
		json_number(l->json, "count", 0);
		json_object_end(l->json);
	}
}

void mgr_json_assoc(struct mgr *m, const struct mgr_assoc *assoc, bool inherited, struct mu_buf *out)
{
	put_assoc(&(struct listing){.m = m, .json = &(struct mu_json){.out = out, .compact = true}}, assoc, inherited);
}

void mgr_json_qos(struct mgr *m, const Mu__QosRow *qos, struct mu_buf *out)
{
	put_qos(&(struct mu_json){.out = out, .compact = true}, m, qos);
}

/* ---- statistics ---- */

static void put_calls(struct mu_json *j, const char *name, const char *key, Mu__RpcCount *const *call, size_t count)
{
	json_array(j, name);
	for (size_t i = 0; i < count; i++) {
		json_object(j, NULL);
		json_text(j, key, call[i]->name);
		json_unsigned(j, "count", call[i]->count);
		json_object(j, "time");
		json_unsigned(j, "average", call[i]->count ? call[i]->total_usec / call[i]->count : 0);
		json_unsigned(j, "total", call[i]->total_usec);
		json_object_end(j);
		json_object_end(j);
	}
	json_array_end(j);
}

/* Muster has no periodic rollups. */
static void put_rollups(struct mu_json *j, struct cli *c)
{
	static const char *const periods[] = {"hourly", "daily", "monthly"};
	static const char *const members[] = {"count", "last_run", "duration.last", "duration.max", "duration.time"};
	struct model_path p = {.json = j};

	if (cli_model_has(c->model, FORM_ROLLUP_LIST)) {
		cli_model_words(j, "rollups", "");
		return;
	}
	for (size_t i = 0; i < sizeof periods / sizeof *periods; i++)
		for (size_t k = 0; k < sizeof members / sizeof *members; k++)
			json_number(j, cli_model_path(&p, mu_arena_printf(&c->arena, "rollups.%s.%s", periods[i], members[k])), 0);
	cli_model_path(&p, "");
}

static void put_metrics(struct mu_json *j, const Mu__DiagReply *diag)
{
	json_array(j, "metrics");
	for (size_t i = 0; i < diag->n_metric; i++) {
		const Mu__Metric *metric = diag->metric[i];

		json_object(j, NULL);
		json_text(j, "name", metric->name);
		json_text(j, "labels", metric->labels);
		json_real(j, "value", metric->value);
		json_object_end(j);
	}
	json_array_end(j);
}

static int64_t reset_usec(const Mu__DiagReply *diag)
{
	for (size_t i = 0; i < diag->n_metric; i++) {
		const Mu__Metric *metric = diag->metric[i];

		if (strcmp(metric->name, "sdiag_baseline") == 0 && metric->labels && strcmp(metric->labels, "time_usec") == 0)
			return (int64_t)metric->value;
	}
	return 0;
}

int mgr_json_stats(struct mgr *m, const Mu__DiagReply *diag)
{
	struct cli_model model = {0};
	struct mu_json *j = &model.json;

	cli_model_begin_as(m->cli, &model, "statistics_reply");
	json_object(j, "statistics");
	put_rollups(j, m->cli);
	put_calls(j, "RPCs", "rpc", diag->by_type, diag->n_by_type);
	put_calls(j, "users", "user", diag->by_user, diag->n_by_user);
	put_metrics(j, diag);
	json_number(j, "time_start", reset_usec(diag) / 1000000);
	json_object_end(j);
	return cli_model_end(&model);
}

/* ---- listings ---- */

static const char *const list_names[MGR_WCKEY + 1] = {
    [MGR_ACCOUNT] = "accounts", [MGR_ASSOC] = "associations", [MGR_CLUSTER] = "clusters", [MGR_QOS] = "qos",
    [MGR_TRES] = "TRES", [MGR_USER] = "users", [MGR_WCKEY] = "wckeys"};

static void put_list(struct listing *l, const char *name, enum mgr_entity e)
{
	struct mgr *m = l->m;

	json_array(l->json, name);
	for (size_t i = 0; i < m->accounts && e == MGR_ACCOUNT; i++)
		if (mgr_account_wanted(m, m->account[i]))
			put_account(l->json, m, m->account[i]);
	for (size_t i = 0; i < m->users && e == MGR_USER; i++)
		if (mgr_user_wanted(m, m->user[i]))
			put_user(l, m->user[i]);
	for (size_t i = 0; i < m->assocs && e == MGR_ASSOC; i++)
		if (mgr_assoc_wanted(m, m->assoc[i]))
			put_assoc(l, m->assoc[i], !mgr_has(m, F_OWN_LIMITS) && !mgr_has(m, F_NO_PARENT));
	for (size_t i = 0; i < m->qoses && e == MGR_QOS; i++)
		if (mgr_qos_wanted(m, m->qos[i]))
			put_qos(l->json, m, m->qos[i]);
	for (size_t i = 0; i < m->clusters && e == MGR_CLUSTER; i++)
		if (mgr_cluster_wanted(m, m->cluster[i]))
			put_cluster(l, m->cluster[i]);
	for (size_t i = 0; i < m->users && e == MGR_WCKEY; i++)
		if (mgr_listed(m, F_USER, m->user[i]->name))
			put_wckeys(l, m->user[i]->name, e);
	if (e == MGR_TRES)
		put_tres_types(l);
	json_array_end(l->json);
}

/* ONLY is 0 for every kind. */
static int put_lists(struct mgr *m, enum mgr_entity only)
{
	struct cli_model model = {0};
	struct listing l = {.m = m, .json = &model.json};
	struct mu_err err = {0};
	int rc = !only || only == MGR_CLUSTER || only == MGR_TRES ? mgr_inventory(m, &m->local->inventory, &err) : 0;

	if ((rc && rc != MU_EPERM) || load_usage(&l, &err)) /* PrivateData may hide the nodes. */
		return mgr_fail(m, &err);
	cli_model_begin_as(m->cli, &model, "config_reply");
	for (enum mgr_entity e = MGR_ACCOUNT; e <= MGR_WCKEY; e++)
		if (list_names[e] && (!only || e == only))
			put_list(&l, !only && e == MGR_TRES ? "tres" : list_names[e], e);
	mu_map_clear(&l.usage);
	return cli_model_end(&model);
}

int mgr_json_all(struct mgr *m)
{
	return put_lists(m, 0);
}

int mgr_list_json(struct mgr *m, enum mgr_entity e)
{
	if (list_names[e])
		return put_lists(m, e);
	cli_error(m->cli, "show configuration and show problems do not support --json or --yaml");
	return 1;
}

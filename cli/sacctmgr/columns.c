/* See columns.h. */
#include "cli/sacctmgr/columns.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/sacctmgr/limits.h"
#include "cli/sacctmgr/select.h"
#include "cli/sacctmgr/setting_table.h"

#define GET(name)                                                                   \
	static void value_##name(const struct cli_mgr_cell *c, struct mu_buf *out); \
	static void get_##name(const struct cli_cell *cell, struct mu_buf *out)     \
	{                                                                           \
		value_##name(cell->mgr, out);                                       \
	}                                                                           \
	static void value_##name(const struct cli_mgr_cell *c, struct mu_buf *out)
#define GET_TEXT(name, slot)                  \
	GET(name)                             \
	{                                     \
		text(out, c->text[T_##slot]); \
	}

static void text(struct mu_buf *out, const char *value)
{
	mu_buf_str(out, value ? value : "");
}

GET_TEXT(empty, NONE)
GET_TEXT(type, TYPE)
GET_TEXT(time, TIME)
GET_TEXT(start, START)
GET_TEXT(end, END)
GET_TEXT(duration, DURATION)
GET_TEXT(nodes, NODES)
GET_TEXT(cluster_nodes, CLUSTER_NODES)
GET_TEXT(assoc_ids, ASSOCS)
GET_TEXT(node_count, NODE_COUNT)
GET_TEXT(tres, TRES)
GET_TEXT(state, STATE)
GET_TEXT(state_raw, STATE_RAW)
GET_TEXT(reason, REASON)
GET_TEXT(event, EVENT)
GET_TEXT(event_raw, EVENT_RAW)
GET_TEXT(action, ACTION)
GET_TEXT(actor, ACTOR)
GET_TEXT(where, WHERE)
GET_TEXT(info, INFO)
GET_TEXT(problem, PROBLEM)
GET_TEXT(unused, UNUSED)
GET_TEXT(server, SERVER)
GET_TEXT(server_type, SERVER_TYPE)
GET_TEXT(count, COUNT)
GET_TEXT(allocated, ALLOCATED)
GET_TEXT(allowed, ALLOWED)
GET_TEXT(last_consumed, LAST_CONSUMED)

/* ---- fields of several kinds of records ---- */

GET(name)
{
	text(out, c->qos ? c->qos->name : c->text[T_NAME]);
}
GET(cluster)
{
	text(out, c->cluster ? c->cluster->name : NULL);
}
GET(account)
{
	if (c->assoc && mgr_has(c->m, F_TREE))
		mu_buf_printf(out, "%*s", (int)c->assoc->depth, "");
	text(out, c->shown ? c->shown->account : c->account ? c->account->name : c->text[T_ACCOUNT]);
}
GET(user)
{
	text(out, c->shown ? c->shown->user : c->user ? c->user->name : c->text[T_USER]);
}
GET(description)
{
	text(out, c->account ? c->account->description : c->text[T_DESCRIPTION]);
}
GET(id)
{
	if (c->entity == MGR_CLUSTER)
		text(out, "0");
	else if (c->shown || c->qos)
		mu_buf_printf(out, "%u", c->shown ? c->shown->id : c->qos->id);
	else
		text(out, c->text[T_ID]);
}
GET(flags)
{
	if (!c->assoc && !c->account)
		text(out, c->text[T_FLAGS]);
	else if (mgr_is_deleted(c->m, c->assoc ? (const void *)c->assoc->row : c->account))
		text(out, "Deleted");
	else if (c->account && c->account->users_are_coords && !(c->shown && c->shown->user))
		text(out, "UsersAreCoords");
	else if (c->entity != MGR_CLUSTER)
		text(out, "None");
}
/* Of a user the accounts, of an account the users. */
GET(coordinators)
{
	char **name = NULL;
	size_t count = 0;

	if (c->entity == MGR_USER && c->user)
		name = mgr_coordinated_accounts(c->m, c->user->name, &count);
	else if (c->entity != MGR_USER && c->account)
		name = mgr_coordinators(c->m, c->account->name, &count);
	mgr_join(name, count, out);
}

/* ---- accounts and users ---- */

GET(organization)
{
	text(out, c->account ? c->account->organization : NULL);
}

/* The cluster whose defaults a user's line shows. */
static const struct mgr_cluster *home(const struct cli_mgr_cell *c)
{
	const struct mgr_cluster *named = mgr_cluster(c->m, mgr_value(c->m, F_CLUSTER, false));

	return c->cluster ? c->cluster : named ? named : c->m->local;
}
GET(default_account)
{
	text(out, c->user ? mgr_default_account(c->m, home(c), c->user->name) : NULL);
}
GET(default_wckey)
{
	text(out, c->user ? mgr_member(c->m, home(c), c->user->name)->default_wckey : NULL);
}
GET(wckeys)
{
	const Mu__MemberRecord *member = c->user ? mgr_member(c->m, home(c), c->user->name) : NULL;

	for (size_t i = 0; member && i < member->n_wckey; i++)
		mu_buf_printf(out, "%s%s", i ? "," : "", member->wckey[i]->name);
}
GET(admin)
{
	text(out, c->user ? mgr_admin_name(c->user->admin) : NULL);
}

/* ---- associations ---- */

GET(partition)
{
	text(out, c->shown ? c->shown->partition : NULL);
}
GET(qos_raw)
{
	const char *comma = "";

	for (size_t i = 0; c->shown && i < c->m->qoses; i++) {
		if (mgr_contains(c->shown->qos, c->shown->n_qos, c->m->qos[i]->name)) {
			mu_buf_printf(out, "%s%u", comma, c->m->qos[i]->id);
			comma = ",";
		}
	}
}
GET(lft)
{
	if (c->assoc)
		mu_buf_printf(out, "%u", c->assoc->lft);
}
GET(rgt)
{
	if (c->assoc)
		mu_buf_printf(out, "%u", c->assoc->rgt);
}

void mgr_lineage(const struct mgr_assoc *a, struct mu_buf *out)
{
	if (!a->parent) {
		text(out, "/");
		return;
	}
	mgr_lineage(a->parent, out);
	if (a->row->user)
		mu_buf_printf(out, "0-%s/", a->row->user);
	if (!a->row->user || a->row->partition)
		mu_buf_printf(out, "%s/", a->row->user ? a->row->partition : a->row->account);
}
GET(lineage)
{
	if (c->assoc)
		mgr_lineage(c->assoc, out);
}
GET(parent)
{
	if (c->assoc && c->assoc->parent && !c->shown->user && !mgr_has(c->m, F_NO_PARENT))
		text(out, c->assoc->parent->row->account);
}
GET(parent_id)
{
	if (c->assoc)
		mu_buf_printf(out, "%u", c->assoc->parent ? c->assoc->parent->row->id : 0);
}

/* ---- settings ---- */

static void put_setting(const struct cli_mgr_cell *c, enum mgr_entity owner, enum mgr_field field,
			struct mu_buf *out)
{
	const void *record = owner == MGR_QOS ? (const void *)c->qos : c->shown;

	if (record)
		mgr_setting_text(mgr_setting_find(owner, field), record, MGR_IN_COLUMN, out);
}

#define MU_SETTING(owner, id, ...)                        \
	GET(setting_##id)                                 \
	{                                                 \
		put_setting(c, MGR_##owner, F_##id, out); \
	}
#include "proto/value/account_settings.def"

/* ---- clusters ---- */

static bool has_controller(const struct cli_mgr_cell *c)
{
	return c->cluster && c->cluster->conf && c->cluster->conf->controllers;
}
GET(control_host)
{
	const struct cli_conf *f = has_controller(c) ? c->cluster->conf : NULL;

	if (f)
		text(out, f->controller[0].addr ? f->controller[0].addr : f->controller[0].name);
}
GET(control_port)
{
	if (c->cluster)
		mu_buf_printf(out, "%u", has_controller(c) ? c->cluster->conf->controller[0].port : 0);
}
GET(rpc)
{
	if (c->cluster)
		mu_buf_printf(out, "%u", c->cluster->conf ? MGR_RPC_VERSION : 0);
}
GET(classification)
{
	text(out, c->cluster ? c->cluster->record->classification : NULL);
}
GET(features)
{
	text(out, c->cluster ? c->cluster->record->features : NULL);
}
GET(no_federation)
{
	text(out, c->cluster ? "NA" : NULL);
}
GET(zero)
{
	text(out, c->cluster ? "0" : NULL);
}

/* ---- limits ---- */

static const Mu__Limits *limits_of(const struct cli_mgr_cell *c)
{
	return c->qos ? c->qos->limits : c->shown ? c->shown->limits : NULL;
}

/* An association's job limits and a QOS's limits per user answer to each other's names. */
static enum mgr_limit limit_in(const struct cli_mgr_cell *c, enum mgr_limit limit)
{
	if (limit == LIMIT_MAX_JOBS || limit == LIMIT_MAX_JOBS_USER)
		return c->qos ? LIMIT_MAX_JOBS_USER : LIMIT_MAX_JOBS;
	if (limit == LIMIT_MAX_SUBMIT || limit == LIMIT_MAX_SUBMIT_USER)
		return c->qos ? LIMIT_MAX_SUBMIT_USER : LIMIT_MAX_SUBMIT;
	return limit;
}

#define MU_LIMIT_PLAIN(id, ...)                                             \
	GET(limit_##id)                                                     \
	{                                                                   \
		mgr_limit_text(limits_of(c), limit_in(c, LIMIT_##id), out); \
	}
#define MU_LIMIT_TRES(id, ...) MU_LIMIT_PLAIN(id)
#include "proto/value/limits.def"

#define OLD_GETTER(id, names, heading, width, limit, tres)                  \
	GET(id)                                                             \
	{                                                                   \
		mgr_limit_resource(limits_of(c), LIMIT_##limit, tres, out); \
	}
MGR_OLD_LIMITS(OLD_GETTER)

/* ---- the table ---- */

enum { MGR_TRANS = MGR_TRANSACTION, MGR_LIMIT = MGR_WCKEY + 1 };

/* A column's name may be several, separated by spaces. */
static const struct {
	int set;
	struct cli_column column;
} columns[] = {
#define MU_COLUMN_MGR(set, name, heading, width, getter, ...) \
	{MGR_##set, {0, name, heading, width, 0, get_##getter}},
#include "proto/value/columns.def"
#define MU_LIMIT_PLAIN(id, field, owners, names, heading, width, ...) \
	{MGR_LIMIT, {0, names, heading, width, 0, get_limit_##id}},
#define MU_LIMIT_TRES(...) MU_LIMIT_PLAIN(__VA_ARGS__)
#include "proto/value/limits.def"
#define OLD_COLUMN(id, names, heading, width, ...) {MGR_LIMIT, {0, names, heading, width, 0, get_##id}},
    MGR_OLD_LIMITS(OLD_COLUMN)};

/* Other names, and their column. */
static const char *const aliases[][2] = {
    {"Acct", "Account"},       {"Clusters", "Cluster"}, {"QOSRawLevel", "QOSRaw"},
    {"NodeNames", "NodeName"}, {"Users", "User"},	{"MaxTRESPerAcct", "MaxTRESPA"},
#define MU_SETTING(owner, id, name, aliases, least, kind, member, unset, json, dump, report, label, column, \
		   ...)                                                                                     \
	{name " " aliases, column},
#include "proto/value/account_settings.def"
};

static bool belongs(int set, enum mgr_entity e)
{
	bool has_assoc = e == MGR_ACCOUNT || e == MGR_USER || e == MGR_ASSOC || e == MGR_CLUSTER;

	return set == (int)e || (set == MGR_ASSOC && has_assoc) ||
	       (set == MGR_LIMIT && (has_assoc || e == MGR_QOS));
}

/* An exact name before an abbreviation, and the listing's own fields before the others. */
static const struct cli_column *find_column(enum mgr_entity e, const char *name)
{
	for (int pass = 0; pass < 4; pass++)
		for (size_t i = 0; i < sizeof columns / sizeof *columns; i++)
			if (mgr_match(columns[i].column.name, name, strlen(name)) == pass / 2 &&
			    (pass % 2 || belongs(columns[i].set, e)))
				return &columns[i].column;
	for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
		if (mgr_match(aliases[i][0], name, strlen(name)) < 2)
			return find_column(e, aliases[i][1]);
	return NULL;
}

static int read_item(struct mgr *m, enum mgr_entity e, char *name, struct cli_item *ret, struct mu_err *err)
{
	char *width = strchr(name, '%');
	int64_t n = 0;

	if (width)
		*width++ = 0;
	const struct cli_column *column = *name ? find_column(e, name) : NULL;

	if (!column)
		return mu_fail(err, MU_EINVAL, "Unknown field '%s'", mgr_lower(m, name));
	if (width && mu_number_parse("width", width, -CLI_WIDTH_MAX, CLI_WIDTH_MAX, &n, NULL))
		return mu_fail(err, MU_EINVAL, "Invalid width \"%s\" of field %s: a number up to %d", width,
			       name, CLI_WIDTH_MAX);
	bool tree = column->get == get_account && mgr_has(m, F_TREE);

	*ret = (struct cli_item){.column = column,
				 .width = n	 ? abs((int)n)
					  : tree ? 2 * column->width
						 : column->width,
				 .after = ""};
	ret->right = !tree && (n ? n > 0 : column->get != get_nodes && column->get != get_lineage);
	return 0;
}

int mgr_format(struct mgr *m, enum mgr_entity e, const char *text, struct cli_format *ret, struct mu_err *err)
{
	char *names = mu_arena_strdup(&m->cli->arena, text);
	size_t count;
	int rc = 0;

	for (char *space = names; (space = strchr(space, ' '));)
		*space = ',';
	char **name = cli_split(&m->cli->arena, names, &count);

	if (!count || count > CLI_ITEMS_MAX)
		return mu_fail(err, MU_EINVAL, "Invalid format: give 1 to %d fields", CLI_ITEMS_MAX);
	*ret = (struct cli_format){.before = "",
				   .item = mu_arena_alloc(&m->cli->arena, count * sizeof *ret->item)};
	for (size_t i = 0; i < count && !rc; i++) {
		size_t first = 0;

		while (strcasecmp(name[first], name[i]) != 0)
			first++;
		if (first == i) /* A word that is repeated gives one column. */
			rc = read_item(m, e, mu_arena_strdup(&m->cli->arena, name[i]),
				       &ret->item[ret->count++], err);
	}
	return rc;
}

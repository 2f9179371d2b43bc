/* cli/sacctmgr/sacctmgr_list.c: sacctmgr show: which lines a listing has, and its default fields. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/clusters.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/format/model.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/columns.h"
#include "cli/sacctmgr/limits.h"
#include "cli/sacctmgr/resource.h"
#include "cli/sacctmgr/sacctmgr.h"
#include "cli/sacctmgr/sacctmgr_json.h"
#include "cli/sacctmgr/select.h"
#include "proto/config/keys.h"
#include "proto/value/hostlist.h"
#include "proto/value/inherit.h"

struct listing {
	struct mgr *m;
	enum mgr_entity entity;
	struct cli_format format;
	struct cli_acct_style style;
	struct mu_buf out;
};

static void put(void *arg, const struct cli_mgr_cell *line)
{
	struct listing *l = arg;
	struct cli_mgr_cell row = *line;
	struct cli_cell cell = {.mgr = &row, .arena = &l->m->cli->arena};

	row.m = l->m;
	row.entity = l->entity;
	if (!l->m->model) {
		cli_acct_row(&l->format, &l->style, &cell, &l->out);
		return;
	}
	json_object(l->m->model, NULL);
	cli_model_columns(l->m->model, &l->format, &cell, "id");
	json_object_end(l->m->model);
}

static const char *number(struct mgr *m, uint64_t n)
{
	return mu_arena_printf(&m->cli->arena, "%" PRIu64, n);
}

/* ---- associations, accounts and users ---- */

static bool with_assoc(const struct mgr *m)
{
	return mgr_has(m, F_WITH_ASSOC) || cli_args_has(m->args, OPT_mgr_associations);
}

/* A's row as the switches ask for it. A raw QOS list has the entries of all levels, with their signs. */
static const Mu__AssocRow *shown_row(struct mgr *m, const struct mgr_assoc *a)
{
	bool own = mgr_has(m, F_OWN_LIMITS) || mgr_has(m, F_NO_PARENT);
	Mu__AssocRow *row = mu_arena_dup(&m->cli->arena, own ? a->row : mgr_inherited(m, a), sizeof *row);

	if (!own && !mgr_has(m, F_RAW_QOS))
		return row;
	row->qos = NULL;
	row->n_qos = 0;
	for (; a; a = own || (a->row->n_qos && !a->row->n_qos_delta) ? NULL : a->parent) {
		const Mu__AssocRow *at = a->row;

		for (size_t i = 0; i < (at->n_qos_delta ? at->n_qos_delta : at->n_qos); i++)
			MGR_PUSH(m, row->qos, row->n_qos, at->n_qos_delta ? at->qos_delta[i] : at->qos[i]);
	}
	return row;
}

static void put_assoc(struct listing *l, const struct mgr_assoc *a)
{
	put(l, &(struct cli_mgr_cell){.cluster = a->cluster,
				      .assoc = a,
				      .shown = shown_row(l->m, a),
				      .user = mgr_user(l->m, a->row->user),
				      .account = mgr_account(l->m, a->row->account)});
}

static void list_assocs(struct listing *l)
{
	for (size_t i = 0; i < l->m->assocs; i++)
		if (mgr_assoc_wanted(l->m, l->m->assoc[i]))
			put_assoc(l, l->m->assoc[i]);
}

struct owned {
	const struct mgr_assoc **assoc;
	size_t count;
};

/* The selected associations by the name of their account or user. */
static void group_assocs(struct listing *l, struct mu_map *ret)
{
	struct mgr *m = l->m;

	for (size_t i = 0; i < m->assocs; i++) {
		const char *owner = l->entity == MGR_USER ? m->assoc[i]->row->user : m->assoc[i]->row->account;

		if (!owner || !mgr_assoc_wanted(m, m->assoc[i]))
			continue;
		if (!mu_map_get_str(ret, owner))
			mu_map_put_str(ret, owner, MGR_NEW(m, struct owned, {0}));
		struct owned *list = mu_map_get_str(ret, owner);

		MGR_PUSH(m, list->assoc, list->count, m->assoc[i]);
	}
}

/* With WithAssoc, conditions on associations choose among those of each account or user, and one that has none of
 * them gets a line of its own. Without it they choose the accounts or users. */
static void list_owners(struct listing *l)
{
	MU_CLEANUP(mu_map_clear) struct mu_map groups = {0};
	struct mgr *m = l->m;
	bool users = l->entity == MGR_USER, narrowed = mgr_narrows_assocs(m, l->entity);

	if (with_assoc(m) || narrowed)
		group_assocs(l, &groups);
	for (size_t i = 0; i < (users ? m->users : m->accounts); i++) {
		struct cli_mgr_cell own = {.user = users ? m->user[i] : NULL, .account = users ? NULL : m->account[i]};
		const struct owned *list = mu_map_get_str(&groups, users ? own.user->name : own.account->name);

		if (users ? !mgr_user_matches(m, own.user) : !mgr_account_matches(m, own.account))
			continue;
		for (size_t k = 0; list && with_assoc(m) && k < list->count; k++)
			put_assoc(l, list->assoc[k]);
		if (with_assoc(m) ? !list : list || !narrowed)
			put(l, &own);
	}
	/* Under PrivateData=users, a coordinator sees associations whose user records are hidden. */
	for (size_t i = 0; users && with_assoc(m) && i < m->assocs; i++) {
		Mu__UserRow hidden = MU__USER_ROW__INIT;

		hidden.name = m->assoc[i]->row->user;
		if (hidden.name && !mgr_user(m, hidden.name) && mgr_user_matches(m, &hidden) && mgr_assoc_wanted(m, m->assoc[i]))
			put_assoc(l, m->assoc[i]);
	}
}

static void list_qos(struct listing *l)
{
	for (size_t i = 0; i < l->m->qoses; i++)
		if (mgr_qos_wanted(l->m, l->m->qos[i]))
			put(l, &(struct cli_mgr_cell){.qos = l->m->qos[i]});
}

static int by_wckey(const void *x, const void *y)
{
	const struct cli_mgr_cell *a = *(struct cli_mgr_cell *const *)x, *b = *(struct cli_mgr_cell *const *)y;
	int d = strcmp(a->cluster->name, b->cluster->name);

	d = d ? d : strcmp(a->text[T_NAME], b->text[T_NAME]);
	return d ? d : strcmp(a->text[T_USER], b->text[T_USER]);
}

static void list_wckeys(struct listing *l)
{
	struct mgr *m = l->m;
	struct cli_mgr_cell **line = NULL;
	size_t count = 0;

	for (size_t i = 0; i < m->clusters * m->users; i++) {
		const struct mgr_cluster *c = m->cluster[i / m->users];
		const Mu__MemberRecord *member = mgr_member(m, c, m->user[i % m->users]->name);

		for (size_t k = 0; k < member->n_wckey; k++) {
			const Mu__Wckey *key = member->wckey[k];
			struct cli_mgr_cell cell = {.cluster = c, .text = {[T_NAME] = key->name, [T_USER] = member->user}};

			if (mgr_has(m, F_ONLY_DEFAULTS) && (!member->default_wckey || strcmp(member->default_wckey, key->name) != 0))
				continue;
			cell.text[T_ID] = number(m, key->id);
			if (mgr_listed(m, F_CLUSTER, c->name) && mgr_listed(m, F_USER, member->user) &&
			    mgr_listed(m, F_WCKEY, key->name) && mgr_id_wanted(m, F_ID, key->id))
				MGR_PUSH(m, line, count, mu_arena_dup(&m->cli->arena, &cell, sizeof cell));
		}
	}
	if (count)
		qsort(line, count, sizeof *line, by_wckey);
	for (size_t i = 0; i < count; i++)
		put(l, line[i]);
}

static void put_problem(struct listing *l, const struct mgr_cluster *c, const char *account, const char *user,
			const char *problem)
{
	if (mgr_listed(l->m, F_CLUSTER, c ? c->name : NULL) && mgr_listed(l->m, F_ACCOUNT, account) && mgr_listed(l->m, F_USER, user))
		put(l, &(struct cli_mgr_cell){.cluster = c, .text = {[T_ACCOUNT] = account, [T_USER] = user, [T_PROBLEM] = problem}});
}

static void list_problems(struct listing *l)
{
	MU_CLEANUP(mu_map_clear) struct mu_map accounts = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map users = {0};
	struct mgr *m = l->m;
	uint32_t uid;

	for (size_t i = 0; i < m->assocs; i++) {
		mu_map_put_str(&accounts, m->assoc[i]->row->account, m);
		if (m->assoc[i]->row->user)
			mu_map_put_str(&users, m->assoc[i]->row->user, m);
	}
	for (size_t i = 0; i < m->accounts; i++)
		if (!mu_map_get_str(&accounts, m->account[i]->name))
			put_problem(l, NULL, m->account[i]->name, NULL, "Account has no Associations");
	for (size_t i = 0; i < m->assocs; i++)
		if (!m->assoc[i]->row->user && m->assoc[i]->rgt == m->assoc[i]->lft + 1)
			put_problem(l, m->assoc[i]->cluster, m->assoc[i]->row->account, NULL, "Account has no users");
	for (size_t i = 0; i < m->users; i++) {
		if (cli_user_id(m->user[i]->name, &uid, NULL))
			put_problem(l, NULL, NULL, m->user[i]->name, "User does not have a uid");
		else if (!mu_map_get_str(&users, m->user[i]->name))
			put_problem(l, NULL, NULL, m->user[i]->name, "User has no Associations");
	}
}

/* ---- resources ---- */

static void list_resources(struct listing *l)
{
	struct mgr *m = l->m;

	for (size_t i = 0; i < m->resources; i++) {
		const Mu__ResourceRecord *r = m->resource[i];
		struct cli_mgr_cell cell = {.text = {[T_NAME] = r->name,
						     [T_SERVER] = r->server,
						     [T_SERVER_TYPE] = r->server_type,
						     [T_DESCRIPTION] = r->description,
						     [T_TYPE] = "License",
						     [T_FLAGS] = r->absolute ? "Absolute" : "",
						     [T_ID] = number(m, r->id),
						     [T_COUNT] = number(m, r->count),
						     [T_ALLOWED] = "0",
						     [T_LAST_CONSUMED] = number(m, r->last_consumed)}};
		uint64_t allocated = 0;

		if (!mgr_resource_wanted(m, r))
			continue;
		for (size_t k = 0; k < r->n_share; k++)
			allocated += r->share[k]->allowed;
		cell.text[T_ALLOCATED] = number(m, allocated);
		if (!mgr_has(m, F_WITH_CLUSTERS))
			put(l, &cell);
		for (size_t k = 0; k < r->n_share && mgr_has(m, F_WITH_CLUSTERS); k++) {
			cell.cluster = mgr_cluster(m, r->share[k]->cluster);
			cell.text[T_ALLOWED] = number(m, r->share[k]->allowed);
			if (mgr_listed(m, F_CLUSTER, r->share[k]->cluster))
				put(l, &cell);
		}
	}
}

/* ---- clusters and their TRES ---- */

enum { FIXED_TRES = 8, FIRST_SITE_TRES_ID = 1001 };

static int list_tres(struct listing *l, struct mu_err *err)
{
	struct mgr *m = l->m;
	struct mgr_inventory v = {0};
	int rc = mgr_inventory(m, &v, err);

	for (size_t i = 0; !rc && i < v.tres_count; i++) {
		char *type = mu_arena_strdup(&m->cli->arena, v.tres[i]->name), *name = strchr(type, '/');
		const char *id = number(m, i < FIXED_TRES ? i + 1 : FIRST_SITE_TRES_ID + i - FIXED_TRES);

		if (name)
			*name++ = 0;
		if (mgr_listed(m, F_TYPE, type) && mgr_listed(m, F_NAME, name) && mgr_listed(m, F_ID, id))
			put(l, &(struct cli_mgr_cell){.text = {[T_TYPE] = type, [T_NAME] = name, [T_ID] = id}});
	}
	return rc;
}

static int list_clusters(struct listing *l, struct mu_err *err)
{
	struct mgr *m = l->m;
	int rc = mgr_has(m, F_FORMAT) ? mgr_inventory(m, &m->local->inventory, err) : 0;

	for (size_t i = 0; !rc && i < m->clusters; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf tres = {0};
		MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0};
		const struct mgr_cluster *c = m->cluster[i];
		struct cli_mgr_cell cell = {.cluster = c, .assoc = mgr_assoc(m, c, "root", NULL, NULL)};

		cell.shown = cell.assoc ? shown_row(m, cell.assoc) : NULL;
		mgr_tres(c->inventory.tres, c->inventory.tres_count, &tres);
		mu_hostlist_fold((const char *const *)c->inventory.node, c->inventory.nodes, &nodes);
		cell.text[T_NODE_COUNT] = number(m, c->inventory.nodes);
		cell.text[T_NODES] = (char *)nodes.data;
		cell.text[T_TRES] = (char *)tres.data;
		if (mgr_cluster_wanted(m, c))
			put(l, &cell);
	}
	return rc;
}

/* ---- the command ---- */

static const char *owner_format(struct mgr *m, enum mgr_entity e)
{
	const char *coordinators = mgr_has(m, F_WITH_COORD) ? ",Coordinators" : "";

	if (e == MGR_ACCOUNT)
		return mu_arena_printf(&m->cli->arena, "Account,Description,Organization%s%s",
				       with_assoc(m) ? ",Cluster,ParentName,User,Share,Priority,GrpJobs,GrpNodes,GrpCPUs,GrpMem,"
						       "GrpSubmit,GrpWall,GrpCPUMins,MaxJobs,MaxNodes,MaxCPUs,MaxSubmit,MaxWall,"
						       "MaxCPUMins,QOS,DefaultQOS"
						     : "",
				       coordinators);
	bool wckeys = mu_conf_TrackWCKey(mgr_config(m)) ||
		      mu_conf_AccountingStorageEnforce_wckeys(mgr_config(m));

	return mu_arena_printf(&m->cli->arena, "User,DefaultAccount%s,AdminLevel%s%s", wckeys ? ",DefaultWCKey" : "", coordinators,
			       with_assoc(m) ? ",Cluster,Account,Partition,Share,Priority,MaxJobs,MaxNodes,MaxCPUs,MaxSubmit,"
					       "MaxWall,MaxCPUMins,QOS,DefaultQOS"
					     : "");
}

static const char *default_format(struct mgr *m, enum mgr_entity e)
{
	static const char *const formats[MGR_WCKEY + 1] = {
	    [MGR_ASSOC] = "Cluster,Account,User,Partition,Share,Priority,GrpJobs,GrpTRES,GrpSubmit,GrpWall,GrpTRESMins,MaxJobs,"
			  "MaxTRES,MaxTRESPerNode,MaxSubmit,MaxWall,MaxTRESMins,QOS,DefaultQOS,GrpTRESRunMins",
	    [MGR_CLUSTER] = "Cluster,ControlHost,ControlPort,RPC,Share,GrpJobs,GrpTRES,GrpSubmit,MaxJobs,MaxTRES,MaxSubmit,"
			    "MaxWall,QOS,DefaultQOS",
	    [MGR_EVENT] = "Cluster,NodeName,Start,End,State,Reason,User",
	    [MGR_FEDERATION] = "Federation,Cluster,ID%2,Features,FedState",
	    [MGR_PROBLEM] = "Cluster,Account,User,Problem",
	    [MGR_QOS] = "Name,Priority,GraceTime,Preempt,PreemptExemptTime,PreemptMode,Flags%40,UsageThres,UsageFactor,GrpTRES,"
			"GrpTRESMins,GrpTRESRunMins,GrpJobs,GrpSubmit,GrpWall,MaxTRES,MaxTRESPerNode,MaxTRESMins,MaxWall,"
			"MaxTRESPU,MaxJobsPU,MaxSubmitPU,MaxTRESPA,MaxTRESRunMinsPA%22,MaxTRESRunMinsPU%22,MaxJobsPA,"
			"MaxSubmitPA,MinTRES",
	    [MGR_RESERVATION] = "Cluster,Name%15,TRES%30,Start,End,UnusedWall",
	    [MGR_RESOURCE] = "Name,Server,Type,Count,LastConsumed,Allocated,ServerType",
	    [MGR_TRANSACTION] = "Time,Action,Actor,Where,Info",
	    [MGR_TRES] = "Type,Name%15,ID",
	    [MGR_WCKEY] = "WCKey,Cluster,User"};
	const char *format = e == MGR_ACCOUNT || e == MGR_USER ? owner_format(m, e) : formats[e], *more = "";

	if (mgr_has(m, F_NO_LIMITS) && (e == MGR_ASSOC || e == MGR_CLUSTER))
		format = e == MGR_ASSOC ? "Cluster,Account,User,Partition" : "Cluster,ControlHost,ControlPort,RPC";
	if (e == MGR_EVENT && !mgr_lists_events(m, "Node"))
		format = "Cluster,TRES,Start,End,ClusterNodes";
	if (e == MGR_CLUSTER && mgr_has(m, F_WITH_FED))
		more = ",Federation,ID,Features,FedState";
	if (e == MGR_RESOURCE)
		more = mgr_has(m, F_WITH_CLUSTERS) ? ",Cluster,Allowed,Flags" : ",Flags";
	if (e == MGR_TRANSACTION && with_assoc(m))
		more = ",User,Account,Cluster";
	return mu_arena_printf(&m->cli->arena, "%s%s", format, more);
}

static int list_past(struct listing *l, struct mu_err *err)
{
	struct mgr *m = l->m;
	int rc = mgr_past(m, l->entity, put, l, err);

	for (size_t i = 0; !rc && i < m->peers; i++) {
		rc = cli_turn_to(m->cli, m->peer[i]->local->name, err);
		rc = rc ? rc : mgr_past(m->peer[i], l->entity, put, l, err);
	}
	if (m->peers)
		(void)cli_turn_to(m->cli, NULL, &(struct mu_err){0});
	return rc;
}

static int put_lines(struct listing *l, struct mu_err *err)
{
	static void (*const from_records[MGR_WCKEY + 1])(struct listing *) = {
	    [MGR_ACCOUNT] = list_owners,   [MGR_USER] = list_owners,	    [MGR_ASSOC] = list_assocs, [MGR_QOS] = list_qos,
	    [MGR_PROBLEM] = list_problems, [MGR_RESOURCE] = list_resources, [MGR_WCKEY] = list_wckeys};

	if (from_records[l->entity])
		from_records[l->entity](l);
	else if (l->entity == MGR_CLUSTER)
		return list_clusters(l, err);
	else if (l->entity == MGR_TRES)
		return list_tres(l, err);
	else if (l->entity != MGR_FEDERATION)
		return list_past(l, err);
	return 0;
}

static int list_table(struct mgr *m, enum mgr_entity e)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf asked = {0};
	struct listing l = {.m = m, .entity = e};
	struct mu_err err = {0};

	for (size_t i = 0; i < m->words; i++)
		if (m->word[i].field == F_FORMAT)
			mu_buf_printf(&asked, "%s,", m->word[i].value);
	if (mgr_format(m, e, asked.len > 1 ? (char *)asked.data : default_format(m, e), &l.format, &err))
		return mgr_refuse(m->cli, "%s", err.text);
	l.style.trail = cli_args_has(m->args, OPT_mgr_parsable);
	l.style.delimiter = l.style.trail || cli_args_has(m->args, OPT_mgr_parsable2) ? "|" : NULL;
	if (!m->model && !cli_args_has(m->args, OPT_mgr_noheader))
		cli_acct_heading(&l.format, &l.style, &l.out);
	int rc = put_lines(&l, &err);

	if (!rc && l.out.len)
		fwrite(l.out.data, 1, l.out.len, m->cli->out);
	mu_buf_free(&l.out);
	return rc ? mgr_fail(m, &err) : 0;
}

static int list(struct mgr *m, enum mgr_entity e)
{
	if (e == MGR_CONFIGURATION)
		return mgr_show_config(m);
	if (e == MGR_STATS)
		return mgr_show_stats(m);
	if (e != MGR_RUNAWAY)
		return list_table(m, e);
	if (!mgr_caller_is_operator(m))
		return mgr_refuse(m->cli, " Only an operator can list runaway jobs.");
	if (!m->model)
		fprintf(m->cli->out, "Runaway Jobs: No runaway jobs found on cluster %s\n", m->local->name);
	return 0;
}

int mgr_list(struct mgr *m, enum mgr_entity e)
{
	/* What has no data model of its own is written line by line. */
	static const char *const lines[MGR_WCKEY + 1] = {
	    [MGR_EVENT] = "events",	  [MGR_TRANSACTION] = "transactions",
	    [MGR_RUNAWAY] = "jobs",	      [MGR_RESERVATION] = "reservations",
	    [MGR_RESOURCE] = "resources", [MGR_FEDERATION] = "federations"};

	e = e == MGR_COORDINATOR ? MGR_USER : e;
	if (!cli_model_wanted(m->args))
		return list(m, e);
	if (e == MGR_STATS) {
		const Mu__DiagReply *diag = mgr_ask_stats(m);

		return diag ? mgr_json_stats(m, diag) : 1;
	}
	if (!lines[e])
		return mgr_list_json(m, e);
	m->model = cli_model_list(m->cli, lines[e]);
	return cli_model_list_end(m->cli, list(m, e));
}

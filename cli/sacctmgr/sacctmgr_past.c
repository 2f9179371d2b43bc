/* cli/sacctmgr/sacctmgr_past.c: which transactions, events and reservations sacctmgr shows, and their words. Columns and layout are
 * sacctmgr_list.c's. */
#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/args/filter.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/client/safe_text.h"
#include "cli/format/column.h"
#include "cli/client/reservation_assocs.h"
#include "cli/sacctmgr/cluster_events.h"
#include "cli/sacctmgr/columns.h"
#include "cli/sacctmgr/sacctmgr.h"
#include "proto/schema/event.pb-c.h"
#include "proto/value/hostlist.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/schema/why.pb-c.h"

struct listing {
	struct mgr *m;
	mgr_line_fn put;
	void *arg;
	int64_t from_usec, to_usec; /* start= and end=; 0: no bound */
};

/* ---- transactions: the log's own entries ---- */

static const char *catalog_action(const Mu__CatalogChange *c, const char **ret_where)
{
	*ret_where = c->cluster ? c->cluster->name : c->assoc ? c->assoc->account : c->member ? c->member->user
		   : c->resource ? c->resource->name : "";
	if (c->cluster)
		return c->remove ? "Remove Clusters" : c->cluster->classification || c->cluster->features ? "Modify Clusters" : "Add Clusters";
	if (c->assoc)
		return c->remove ? "Remove Associations" : c->assoc->create ? "Add Associations" : "Modify Associations";
	if (c->member)
		return c->member->n_wckey_add ? "Add WCKeys" : c->member->n_wckey_remove ? "Remove WCKeys" : "Modify Users";
	return c->job ? "Modify Job" : c->remove ? "Remove Resources" : "Modify Resources";
}

static const char *action(const Mu__AccountsChanged *c, const char **ret_where)
{
	const Mu__AccountsChange *first = c->n_change ? c->change[0] : NULL;

	*ret_where = "";
	switch (first ? first->kind_case : MU__ACCOUNTS_CHANGE__KIND__NOT_SET) {
	case MU__ACCOUNTS_CHANGE__KIND_ACCOUNT:
		*ret_where = first->account->name;
		return first->account->create ? "Add Accounts" : "Modify Accounts";
	case MU__ACCOUNTS_CHANGE__KIND_USER:
		*ret_where = first->user->name;
		return first->user->create ? "Add Users" : "Modify Users";
	case MU__ACCOUNTS_CHANGE__KIND_ASSOC:
		*ret_where = first->assoc->account;
		return first->assoc->create ? "Add Associations" : "Modify Associations";
	case MU__ACCOUNTS_CHANGE__KIND_QOS:
		*ret_where = first->qos->name;
		return first->qos->create ? "Add QOS" : "Modify QOS";
	case MU__ACCOUNTS_CHANGE__KIND_REMOVE:
		*ret_where = first->remove->account ? first->remove->account
			     : first->remove->user  ? first->remove->user
			     : first->remove->qos   ? first->remove->qos
						    : first->remove->assoc->account;
		return first->remove->account ? "Remove Accounts"
		       : first->remove->user  ? "Remove Users"
		       : first->remove->qos   ? "Remove QOS"
					      : "Remove Associations";
	case MU__ACCOUNTS_CHANGE__KIND_CATALOG:
		return catalog_action(first->catalog, ret_where);
	case MU__ACCOUNTS_CHANGE__KIND_RENAME:
		*ret_where = first->rename->name;
		return "Modify Users";
	default:
		return "";
	}
}

/* Fills in the account, user and cluster that C is about; returns whether the conditions ask for them. */
static bool change_wanted(const struct mgr *m, const Mu__AccountsChange *c, struct cli_mgr_cell *ret)
{
	const Mu__CatalogChange *catalog = c->kind_case == MU__ACCOUNTS_CHANGE__KIND_CATALOG ? c->catalog : NULL;
	const Mu__AccountsRemove *removal = c->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE ? c->remove : NULL;
	const Mu__AssocPut *assoc = c->kind_case == MU__ACCOUNTS_CHANGE__KIND_ASSOC ? c->assoc
				    : catalog					    ? catalog->assoc
				    : removal					    ? removal->assoc
										    : NULL;
	const char *account = assoc ? assoc->account : removal ? removal->account : NULL;
	const char *user = assoc ? assoc->user : removal ? removal->user : catalog && catalog->member ? catalog->member->user : NULL;
	const char *cluster = !catalog ? m->local->name : catalog->cluster ? catalog->cluster->name : catalog->cluster_name;

	ret->text[T_ACCOUNT] = c->kind_case == MU__ACCOUNTS_CHANGE__KIND_ACCOUNT ? c->account->name : account;
	ret->text[T_USER] = c->kind_case == MU__ACCOUNTS_CHANGE__KIND_USER ? c->user->name : user;
	ret->cluster = mgr_cluster(m, cluster);
	return mgr_listed(m, F_ACCOUNT, ret->text[T_ACCOUNT]) && mgr_listed(m, F_USER, ret->text[T_USER]) &&
	       mgr_listed(m, F_CLUSTER, cluster);
}

static void put_transaction(struct listing *l, const Mu__Moment *act)
{
	char when[CLI_DATE_MAX];
	const Mu__Event *event = cli_unpack(l->m->cli, &mu__event__descriptor,
					    (struct mu_view){act->body.data, act->body.len}, &l->m->cli->arena);
	const char *where;

	if (!event || event->kind_case != MU__EVENT__KIND_ACCOUNTS_CHANGED || act->code)
		return;
	const char *what = action(event->accounts_changed, &where);
	if (!*what) /* the marks of a sync with Slurm */
		return;
	const char *id = mu_arena_printf(&l->m->cli->arena, "%llu", (unsigned long long)act->pos);
	struct cli_mgr_cell cell = {.text = {[T_TIME] = when,
					     [T_ACTION] = what,
					     [T_ACTOR] = act->user,
					     [T_WHERE] = where,
					     [T_INFO] = event->accounts_changed->line,
					     [T_ID] = id}};
	bool named = false;
	for (size_t i = 0; i < event->accounts_changed->n_change; i++)
		named = named || change_wanted(l->m, event->accounts_changed->change[i], &cell);
	if (!named || !mgr_listed(l->m, F_ACTION, what) || !mgr_listed(l->m, F_ACTOR, act->user) ||
	    !mgr_listed(l->m, F_ID, id))
		return;
	cli_date_print(act->time_usec, when);
	l->put(l->arg, &cell);
}

static int list_transactions(struct listing *l, struct mu_err *err)
{
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_ACTS);
	void **rows;
	size_t n;

	ask.has_from_usec = ask.has_to_usec = 1;
	ask.has_accounting_only = ask.accounting_only = 1;
	ask.from_usec = l->from_usec;
	ask.to_usec = l->to_usec;
	int rc = cli_query_all(l->m->cli, &ask, &mu__moment__descriptor, &rows, &n, err);
	for (size_t i = 0; !rc && i < n; i++)
		put_transaction(l, rows[i]);
	return rc;
}

/* ---- events: when nodes were out of service ---- */

static bool in_service(const Mu__NodeRow *n)
{
	return n->base_state == NODE_IDLE &&
	       !(n->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL | NODE_FLAG_NO_RESPOND));
}

bool mgr_lists_events(const struct mgr *m, const char *type)
{
	const char *asked = mgr_value(m, F_EVENT, false);
	size_t count = 0;
	char **words = asked ? cli_split(&m->cli->arena, asked, &count) : NULL;

	for (size_t i = 0; i < count; i++)
		if (strncasecmp(words[i], type, strlen(words[i])) == 0)
			return true;
	return !count;
}

static bool event_wanted(const struct mgr *m, uint64_t cpus, const char *reason)
{
	const char *least = mgr_value(m, F_MIN_CPUS, false), *most = mgr_value(m, F_MAX_CPUS, false);

	if ((least && cpus < strtoul(least, NULL, 10)) || (most && cpus > strtoul(most, NULL, 10)))
		return false;
	return mgr_listed(m, F_CLUSTER, m->local->name) && mgr_listed(m, F_REASON, reason);
}

/* END_USEC is 0 for an open event. */
static bool period_wanted(const struct listing *l, int64_t start_usec, int64_t end_usec)
{
	if ((end_usec && end_usec < l->from_usec) || (l->to_usec && start_usec > l->to_usec))
		return false;
	return !end_usec || !mgr_has(l->m, F_FLAGS) || !mgr_listed(l->m, F_FLAGS, "Open");
}

/* STATE is wanted by any of its words: "IDLE+DRAIN". */
static bool outage_wanted(const struct mgr *m, const Mu__NodeRow *n, const char *state)
{
	char *rest = mu_arena_strdup(&m->cli->arena, state), *word;
	bool wanted = false;

	while ((word = strsep(&rest, "+*")))
		wanted = wanted || mgr_listed(m, F_STATE, word);
	return wanted && event_wanted(m, cli_node_cpus(n), n->reason) && mgr_listed(m, F_USER, n->reason_user);
}

static void put_outage(struct listing *l, const char *node, const Mu__Moment *from, const Mu__Moment *to)
{
	char begin[CLI_DATE_MAX], end[CLI_DATE_MAX] = "Unknown", state[128], lasted[32];

	/* A node that is new is UNKNOWN for the moment until it registers: that is no outage. */
	if (to && from->node->base_state == NODE_UNKNOWN && to->time_usec - from->time_usec < 1000000)
		return;
	if (!period_wanted(l, from->time_usec, to ? to->time_usec : 0))
		return;

	cli_date_print(from->time_usec, begin);
	if (to)
		cli_date_print(to->time_usec, end);
	mu_node_state_scontrol(from->node->base_state, from->node->flags, 0, 1, state);
	if (!outage_wanted(l->m, from->node, state))
		return;
	mu_span_print(cli_between_sec(from->time_usec, to ? to->time_usec : l->m->cli->now_usec), 0, lasted);
	const Mu__NodeRow *n = from->node;
	struct mu_arena *arena = &l->m->cli->arena;
	char memory[24];

	mu_mem_print(cli_node_memory(n), 0, memory);
	l->put(l->arg,
	       &(struct cli_mgr_cell){
		   .cluster = l->m->local,
		   .text = {[T_NODES] = node,
			    [T_START] = begin,
			    [T_END] = end,
			    [T_STATE] = state + (strncmp(state, "IDLE+", 5) ? 0 : 5),
			    [T_STATE_RAW] = mu_arena_printf(arena, "%u", n->base_state | n->flags),
			    [T_REASON] = n->reason,
			    [T_USER] = n->reason_user ? mu_arena_printf(arena, "%s(%u)", n->reason_user, n->reason_uid) : NULL,
			    [T_TRES] = mu_arena_printf(arena, "billing=%u,cpu=%u,mem=%s", cli_node_cpus(n), cli_node_cpus(n), memory),
			    [T_DURATION] = lasted,
			    [T_EVENT] = "Node",
			    [T_EVENT_RAW] = "2"}});
}

/* The moments of NODE begin at ROW, and end at END or before. */
static void put_outages(struct listing *l, const char *node, void **row, void **end)
{
	const Mu__Moment *open = NULL;

	for (; row < end; row++) {
		const Mu__Moment *at = *row;
		if (!at->node || !at->node->name)
			continue;
		if (strcmp(at->node->name, node) != 0)
			break;
		bool same = open && open->node->base_state == at->node->base_state &&
			    open->node->flags == at->node->flags &&
			    strcmp(open->node->reason ? open->node->reason : "",
				   at->node->reason ? at->node->reason : "") == 0;
		if (open && !same)
			put_outage(l, node, open, at);
		open = in_service(at->node) ? NULL : same ? open : at;
	}
	if (open)
		put_outage(l, node, open, NULL);
}

static int list_node_events(struct listing *l, char **node, size_t node_count, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map first_rows = {0};
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_MOMENTS);
	char *asked = (char *)mgr_value(l->m, F_NODE, false);
	void **rows;
	size_t count;

	ask.has_slim = ask.slim = true;
	ask.has_all_nodes = ask.all_nodes = !asked;
	ask.node = &asked;
	ask.n_node = asked != NULL;
	int rc = cli_query_all(l->m->cli, &ask, &mu__moment__descriptor, &rows, &count, err);

	if (rc)
		return rc;
	for (size_t i = count; i-- > 0;) {
		const Mu__NodeRow *row = ((Mu__Moment *)rows[i])->node;

		if (row && row->name)
			mu_map_put_str(&first_rows, row->name, &rows[i]);
	}
	for (size_t i = 0; i < node_count; i++) {
		void **first = mu_map_get_str(&first_rows, node[i]);

		if (first)
			put_outages(l, node[i], first, rows + count);
	}
	return 0;
}

/* Those of nodes=, also where they are no more; else all that there are. */
static int event_nodes(struct mgr *m, char ***ret, size_t *ret_count, struct mu_err *err)
{
	enum { NODES_MAX = 1 << 20 };
	const char *asked = mgr_value(m, F_NODE, false);
	void **rows;

	if (asked)
		return mu_hostlist_expand(asked, NODES_MAX, &m->cli->arena, ret, ret_count, err);
	int rc = cli_query_rows(m->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &rows, ret_count, err);
	if (rc)
		return rc;
	*ret = mu_arena_alloc(&m->cli->arena, (*ret_count + 1) * sizeof **ret);
	for (size_t i = 0; i < *ret_count; i++)
		(*ret)[i] = ((Mu__NodeRow *)rows[i])->name;
	return 0;
}

static int list_cluster_events(struct listing *l, struct mu_err *err)
{
	static const char registered[] = "Cluster Registered TRES";
	struct mgr *m = l->m;
	struct cluster_event *event = NULL;

	if (!mgr_lists_events(m, "Cluster") || mgr_has(m, F_NODE) || mgr_has(m, F_STATE) || mgr_has(m, F_USER))
		return 0;
	int rc = cluster_events_load(m->cli, &event, err);

	for (; event; event = event->next) {
		char begin[CLI_DATE_MAX], end[CLI_DATE_MAX] = "Unknown", lasted[32];

		if (!period_wanted(l, event->start_usec, event->end_usec) || !event_wanted(m, event->cpus, registered))
			continue;
		cli_date_print(event->start_usec, begin);
		if (event->end_usec)
			cli_date_print(event->end_usec, end);
		mu_span_print(cli_between_sec(event->start_usec, event->end_usec ? event->end_usec : m->cli->now_usec), 0, lasted);
		l->put(l->arg, &(struct cli_mgr_cell){.cluster = m->local,
						      .text = {[T_CLUSTER_NODES] = event->nodes,
							       [T_START] = begin,
							       [T_END] = end,
							       [T_STATE_RAW] = "0",
							       [T_REASON] = registered,
							       [T_TRES] = event->tres,
							       [T_DURATION] = lasted,
							       [T_EVENT] = "Cluster",
							       [T_EVENT_RAW] = "1"}});
	}
	return rc;
}

static int list_events(struct listing *l, struct mu_err *err)
{
	char **node = NULL;
	size_t n = 0;
	int rc = list_cluster_events(l, err);

	if (!rc && mgr_lists_events(l->m, "Node"))
		rc = event_nodes(l->m, &node, &n, err);
	return rc || !n ? rc : list_node_events(l, node, n, err);
}

/* ---- reservations: from the usage that the controllers sum up ---- */

enum { USAGE_OF_JOBS = 1, USAGE_OF_RESERVATION = 6 }; /* UsageRow.kind */

static int64_t cpu_seconds(const Mu__UsageRow *r)
{
	for (size_t i = 0; i < r->n_used; i++)
		if (strcmp(r->used[i]->name, "cpu") == 0)
			return r->used[i]->count;
	return 0;
}

static bool has_wanted_node(struct mgr *m, const char *nodes)
{
	enum { NODES_MAX = 1 << 20 };
	const char *asked = mgr_value(m, F_NODE, false);
	char **own, **wanted;
	size_t own_count, wanted_count;

	if (!asked || !nodes || mu_hostlist_expand(asked, NODES_MAX, &m->cli->arena, &wanted, &wanted_count, NULL) ||
	    mu_hostlist_expand(nodes, NODES_MAX, &m->cli->arena, &own, &own_count, NULL))
		return !asked;
	for (size_t i = 0; i < wanted_count; i++)
		if (mgr_contains(own, own_count, wanted[i]))
			return true;
	return false;
}

static const char *reservation_assocs(const struct mgr *m, const Mu__ReservationRow *r)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	Mu__AssocRow **rows = mu_arena_alloc(&scratch, (m->assocs + 1) * sizeof *rows);
	size_t count = 0;

	for (size_t i = 0; i < m->assocs; i++)
		if (m->assoc[i]->cluster == m->local)
			rows[count++] = m->assoc[i]->row;
	return cli_reservation_assocs(r, rows, count, &m->cli->arena);
}

static void put_reservation(struct listing *l, const Mu__UsageRow *r, int64_t job_cpu_sec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf flags = {0};
	struct mu_arena *arena = &l->m->cli->arena;
	char begin[CLI_DATE_MAX], end[CLI_DATE_MAX];
	int64_t cpus = r->cpus;

	for (unsigned bit = 0; bit < 64; bit++)
		if (r->flags >> bit & 1 && mu_resv_flag_word(bit))
			mu_buf_printf(&flags, "%s%s", flags.len ? "," : "", mu_resv_flag_word(bit));
	cli_date_print(r->start_usec, begin);
	cli_date_print(r->end_usec, end);
	double unused = cpus && cpu_seconds(r) > job_cpu_sec ? (double)(cpu_seconds(r) - job_cpu_sec) / (double)cpus : 0;

	l->put(l->arg, &(struct cli_mgr_cell){.cluster = l->m->local,
					      .text = {[T_NAME] = r->reservation,
						       [T_NODES] = r->nodes,
						       [T_ID] = r->definition ? mu_arena_printf(arena, "%u", r->definition->id) : NULL,
						       [T_ASSOCS] = reservation_assocs(l->m, r->definition),
						       [T_FLAGS] = flags.len ? (char *)flags.data : "",
						       [T_START] = begin,
						       [T_END] = end,
						       [T_TRES] = mu_arena_printf(arena, "cpu=%lld", (long long)cpus),
						       [T_UNUSED] = mu_arena_printf(arena, "%f", unused)}});
}

static int list_reservations(struct listing *l, struct mu_err *err)
{
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_USAGE);
	void **rows;
	size_t n;

	if (!mgr_has(l->m, F_START))
		(void)mu_date_parse("today", cli_now_usec(), 0, &cli_zone, &l->from_usec, NULL);
	l->to_usec = l->to_usec && l->to_usec < cli_now_usec() ? l->to_usec : cli_now_usec();
	ask.has_from_usec = ask.has_to_usec = ask.has_slim = ask.slim = 1;
	ask.from_usec = l->from_usec;
	ask.to_usec = l->to_usec;
	int rc = cli_query_all(l->m->cli, &ask, &mu__usage_row__descriptor, &rows, &n, err);
	for (size_t i = 0; !rc && i < n; i++) {
		const Mu__UsageRow *r = rows[i];
		int64_t used = 0;

		if (r->kind != USAGE_OF_RESERVATION || !mgr_listed(l->m, F_NAME, r->reservation) ||
		    !mgr_listed(l->m, F_CLUSTER, l->m->local->name) || !has_wanted_node(l->m, r->nodes))
			continue;
		for (size_t k = 0; k < n; k++) {
			const Mu__UsageRow *jobs = rows[k];

			if (jobs->kind == USAGE_OF_JOBS && jobs->reservation && strcmp(jobs->reservation, r->reservation) == 0)
				used += cpu_seconds(jobs);
		}
		put_reservation(l, r, used);
	}
	return rc;
}

int mgr_past(struct mgr *m, enum mgr_entity e, mgr_line_fn put, void *arg, struct mu_err *err)
{
	struct listing l = {.m = m, .put = put, .arg = arg};

	if (mgr_time(m, F_START, &l.from_usec, err) || mgr_time(m, F_END, &l.to_usec, err))
		return MU_EINVAL;
	return e == MGR_EVENT ? list_events(&l, err) : e == MGR_RESERVATION ? list_reservations(&l, err) : list_transactions(&l, err);
}

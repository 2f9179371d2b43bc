/* cli/args/filter.c: see filter.h. */
#include "cli/args/filter.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "proto/config/sandbox.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

static void add_u32(struct cli *c, uint32_t **list, size_t *count, uint32_t value)
{
	uint32_t *more;

	for (size_t i = 0; i < *count; i++) {
		if ((*list)[i] == value)
			return;
	}
	/* Full at each power of two. */
	if ((*count & (*count - 1)) == 0) {
		more = mu_arena_alloc(&c->arena, (*count ? 2 * *count : 1) * sizeof *more);
		if (*count)
			memcpy(more, *list, *count * sizeof *more);
		*list = more;
	}
	(*list)[(*count)++] = value;
}

void cli_filter_job(struct cli *c, Mu__Query *query, uint32_t id)
{
	add_u32(c, &query->job, &query->n_job, id);
}

void cli_filter_id(struct cli *c, Mu__Query *query, const struct cli_job_id *id)
{
	cli_filter_job(c, query, id->job);
	if (id->has_component)
		cli_filter_job(c, query, id->job + id->component);
}

bool cli_has_generated_users(struct cli *c)
{
	const Mu__ClusterRow *cluster = cli_cluster_row(c, &(struct mu_err){0});

	return cluster && mu_cluster_is_generated(cluster->cluster_id);
}

/* Imported records may belong to users that this host does not know. */
static bool has_imported_jobs(struct cli *c)
{
	const Mu__ClusterRow *cluster = cli_cluster_row(c, &(struct mu_err){0});

	return cluster && cluster->imported_max_id;
}

static void add_user_name(struct cli *c, Mu__Query *query, char *name, struct mu_err *err)
{
	char **names = mu_arena_alloc(&c->arena, (query->n_user + 1) * sizeof *names);

	for (size_t i = 0; i < query->n_user; i++)
		names[i] = query->user[i];
	names[query->n_user++] = name;
	query->user = names;
	*err = (struct mu_err){0};
}

int cli_filter_user(struct cli *c, Mu__Query *query, char *name, struct mu_err *err)
{
	uint32_t uid;
	int rc = cli_user_id(name, &uid, err);

	if (!rc) {
		add_u32(c, &query->uid, &query->n_uid, uid);
		return 0;
	}
	if (rc != MU_EUSER || !cli_has_generated_users(c))
		return rc;
	add_user_name(c, query, name, err);
	return 0;
}

static int add_users(struct cli *c, const char *list, Mu__Query *query, struct mu_err *err)
{
	size_t count;
	char **words = cli_split(&c->arena, list, &count);

	for (size_t i = 0; i < count; i++) {
		int rc = cli_filter_user(c, query, words[i], err);

		if (!rc)
			continue;
		if (rc == MU_EUSER && c->command == MU_SCANCEL)
			return mu_fail(err, rc, "Invalid user name: %s", words[i]);
		/* Jobs keep their owner's name, so squeue finds them while the directory is down. */
		if (rc == MU_EUSER && c->command == MU_SQUEUE && !cli_caller())
			cli_error(c, "Invalid user: %s", words[i]);
		else if (c->command != MU_SACCT || !has_imported_jobs(c))
			return rc;
		add_user_name(c, query, words[i], err);
	}
	return 0;
}

/* Accounts and QOS are stored in lower case, except those that earlier versions created. */
static void add_lower_case(struct cli *c, char ***list, size_t *count)
{
	size_t given = *count;
	char **all = mu_arena_alloc(&c->arena, (2 * given + 1) * sizeof *all);

	for (size_t i = 0; i < given; i++) {
		char *lower = mu_arena_strdup(&c->arena, (*list)[i]);

		for (char *p = lower; *p; p++)
			*p = (char)tolower((unsigned char)*p);
		all[i] = (*list)[i];
		if (strcmp(lower, all[i]) != 0)
			all[(*count)++] = lower;
	}
	*list = all;
}

int cli_filter_query(struct cli *c, const struct cli_args *args, Mu__Query *query, struct mu_err *err)
{
	for (size_t i = 0; i < args->count; i++) {
		const struct cli_given *g = &args->given[i];
		const char *value = c->command == MU_SACCT ? cli_unquote(&c->arena, g->value) : g->value;
		int rc = 0;

		/* A variable is only the default of its option. */
		if (g->level == CLI_ENVIRONMENT &&
		    cli_args_last(args, g->option->id)->level > CLI_ENVIRONMENT)
			continue;
		if (g->option->kind == MU_KIND_WORDS || (g->option->kind == MU_KIND_ON && *g->option->field))
			rc = cli_field_set(&query->base, g->option, value, &c->arena, err);
		else if (g->option->id == OPT_list_user || g->option->id == OPT_list_uid)
			rc = add_users(c, value, query, err);
		else if (g->option->id == OPT_me)
			add_u32(c, &query->uid, &query->n_uid, cli_uid());
		else if (g->option->id == OPT_at)
			rc = cli_set_at(c, g->value, err);
		if (rc)
			return rc;
	}
	add_lower_case(c, &query->account, &query->n_account);
	add_lower_case(c, &query->qos, &query->n_qos);
	return 0;
}

/* Slurm's words for states of federations and of jobs whose reservation went, in which no job here ever is:
 * they stand for one that has none either. */
static int parse_state(const char *word, uint32_t *ret)
{
	static const char *const never[] = {"RD", "RESV_DEL_HOLD", "RF", "REQUEUE_FED"};

	for (size_t i = 0; i < sizeof never / sizeof *never; i++)
		if (strcasecmp(word, never[i]) == 0) {
			*ret = JOB_REVOKED;
			return 0;
		}
	return mu_job_state_parse(word, ret);
}

int cli_filter_states(struct cli *c, const char *states, Mu__Query *query, struct mu_err *err)
{
	size_t count;
	char **words = cli_split(&c->arena, states, &count);

	for (size_t i = 0; i < count; i++) {
		uint32_t state;

		if (strcasecmp(words[i], "all") == 0) {
			query->n_state = 0;
			return 0;
		}
		if (parse_state(words[i], &state)) {
			struct mu_buf known MU_CLEANUP(mu_buf_free) = {0};

#define MU_JOB_STATE(name, number, compact, word, ended, ...) \
	mu_buf_printf(&known, "%s" word, known.len ? "," : "");
#include "proto/value/states.def"
#undef MU_JOB_STATE
			return mu_fail(err, MU_EINVAL,
				       "Invalid job state specified: %s\nValid job states include: %s",
				       words[i], (char *)known.data);
		}
		add_u32(c, &query->state, &query->n_state, state);
	}
	return 0;
}

/* The NodeName for WORD, which is one, or a NodeHostname, or "localhost"; NULL: there is none. */
static char *node_called(void *const *rows, size_t count, const char *word)
{
	char here[256] = "", *by_host = NULL;
	const char *host = word;

	if (strcmp(word, "localhost") == 0 && gethostname(here, sizeof here - 1) == 0) {
		here[strcspn(here, ".")] = 0;
		host = here;
	}
	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *n = rows[i];

		if (strcmp(n->name, word) == 0)
			return n->name;
		if (!by_host && strcmp(n->conf && n->conf->hostname ? n->conf->hostname : n->name, host) == 0)
			by_host = n->name;
	}
	return by_host;
}

int cli_filter_nodes(struct cli *c, const char *list, bool must_exist, Mu__Query *query, struct mu_err *err)
{
	Mu__Query ask = MU__QUERY__INIT;
	char **names;
	size_t count, n_rows;
	void **rows;
	int rc = mu_hostlist_expand(list, 65536, &c->arena, &names, &count, err);

	if (rc)
		return mu_wrap(err, "Invalid node list \"%s\"", list);
	if (must_exist) {
		ask.has_what = 1;
		ask.what = MU__WHAT__WHAT_NODES;
		rc = cli_query_all(c, &ask, &mu__node_row__descriptor, &rows, &n_rows, err);
		if (rc)
			return rc;
		for (size_t i = 0; i < count; i++) {
			char *name = node_called(rows, n_rows, names[i]);

			if (!name)
				return mu_fail(err, MU_ENODENAME, "Invalid node name %s", names[i]);
			names[i] = name;
		}
	}
	query->node = names;
	query->n_node = count;
	return 0;
}

bool cli_in_list(const char *list, const char *word)
{
	size_t len = word ? strlen(word) : 0;

	for (const char *p = list; len && *p;) {
		size_t n = strcspn(p, ",");

		if (n == len && strncmp(p, word, n) == 0)
			return true;
		p += n + (p[n] == ',');
	}
	return false;
}

bool cli_names_account(const char *list, const char *name)
{
	size_t len = name ? strlen(name) : 0;

	for (const char *p = list; len && *p;) {
		size_t n = strcspn(p, ","), i = 0;

		while (i < n && i < len && tolower((unsigned char)p[i]) == (unsigned char)name[i])
			i++;
		if (n == len && i == len)
			return true;
		p += n + (p[n] == ',');
	}
	return cli_in_list(list, name);
}

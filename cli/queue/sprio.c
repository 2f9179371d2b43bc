/* cli/queue/sprio.c: what the priorities of waiting jobs are made of, as of now. */
#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/format/column.h"
#include "cli/args/filter.h"
#include "cli/format/model.h"
#include "cli/format/sluid.h"
#include "cli/args/option.h"
#include "cli/client/active_config.h"
#include "cli/client/failure.h"
#include "cli/queue/sprio.h"
#include "cli/queue/unknown_fields.h"
#include "proto/config/conf.h"

#define FORMAT_MODEL "%i%r%u%o%n%Y%y%S%A%a%B%b%F%f%J%j%P%p%Q%q%N%T"
#define FORMAT_MODEL_WEIGHTS "%S%A%B%F%J%P%Q%T"
#define NUMBERS                                                                                         \
	"jobid,priority,prioritynorm,site,age,agenorm,assoc,assocnorm,fairshare,fairsharenorm,jobsize," \
	"jobsizenorm,partprio,partprionorm,qos,qosnorm,nice"

#define GET(name) static void get_##name(const struct cli_cell *c, struct mu_buf *out)
#define NUMBER(name, field)                                                     \
	GET(name)                                                               \
	{                                                                       \
		mu_buf_printf(out, "%llu", (unsigned long long)c->prio->field); \
	}
#define FACTOR(name, field)                                                        \
	GET(name)                                                                  \
	{                                                                          \
		mu_buf_printf(out, "%.7f", (double)c->prio->field / 4294967296.0); \
	}
#define TEXT(name, field)                                              \
	GET(name)                                                      \
	{                                                              \
		mu_buf_str(out, c->prio->field ? c->prio->field : ""); \
	}
TEXT(partition, partition)
TEXT(user, user)
TEXT(account, account)
TEXT(qos_name, qos)
GET(job)
{
	if (c->prio->job)
		mu_buf_printf(out, "%u", c->prio->job);
	else
		mu_buf_str(out, "Weights");
}
GET(priority)
{
	if (c->prio->job)
		mu_buf_printf(out, "%u", c->prio->priority);
}
GET(priority_norm)
{
	if (c->prio->job)
		mu_buf_printf(out, "%.14f", (double)c->prio->priority / 4294967295.0);
}
GET(site)
{
	mu_buf_printf(out, "%lld", (long long)c->prio->site);
}
NUMBER(age, age)
NUMBER(assoc, assoc)
NUMBER(fair, fair)
NUMBER(size, size)
NUMBER(part, part)
NUMBER(qos, qos_part)
FACTOR(age_norm, age_factor)
FACTOR(assoc_norm, assoc_factor)
FACTOR(fair_norm, fair_factor)
FACTOR(size_norm, size_factor)
FACTOR(part_norm, part_factor)
FACTOR(qos_norm, qos_factor)
GET(nice)
{
	if (c->prio->job)
		mu_buf_printf(out, "%lld", (long long)c->prio->nice);
}
GET(tres)
{
	for (size_t i = 0; i < c->prio->n_tres_part; i++)
		mu_buf_printf(out, "%s%s=%lld", i ? "," : "", c->prio->tres_part[i]->name,
			      (long long)c->prio->tres_part[i]->count);
}

GET(tres_norm)
{
	for (size_t i = 0; i < c->prio->n_tres_factor; i++)
		mu_buf_printf(out, "%s%s=%.2f", i ? "," : "", c->prio->tres_factor[i]->name,
			      (double)c->prio->tres_factor[i]->count / 4294967296.0);
	if (!c->prio->n_tres_factor)
		get_tres(c, out);
}

GET(cluster)
{
	mu_buf_str(out, c->cluster ? c->cluster : "");
}

static const struct cli_column columns[] = {
    {'c', "cluster", "CLUSTER", 20, 0, get_cluster},
#define MU_COLUMN_PRIO(letter, name, heading, getter, ...) {letter, name, heading, 20, 0, get_##getter},
#include "proto/value/columns.def"
};
static const struct cli_columns set = {columns, sizeof columns / sizeof *columns};

static void weights_row(struct cli *c, const Mu__Config *conf, Mu__PriorityRow *row)
{
	size_t n;
	const char *tres = mu_conf_PriorityWeightTRES(conf);
	char **words = cli_split(&c->arena, tres, &n);

	mu__priority_row__init(row);
	row->site = 1;
	row->age = mu_conf_PriorityWeightAge(conf);
	row->assoc = mu_conf_PriorityWeightAssoc(conf);
	row->fair = mu_conf_PriorityWeightFairshare(conf);
	row->size = mu_conf_PriorityWeightJobSize(conf);
	row->part = mu_conf_PriorityWeightPartition(conf);
	row->qos_part = mu_conf_PriorityWeightQOS(conf);
	row->tres_part = mu_arena_alloc(&c->arena, (n + 1) * sizeof *row->tres_part);
	for (size_t i = 0; i < n; i++) {
		Mu__TresCount *t = mu_arena_alloc(&c->arena, sizeof *t);
		char *at = strchr(words[i], '=');
		mu__tres_count__init(t);
		t->count = at ? strtoll(at + 1, NULL, 10) : 0;
		if (at)
			*at = 0;
		t->name = words[i];
		row->tres_part[row->n_tres_part++] = t;
	}
}

/* Without --long, a factor has a column only if it has a weight. */
static const char *default_format(struct cli *c, const struct cli_args *args, const Mu__Config *conf)
{
	static const struct {
		enum mu_conf_key weight;
		const char *points, *factor;
	} factors[] = {{MU_KEY_PriorityWeightAge, " %.10A", " %10a"},       {MU_KEY_PriorityWeightAssoc, " %.10B", " %10b"},
		       {MU_KEY_PriorityWeightFairshare, " %.10F", " %10f"}, {MU_KEY_PriorityWeightJobSize, " %.10J", " %10j"},
		       {MU_KEY_PriorityWeightPartition, " %.10P", " %10p"}, {MU_KEY_PriorityWeightQOS, " %.10Q", " %10q"}};
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	bool all = cli_args_has(args, OPT_share_long), norm = cli_args_has(args, OPT_prio_norm);

	mu_buf_printf(&text, "%%.15i %%9r%s%s", all || cli_args_has(args, OPT_prio_users) ? " %.8u" : "", all ? " %.8o" : "");
	mu_buf_str(&text, norm ? " %10y" : " %.10Y %.10S");
	for (size_t i = 0; i < sizeof factors / sizeof *factors; i++) {
		if (all && i + 1 == sizeof factors / sizeof *factors)
			mu_buf_str(&text, norm ? " %10n" : " %.10n");
		if (all || mu_conf_number(conf, factors[i].weight))
			mu_buf_str(&text, norm ? factors[i].factor : factors[i].points);
	}
	if (all && !norm)
		mu_buf_str(&text, " %.11N");
	if (all || *mu_conf_PriorityWeightTRES(conf))
		mu_buf_str(&text, norm ? " %20t" : " %.20T");
	return mu_arena_strdup(&c->arena, (char *)text.data);
}

/* Held jobs have no priority. */
static size_t drop_held(void **rows, size_t count)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++)
		if (((Mu__PriorityRow *)rows[i])->priority)
			rows[kept++] = rows[i];
	return kept;
}

/* Slurm reports 0 for a factor that has no weight. */
static void clear_unweighted(const Mu__Config *conf, void **rows, size_t count)
{
	bool age = mu_conf_PriorityWeightAge(conf), assoc = mu_conf_PriorityWeightAssoc(conf),
	     fair = mu_conf_PriorityWeightFairshare(conf), size = mu_conf_PriorityWeightJobSize(conf),
	     part = mu_conf_PriorityWeightPartition(conf), qos = mu_conf_PriorityWeightQOS(conf);

	for (size_t i = 0; i < count; i++) {
		Mu__PriorityRow *row = rows[i];

		row->age_factor *= age;
		row->assoc_factor *= assoc;
		row->fair_factor *= fair;
		row->size_factor *= size;
		row->part_factor *= part;
		row->qos_factor *= qos;
	}
}

static int read_query(struct cli *c, const struct cli_args *args, Mu__Query *ask, struct mu_err *err)
{
	const char *parts = cli_args_value(args, OPT_prio_partition),
		   *users = cli_args_value(args, OPT_prio_users);
	size_t n;

	if (args->word_count && cli_args_has(args, OPT_prio_jobs) && !cli_args_value(args, OPT_prio_jobs))
		return mu_fail(err, MU_EINVAL, "Invalid job id: %s", args->words[0]);
	for (size_t i = 0; i < args->count; i++) {
		if (args->given[i].option->id != OPT_prio_jobs || !args->given[i].value)
			continue;
		char **ids = cli_split(&c->arena, args->given[i].value, &n);
		for (size_t k = 0; k < n; k++) {
			struct cli_job_id id;
			if (cli_job_id_resolve(c, ids[k], &id, err))
				return MU_EINVAL;
			cli_filter_id(c, ask, &id);
		}
	}
	if (parts)
		ask->partition = cli_split(&c->arena, parts, &ask->n_partition);
	if (users) {
		char **names = cli_split(&c->arena, users, &n);
		for (size_t i = 0; i < n; i++) {
			if (cli_filter_user(c, ask, names[i], err))
				return mu_fail(err, MU_EUSER, "Invalid user id: %s", names[i]);
		}
	}
	ask->has_what = 1;
	ask->what = MU__WHAT__WHAT_PRIORITY;
	return 0;
}

/* ---- order ---- */

struct line {
	void *row;
	const char *text; /* of the column that is sorted by */
	size_t at;
	int way;
};

static int by_column(const void *a, const void *b)
{
	const struct line *x = a, *y = b;
	char *x_end, *y_end;
	double p = strtod(x->text, &x_end), q = strtod(y->text, &y_end);
	int d = *x_end && *y_end   ? strcmp(x->text, y->text)
		: *x_end || *y_end ? !*y_end - !*x_end
				   : (p > q) - (p < q);

	return d ? d * x->way : (x->at > y->at) - (x->at < y->at);
}

/* By the last of KEYS first: what is equal keeps its order. */
static int sort_rows(struct cli *c, const char *keys, void **rows, size_t n, struct mu_err *err)
{
	struct line *v = mu_arena_alloc(&c->arena, (n + 1) * sizeof *v);

	for (size_t k = strlen(keys); k-- > 0;) {
		const struct cli_column *column = columns;

		if (strchr(",+-", keys[k]))
			continue;
		while (column < columns + set.count && column->letter != keys[k])
			column++;
		if (column == columns + set.count)
			return mu_fail(err, MU_EINVAL, "Invalid sort specification: %c", keys[k]);
		for (size_t i = 0; i < n; i++) {
			struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};

			column->get(&(struct cli_cell){.prio = rows[i], .arena = &c->arena}, &text);
			v[i] = (struct line){rows[i],
					     mu_arena_strdup(&c->arena, text.len ? (char *)text.data : ""), i,
					     k && keys[k - 1] == '-' ? -1 : 1};
		}
		qsort(v, n, sizeof *v, by_column);
		for (size_t i = 0; i < n; i++)
			rows[i] = v[i].row;
	}
	return 0;
}

static int print_model(struct cli *c, const char *name, const struct cli_format *format, void **rows,
		       size_t count)
{
	struct mu_json *j = cli_model_list(c, name);

	for (size_t i = 0; i < count; i++) {
		json_object(j, NULL);
		cli_model_columns(j, format,
				  &(struct cli_cell){.cluster = c->conf.cluster, .prio = rows[i], .arena = &c->arena},
				  NUMBERS);
		json_object_end(j);
	}
	return cli_model_list_end(c, 0);
}

/* Slurm prints its sentence in place of an empty table only if no job at all has a priority. */
static bool has_any_row(struct cli *c)
{
	Mu__Query all = cli_query_for(MU__WHAT__WHAT_PRIORITY);
	void **rows = NULL;
	size_t count = 0;

	return cli_query_all(c, &all, &mu__priority_row__descriptor, &rows, &count, &(struct mu_err){0}) ||
	       drop_held(rows, count);
}

int cli_sprio(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	struct cli_format format;
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};
	struct mu_err err = {0};
	Mu__Query ask = MU__QUERY__INIT;
	const Mu__Config *conf = NULL;
	void **rows = NULL;
	size_t n = 0;
	int rc;

	if (cli_begin(c, argc, argv, false, &args, &rc))
		return rc;
	const char *text = cli_args_value(&args, OPT_prio_format);
	bool weights = cli_args_has(&args, OPT_prio_weights);
	if (!text && cli_model_wanted(&args))
		text = weights ? FORMAT_MODEL_WEIGHTS : FORMAT_MODEL;
	rc = text ? cli_format_letters(&set, text, &c->arena, &format, &err) : 0;
	if (text && !rc)
		cli_report_unknown_fields(c, &format, "job");
	if (!rc)
		rc = cli_one_cluster(c, &args, &err);
	if (!rc)
		rc = cli_take_at(c, &args, &err);
	if (!rc)
		rc = read_query(c, &args, &ask, &err);
	if (!rc)
		rc = cli_config_in_force(c, &conf, &err);
	if (!rc && strcmp(mu_conf_PriorityType(conf), "priority/multifactor") != 0 &&
	    strcmp(mu_conf_MusterSchedulerPolicy(conf), "responsive") != 0) {
		printf("You are not running a supported priority plugin\n(%s).\nOnly 'priority/multifactor' "
		       "is supported.\n",
		       mu_conf_PriorityType(conf));
		return 1;
	}
	if (!rc && !text)
		rc = cli_format_letters(&set, default_format(c, &args, conf), &c->arena, &format, &err);
	if (!rc && !weights)
		rc = cli_query_all(c, &ask, &mu__priority_row__descriptor, &rows, &n, &err);
	if (!rc && !cli_model_wanted(&args))
		n = drop_held(rows, n);
	if (!rc && !cli_model_wanted(&args))
		clear_unweighted(conf, rows, n);
	if (!rc && cli_args_has(&args, OPT_prio_sort))
		rc = sort_rows(c, cli_args_value(&args, OPT_prio_sort), rows, n, &err);
	if (rc)
		return cli_failed(c, &err);
	if (weights) {
		rows = mu_arena_alloc(&c->arena, sizeof *rows);
		rows[n++] = mu_arena_alloc(&c->arena, sizeof(Mu__PriorityRow));
		weights_row(c, conf, rows[0]);
	}
	if (cli_model_wanted(&args))
		return print_model(c, weights ? "weights" : "jobs", &format, rows, n);
	if (!n && (ask.n_job || ask.n_uid || ask.n_user) && !has_any_row(c)) {
		puts("Unable to find jobs matching user/id(s) specified");
		return 0;
	}
	if (!cli_args_has(&args, OPT_noheader))
		cli_table_heading(&format, &out);
	for (size_t i = 0; i < n; i++)
		cli_table_row(&format,
			      &(struct cli_cell){.cluster = c->conf.cluster, .prio = rows[i], .arena = &c->arena}, &out);
	fwrite(out.data ? (char *)out.data : "", 1, out.len, stdout);
	return 0;
}

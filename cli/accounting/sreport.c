/* cli/accounting/sreport.c: reports of what was used: the request, and the page. See sreport.h. */
#include "cli/accounting/sreport.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "cli/accounting/report_accounts.h"
#include "cli/accounting/report_columns.h"
#include "cli/accounting/report_format.h"
#include "cli/accounting/report_idle.h"
#include "cli/accounting/report_quotas.h"
#include "cli/accounting/report_tres.h"
#include "cli/args/help.h"
#include "cli/args/filter.h"
#include "cli/client/login_name.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/clusters.h"
#include "cli/format/model.h"
#include "cli/client/reservation_assocs.h"
#include "proto/base/map.h"
#include "proto/value/states.h"

enum { TOP_DEFAULT = 10 };
#define HOUR_USEC (INT64_C(3600) * 1000000)

static const struct {
	const char *word;
	enum report_unit unit;
	const char *heading;
} units[] = {{"Seconds", U_SECONDS, "Seconds"},
	     {"Minutes", U_MINUTES, "Minutes"},
	     {"Hours", U_HOURS, "Hours"},
	     {"Percent", U_PERCENT, "Percentage of Total"},
	     {"SecPer", U_SEC_PER, "Seconds/Percentage of Total"},
	     {"MinPer", U_MIN_PER, "Minutes/Percentage of Total"},
	     {"HourPer", U_HOUR_PER, "Hours/Percentage of Total"}};

/* ---- the request ---- */

static const struct {
	const char *family, *report;
	enum kind kind;
	unsigned keys;
	const char *title, *format, *help;
} reports[] = {
    {"cluster", "Utilization", K_CLUSTER, 0, "Cluster Utilization",
     "cluster,allocated,down,planneddown,idle,planned,reported", "allocated, down, idle and planned time"},
    {"cluster", "AccountUtilizationByUser", K_TREE, BIT(BY_ACCOUNT) | BIT(BY_USER) | WITH_ZEROS,
     "Cluster/Account/User Utilization", "cluster,accounts,login,proper,used,energy",
     "usage by account, then user"},
    {"cluster", "AccountUtilizationByQOS", K_TREE, BIT(BY_ACCOUNT) | BIT(BY_QOS) | WITH_ZEROS,
     "Cluster/Account/QOS Utilization", "cluster,accounts,qos,used,energy", "usage by account and QOS"},
    {"cluster", "QuotaUtilization", K_QUOTAS, 0, "Cluster/Quota Utilization",
     "cluster,accounts,tresname,quota,used,borrowed,lent,lost,jobs,waitmedian,wait95",
     "quota, use, borrowing, lending, losses and waits by account"},
    {"cluster", "UserUtilizationByAccount", K_GROUPS, BIT(BY_ACCOUNT) | BIT(BY_USER) | BY_CPU_TIME | WITH_ZEROS,
     "Cluster/User/Account Utilization", "cluster,login,proper,accounts,used,energy",
     "usage by user and account"},
    {"cluster", "UserUtilizationByWCKey", K_GROUPS, BIT(BY_USER) | BIT(BY_WCKEY) | BY_CPU_TIME | WITH_ZEROS,
     "Cluster/User/WCKey Utilization", "cluster,login,proper,wckey,used", "usage by user and WCKey"},
    {"cluster", "WCKeyUtilizationByUser", K_GROUPS, BIT(BY_USER) | BIT(BY_WCKEY) | WCKEY_FIRST | WITH_ZEROS,
     "Cluster/WCKey/User Utilization", "cluster,wckey,login,proper,used", "usage by WCKey and user"},
    {"cluster", "UtilizationByPartition", K_GROUPS, BIT(BY_PARTITION), "Cluster/Partition Utilization",
     "cluster,partition,jobs,used", "usage by partition"},
    {"cluster", "UtilizationByQOS", K_GROUPS, BIT(BY_QOS), "Cluster/QOS Utilization",
     "cluster,qos,jobs,used", "usage by QOS"},
    {"cluster", "UtilizationByReservation", K_GROUPS, BIT(BY_RESERVATION), "Cluster/Reservation Utilization",
     "cluster,reservation,jobs,used", "usage by reservation"},
    {"cluster", "UtilizationByNode", K_NODES, 0, "Cluster/Node Utilization", "cluster,nodename,used",
     "usage by node"},
    {"cluster", "UtilizationByDevice", K_DEVICES, GPUS_BY_DEFAULT, "Cluster/Device Utilization",
     "cluster,device,used,unused", "allocated and unused time per device"},
    {"cluster", "UnusedDevices", K_GROUPS, BIT(BY_ACCOUNT) | BIT(BY_USER) | GPUS_BY_DEFAULT, "Devices held and not used",
     "cluster,accounts,login,proper,used,unused", "idle GPUs, and devices in no step, by user"},
    {"job", "SizesByAccount", K_SIZES, BIT(BY_ACCOUNT), "Job Sizes", "accounts%9",
     "usage by job size and account"},
    {"job", "SizesByAccountAndWcKey", K_SIZES, BIT(BY_ACCOUNT) | BIT(BY_WCKEY),
     "Job Sizes", "accounts%-20", "usage by job size, account and WCKey"},
    {"job", "SizesByWcKey", K_SIZES, BIT(BY_WCKEY), "Job Sizes by Wckey", "wckey%9",
     "usage by job size and WCKey"},
    {"reservation", "Utilization", K_RESERVATION, 0, "Reservation Utilization",
     "cluster,name%9,start,end,tresname,allocated%20,idle%20", "allocated and idle time per reservation"},
    {"user", "TopUsage", K_TOP, BIT(BY_ACCOUNT) | BIT(BY_USER) | WITH_ZEROS, "Top ALL Users",
     "cluster,login,proper,accounts,used,energy", "users with the highest usage"},
};

void report_print_help(FILE *out)
{
	fputs("\n    Valid <COMMAND> values are:\n", out);
	for (size_t i = 0; i < sizeof reports / sizeof *reports; i++)
		cli_help_entry(out, reports[i].family, reports[i].report, reports[i].help);
	fputs("\nReport arguments (the default period is yesterday):\n"
	      "  start=TIME end=TIME format=FIELDS prices=FILE\n"
	      "  users=LIST accounts=LIST wckeys=LIST partitions=LIST qos=LIST clusters=LIST\n"
	      "  cluster: tree                 job: grouping=N,N,...|individual printjobcount flatview acctasparent\n"
	      "                                     jobs=LIST nodes=LIST gid=LIST\n"
	      "  reservation: names=LIST nodes=LIST\n"
	      "  user: topcount=N group\n",
	      out);
}

static int read_report(struct sreport *s, const char *family, const char *report, struct mu_err *err)
{
	static const char *const initials[][2] = {
	    {"UA", "UserUtilizationByAccount"}, {"UW", "UserUtilizationByWCKey"}, {"WU", "WCKeyUtilizationByUser"}};

	for (size_t i = 0; i < sizeof initials / sizeof *initials; i++)
		if (strcasecmp(report, initials[i][0]) == 0)
			report = initials[i][1];
	for (size_t i = 0; i < sizeof reports / sizeof *reports; i++) {
		if (strncasecmp(reports[i].family, family, strlen(family)) != 0 ||
		    strncasecmp(reports[i].report, report, strlen(report)) != 0)
			continue;
		s->kind = reports[i].kind;
		s->keys = reports[i].keys & ~(unsigned)TRAITS;
		s->traits = reports[i].keys & TRAITS;
		s->title = reports[i].title;
		s->default_format = reports[i].format;
		return 0;
	}
	return mu_fail(err, MU_EINVAL, "Not valid report %s %s", family, report);
}

/* A list that is given again gets longer. */
static void extend_list(struct sreport *s, const char **list, const char *value)
{
	value = cli_unquote(&s->cli->arena, value);
	*list = *list && **list ? mu_arena_printf(&s->cli->arena, "%s,%s", *list, value) : value;
}

/* As in Slurm, a word that is no flag names users or reservations. */
static int read_flag(struct sreport *s, const char *word, size_t len, struct mu_err *err)
{
	if (strncasecmp(word, "printjobcount", len) == 0 && len > 1)
		s->print_jobs = true;
	else if (strncasecmp(word, "grouping", len) == 0 || strncasecmp(word, "group", len) == 0)
		s->group = true;
	else if (strncasecmp(word, "tree", len) == 0)
		s->tree = true;
	else if (strncasecmp(word, "flatview", len) == 0)
		s->flat = true;
	else if (strncasecmp(word, "acctasparent", len) == 0)
		s->as_parent = true;
	else if (len > strlen("al") && strncasecmp(word, "all_clusters", len) == 0)
		return 0;
	else if (s->keys & BIT(BY_USER))
		extend_list(s, &s->filter.users, word);
	else if (s->kind == K_RESERVATION)
		extend_list(s, &s->names, word);
	else
		return mu_fail(err, MU_EINVAL, "Unknown condition: %s", word);
	return 0;
}

static int read_key(struct sreport *s, char *word, struct mu_err *err)
{
	char *equal = strchr(word, '=');
	size_t len = equal ? (size_t)(equal - word) : strlen(word);
	const char *value = equal ? equal + 1 : "";
	const struct {
		const char *name;
		const char **into;
	} words[] = {{"users", &s->filter.users},     {"accounts", &s->filter.accounts},     {"wckeys", &s->filter.wckeys},
		     {"grouping", &s->grouping},      {"partitions", &s->filter.partitions}, {"names", &s->names},
		     {"prices", &s->prices_path},     {"format", &s->format_text},        {"qos", &s->filter.qos}};

	if (!equal)
		return read_flag(s, word, len, err);
	if (strncasecmp(word, "start", len) == 0 || strncasecmp(word, "end", len) == 0) {
		int64_t *at = tolower((unsigned char)word[0]) == 's' ? &s->from : &s->to;
		*(at == &s->from ? &s->from_given : &s->to_given) = true;
		if (mu_date_parse(value, cli_now_usec(), 0, &cli_zone, at, NULL))
			return mu_fail(err, MU_EINVAL, "Invalid time specification (pos=0): %s", value);
		return 0;
	}
	if (strncasecmp(word, "topcount", len) == 0) {
		int64_t n;
		int rc = mu_number_parse("topcount", value, -1, INT32_MAX, &n, err);
		s->top = rc ? 0 : (unsigned)n;
		return rc;
	}
	if (strncasecmp(word, "clusters", len) == 0)
		return 0;
	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (len && strncasecmp(word, words[i].name, len) == 0) {
			if (words[i].into == &s->grouping || words[i].into == &s->prices_path)
				*words[i].into = value;
			else
				extend_list(s, words[i].into, value);
			return 0;
		}
	if (s->kind == K_SIZES && strncasecmp(word, "jobs", len) == 0)
		s->jobs.ids = value;
	else if (s->kind == K_SIZES && strncasecmp(word, "gid", len) == 0)
		s->jobs.groups = value;
	else if ((s->kind == K_SIZES || s->kind == K_RESERVATION) && strncasecmp(word, "nodes", len) == 0)
		s->jobs.nodes = value;
	else
		return mu_fail(err, MU_EINVAL, "Unknown condition: %.*s", (int)len, word);
	return 0;
}

static int check_qos(const struct sreport *s, struct mu_err *err)
{
	struct report_names known = {0};
	size_t count;
	char **words = cli_split(&s->cli->arena, s->filter.qos, &count);
	int rc = report_qos_names(s->cli, &s->rows, &known, err);

	for (size_t i = 0; !rc && i < count; i++)
		if (!report_names_find(&known, words[i]))
			return mu_fail(err, MU_EINVAL, "Invalid QOS in qos=: %s; valid names are %s", words[i],
				       report_names_text(&known, &s->cli->arena));
	return rc;
}

/* Refuses what the report cannot honour. */
static int check_conditions(const struct sreport *s, struct mu_err *err)
{
	const struct report_filter *f = &s->filter;

	if (s->kind == K_QUOTAS && (f->users || f->wckeys || f->partitions || f->qos || s->prices_path))
		return mu_fail(err, MU_EINVAL, "QuotaUtilization is about whole accounts: it takes no users=, wckeys=, "
					       "partitions=, qos= or prices=");
	if (of_nodes(s) && f->qos)
		return mu_fail(err, MU_EINVAL, "This report has no jobs to select with qos=: use cluster AccountUtilizationByQOS");
	for (size_t i = 0; of_nodes(s) && shows_cost(s) && i < s->prices.count; i++)
		if (*s->prices.price[i].qos)
			return mu_fail(err, MU_EINVAL, "%s, line %zu: a report by node or device cannot use a price for a QOS",
				       s->prices_path, s->prices.price[i].line);
	return 0;
}

/* In job reports, Slurm takes user IDs too. */
static const char *name_users(struct sreport *s, const char *list)
{
	size_t count;
	char **words = cli_split(&s->cli->arena, list, &count);
	int64_t uid;

	for (size_t i = 0; i < count; i++)
		if (!mu_number_parse("users", words[i], 0, UINT32_MAX, &uid, NULL))
			extend_list(s, &list, cli_user_name(&s->cli->arena, (uint32_t)uid));
	return list;
}

static int read_options(struct sreport *s, struct mu_err *err)
{
	const char *unit = cli_args_value(s->args, OPT_report_time), *tres = cli_args_value(s->args, OPT_report_tres);
	bool plain = cli_args_has(s->args, OPT_mgr_parsable), bare = cli_args_has(s->args, OPT_mgr_parsable2);

	tres = tres ? tres : getenv("SREPORT_TRES");
	s->tres_given = tres != NULL;
	s->unit = U_MINUTES;
	s->unit_heading = "Minutes";
	for (size_t i = 0; unit && i < sizeof units / sizeof *units; i++)
		if (*unit && strncasecmp(units[i].word, unit, strlen(unit)) == 0) {
			s->unit = units[i].unit;
			s->unit_heading = units[i].heading;
			unit = NULL;
		}
	if (unit)
		return mu_fail(err, MU_EINVAL, "Invalid time format: %s", unit);
	if (s->unit >= U_SEC_PER && cli_model_wanted(s->args))
		return mu_fail(err, MU_EINVAL,
			       "--json and --yaml require -t Seconds, Minutes, Hours or Percent");
	s->sums.tres = cli_split(&s->cli->arena,
				 tres			      ? tres
				 : s->traits & GPUS_BY_DEFAULT ? "gres/gpu"
							      : "cpu",
				 &s->sums.tress);
	if (!s->sums.tress || s->sums.tress > REPORT_TRES_MAX)
		return mu_fail(err, MU_EINVAL, "Between 1 and %d resources can be reported at once", REPORT_TRES_MAX);
	for (size_t i = 0; i < s->args->count; i++) /* The last of the two counts. */
		if (s->args->given[i].option->id == OPT_mgr_parsable || s->args->given[i].option->id == OPT_mgr_parsable2)
			bare = s->args->given[i].option->id == OPT_mgr_parsable2;
	if (plain || bare)
		s->style = (struct cli_acct_style){.delimiter = "|", .trail = !bare};
	return s->prices_path ? report_prices_read(s->cli, s->prices_path, &s->prices, err) : 0;
}

/* grouping=50,250: below 50, from 50, from 250. */
static int read_sizes(struct sreport *s, struct mu_err *err)
{
	size_t count;
	char **words = cli_split(&s->cli->arena, s->grouping ? s->grouping : "50,250,500,1000", &count);

	s->individual = count == 1 && strcasecmp(words[0], "individual") == 0;
	if (s->individual)
		return 0;
	s->border = mu_arena_alloc(&s->cli->arena, (count + 1) * sizeof *s->border);
	s->sizes = count + 1;
	for (size_t i = 0; i < count; i++) {
		int64_t n;
		int rc = mu_number_parse("grouping", words[i], i ? (int64_t)s->border[i - 1] + 1 : 1, UINT32_MAX, &n, err);
		if (rc)
			return rc;
		s->border[i] = (uint32_t)n;
	}
	s->sums.border = s->border;
	s->sums.borders = count;
	return 0;
}

/* People write 23:59 or 23:59:59 for the end of a day. */
static int64_t through_last_minute(int64_t usec)
{
	struct tm tm;

	cli_zone.breakdown(cli_zone.arg, usec / 1000000, &tm);
	bool is_last = tm.tm_hour == 23 && tm.tm_min == 59 && (tm.tm_sec == 0 || tm.tm_sec == 59);

	return is_last ? usec + (60 - tm.tm_sec) * INT64_C(1000000) : usec;
}

/* Yesterday, unless told otherwise; a start alone goes to the present. As in Slurm, an end that is not after the start
 * gives one hour. */
static int read_window(struct sreport *s, struct mu_err *err)
{
	int64_t now = cli_now_usec();

	if (!s->from_given)
		mu_date_parse("yesterday", now, 0, &cli_zone, &s->from, NULL);
	if (s->to_given)
		s->to = through_last_minute(s->to);
	else
		mu_date_parse("midnight", now, 0, &cli_zone, &s->to, NULL);
	if (s->to <= s->from && s->to_given && s->from < now)
		s->to = s->from + HOUR_USEC;
	if (s->to <= s->from && s->from < now)
		s->to = now;
	return s->to > s->from ? 0 : mu_fail(err, MU_EINVAL, "The report's End= is earlier than its Start=");
}

/* ---- lines ---- */

/* What title and headings say stands in each. */
static void model_line(struct sreport *s, const struct cli_cell *cell)
{
	struct mu_json *j = s->model;

	json_object(j, NULL);
	cli_model_columns(j, &s->format, cell, s->numbers);
	json_text(j, "tres", cell->report->tres);
	json_text(j, "unit", cell->report->counts_jobs ? "Jobs" : s->unit_heading);
	json_number(j, "from", s->from / 1000000);
	json_number(j, "to", s->to / 1000000);
	if (s->kind == K_SIZES) {
		json_array(j, "grouping");
		for (size_t i = 0; i < (s->individual ? s->sizes : s->sums.borders); i++)
			json_number(j, NULL, s->individual ? s->job_size[i] : s->border[i]);
		json_array_end(j);
	}
	json_object_end(j);
}

static void line(struct sreport *s, struct cli_report *r, const char *tres, int64_t total)
{
	struct cli_cell cell = {.cluster = s->cli->conf.cluster, .report = r, .arena = &s->cli->arena};

	r->tres = tres;
	r->total = total;
	r->cluster_joules = s->cluster_joules;
	r->unit = s->unit;
	r->is_model = s->model != NULL;
	if (s->model)
		model_line(s, &cell);
	else
		cli_acct_row(&s->format, &s->style, &cell, &s->out);
}

/* A line for each TRES. */
static void group_lines(void *arg, const struct report_group *g, int depth)
{
	struct sreport *s = arg;

	for (size_t t = 0; t < s->sums.tress; t++) {
		struct cli_report r = {.depth = s->tree ? depth : 0, .used = g->used[t], .unused = g->unused[t], .cost = g->cost[t],
				       .jobs = g->jobs, .joules = g->joules};

		memcpy(r.key, g->key, sizeof r.key);
		if (g->used[t] || (g->cpu_sec && (s->traits & WITH_ZEROS)))
			line(s, &r, s->sums.tres[t], report_total(&s->rows, ROW_CLUSTER, s->sums.tres[t]));
	}
}

static void quota_line(void *arg, struct cli_report *r)
{
	struct sreport *s = arg;

	r->depth = s->tree ? r->depth : 0;
	line(s, r, r->tres, report_total(&s->rows, ROW_CLUSTER, r->tres));
}

/* The part of the period in which the cluster had nodes. */
static int64_t reported_sec(const struct sreport *s)
{
	int64_t first_usec = s->rows.clusters ? s->rows.cluster[0]->capacity_from_usec : 0;

	return MIN(s->to, s->rows.last_usec) / 1000000 - MAX(s->from, first_usec) / 1000000;
}

static void print_cluster(struct sreport *s)
{
	for (size_t t = 0; t < s->sums.tress; t++) {
		const char *tres = s->sums.tres[t];
		struct cli_report r = {.joules = s->cluster_joules, .period_sec = reported_sec(s)};
		int64_t total = report_total(&s->rows, ROW_CLUSTER, tres), planned = report_total(&s->rows, ROW_WAITED, tres), free;
		r.allocated = report_total(&s->rows, ROW_NODE, tres) + report_total(&s->rows, ROW_RESERVED_IDLE, tres);
		r.down = report_total(&s->rows, ROW_DOWN, tres);
		int64_t maint = report_total(&s->rows, ROW_MAINT, tres);
		r.planned_down = maint > 0 ? maint : 0; /* Jobs that share may hold more than there is. */
		free = total - r.allocated - r.down - r.planned_down;
		/* Jobs that share CPUs, or were imported from before the cluster's start, exceed what nodes reported. */
		int64_t excess = free < 0 ? -free : 0;
		free += excess;
		r.planned = planned < free ? planned : free;
		r.overcommitted = planned - r.planned + excess;
		r.idle = free - r.planned;
		line(s, &r, tres, total);
	}
}

/* users= leaves only the lines of those users, and if it is empty, only those of accounts. */
static void print_tree(struct sreport *s)
{
	struct report_accounts report = {.sums = &s->sums, .tree = &s->account_tree, .accounts = s->top_accounts,
					 .keys = s->keys, .print = group_lines, .arg = s};

	report.without_users = s->without_users;
	report.without_totals = s->filter.users && (s->keys & BIT(BY_USER));
	if (s->filter.qos)
		report.keys |= BIT(BY_QOS);
	report_print_accounts(&report, &s->cli->arena);
}

static int by_user(const void *a, const void *b)
{
	const struct report_group *x = a, *y = b;
	int d = strcmp(x->key[BY_USER], y->key[BY_USER]);

	d = d ? d : strcmp(x->key[BY_ACCOUNT], y->key[BY_ACCOUNT]);
	return d ? d : strcmp(x->key[BY_WCKEY], y->key[BY_WCKEY]);
}

static int by_wckey(const void *a, const void *b)
{
	const struct report_group *x = a, *y = b;
	int d = strcmp(x->key[BY_WCKEY], y->key[BY_WCKEY]);

	return d ? d : strcmp(x->key[BY_USER], y->key[BY_USER]);
}

static int by_use(const void *a, const void *b)
{
	const struct report_group *x = a, *y = b;

	return x->used[0] != y->used[0] ? (x->used[0] > y->used[0] ? -1 : 1) : by_user(a, b);
}

static int by_cpu_time(const void *a, const void *b)
{
	const struct report_group *x = a, *y = b;

	if (x->cpu_sec != y->cpu_sec)
		return x->cpu_sec > y->cpu_sec ? -1 : 1;
	return by_user(a, b);
}

static void print_groups(struct sreport *s)
{
	bool by_key = s->traits & WCKEY_FIRST;
	size_t n;
	struct report_group *v = report_groups(&s->sums, s->keys, &s->cli->arena, &n);

	if (n && (s->traits & BY_CPU_TIME))
		qsort(v, n, sizeof *v, by_cpu_time);
	else if (n && (s->keys & BIT(BY_USER)))
		qsort(v, n, sizeof *v, by_key ? by_wckey : by_user);
	for (size_t i = 0; i < n; i++) {
		if (by_key && (i == 0 || strcmp(v[i - 1].key[BY_WCKEY], v[i].key[BY_WCKEY]) != 0)) {
			struct report_group sum = {.key = {[BY_WCKEY] = v[i].key[BY_WCKEY]}};
			for (size_t k = i; k < n && strcmp(v[k].key[BY_WCKEY], v[i].key[BY_WCKEY]) == 0; k++)
				report_add_group(&s->sums, &sum, &v[k]);
			group_lines(s, &sum, 0);
		}
		group_lines(s, &v[i], 0);
	}
}

static int by_user_and_tree(const void *a, const void *b, void *tree)
{
	const struct report_group *x = a, *y = b;
	int d = strcmp(x->key[BY_USER], y->key[BY_USER]);

	return d ? d : report_tree_compare(report_tree_find(tree, x->key[BY_ACCOUNT]), report_tree_find(tree, y->key[BY_ACCOUNT]));
}

/* Adds up the N groups of V by user, in place, and lists each one's accounts. Returns how many are left. */
static size_t merge_users(struct sreport *s, struct report_group *v, size_t n)
{
	size_t kept = 0;

	qsort_r(v, n, sizeof *v, by_user_and_tree, &s->account_tree);
	for (size_t i = 0; i < n; i++) {
		struct report_group *last = kept ? &v[kept - 1] : NULL;

		if (!last || strcmp(last->key[BY_USER], v[i].key[BY_USER]) != 0) {
			v[kept++] = v[i];
			continue;
		}
		last->key[BY_ACCOUNT] = mu_arena_printf(&s->cli->arena, "%s, %s", last->key[BY_ACCOUNT], v[i].key[BY_ACCOUNT]);
		report_add_group(&s->sums, last, &v[i]);
	}
	return kept;
}

static void print_top(struct sreport *s)
{
	size_t n;
	struct report_group *v = report_groups(&s->sums, s->keys, &s->cli->arena, &n);

	if (n && s->group)
		n = merge_users(s, v, n);
	if (n)
		qsort(v, n, sizeof *v, by_use);
	for (size_t i = 0; i < n && i < s->top; i++)
		group_lines(s, &v[i], 0);
}

/* The line of SizesByAccount that counts the jobs of ACCOUNT, or NULL. */
static const char *line_account(const struct sreport *s, const char *name)
{
	const struct report_account *account = report_tree_find(&s->account_tree, name);
	const struct report_account *top = report_tree_top(account, s->top_accounts);

	if (!top || !s->as_parent)
		return top ? top->name : NULL;
	if (account == top)
		return NULL;
	while (account->parent != top)
		account = account->parent;
	return account->name;
}

static int by_account(const void *a, const void *b)
{
	const struct report_group *x = a, *y = b;
	int d = strcmp(x->key[BY_ACCOUNT], y->key[BY_ACCOUNT]);

	return d ? d : strcmp(x->key[BY_WCKEY], y->key[BY_WCKEY]);
}

/* Adds up the N groups of V by line_account, in place. Returns how many are left. */
static size_t merge_accounts(const struct sreport *s, struct report_group *v, size_t n)
{
	size_t kept = 0;

	for (size_t i = 0; i < n; i++) {
		const char *account = line_account(s, v[i].key[BY_ACCOUNT]);
		size_t k = 0;

		if (!account)
			continue;
		while (k < kept && (strcmp(v[k].key[BY_ACCOUNT], account) != 0 || strcmp(v[k].key[BY_WCKEY], v[i].key[BY_WCKEY]) != 0))
			k++;
		if (k == kept) {
			v[kept] = v[i];
			v[kept++].key[BY_ACCOUNT] = account;
			continue;
		}
		report_add_group(&s->sums, &v[k], &v[i]);
		for (size_t size = 0; size < s->sizes; size++)
			v[k].size[size] += v[i].size[size];
	}
	if (kept)
		qsort(v, kept, sizeof *v, by_account);
	return kept;
}

static bool names_wckey(const struct cli_format *format)
{
	for (size_t i = 0; i < format->count; i++)
		if (strcmp(format->item[i].column->name, "WCKey") == 0)
			return true;
	return false;
}

static void print_sizes(struct sreport *s)
{
	size_t n;
	struct report_group *v = report_groups(&s->sums, s->keys, &s->cli->arena, &n);
	int64_t sum = 0;

	if (s->top_accounts)
		n = merge_accounts(s, v, n);
	/* Despite its heading, "% of cluster" is a share of the listed lines. */
	for (size_t i = 0; i < n; i++)
		sum += report_sum_sizes(v[i].size, s->sizes);
	for (size_t i = 0; i < n; i++) {
		struct cli_report r = {.counts_jobs = s->print_jobs, .cost = v[i].cost[0], .jobs = v[i].jobs, .joules = v[i].joules};
		memcpy(r.key, v[i].key, sizeof r.key);
		r.size = v[i].size;
		r.sizes = s->sizes;
		if (s->keys == (BIT(BY_ACCOUNT) | BIT(BY_WCKEY)) && !names_wckey(&s->format))
			r.key[BY_ACCOUNT] = mu_arena_printf(&s->cli->arena, "%s:%s", r.key[BY_ACCOUNT], r.key[BY_WCKEY]);
		line(s, &r, s->sums.tres[0], sum);
	}
}

/* A line for each node or device, its rows of several pieces of the window added. */
static void print_nodes(struct sreport *s)
{
	MU_CLEANUP(mu_map_clear) struct mu_map sums = {0};
	int64_t total[REPORT_TRES_MAX];
	const uint8_t *key = NULL;
	size_t len = 0;

	for (size_t i = 0; i < s->rows.count; i++) {
		const Mu__UsageRow *u = s->rows.row[i];
		if (u->kind != (s->kind == K_NODES ? ROW_NODE : ROW_DEVICE))
			continue;
		struct report_group *g = mu_map_get_str(&sums, u->node);
		if (!g) {
			g = mu_arena_dup(&s->cli->arena, &(struct report_group){.key = {u->node}}, sizeof *g);
			mu_map_put_str(&sums, u->node, g);
		}
		report_count_row(&s->sums, g, i);
	}
	for (size_t t = 0; t < s->sums.tress; t++)
		total[t] = report_total(&s->rows, ROW_CLUSTER, s->sums.tres[t]);
	for (const struct report_group *g = mu_map_seek(&sums, NULL, 0, 0, &key, &len); g;
	     g = mu_map_seek(&sums, key, len, 1, &key, &len))
		for (size_t t = 0; t < s->sums.tress; t++) {
			struct cli_report r = {
			    .node = g->key[0], .used = g->used[t], .unused = g->unused[t], .cost = g->cost[t], .joules = g->joules};
			if (r.used || s->kind == K_NODES)
				line(s, &r, s->sums.tres[t], total[t]);
		}
}

/* What jobs that ran in the reservation held. */
static int64_t held_in(const struct sreport *s, const char *name, const char *tres)
{
	int64_t sum = 0;

	for (size_t i = 0; i < s->rows.count; i++) {
		const Mu__UsageRow *u = s->rows.row[i];
		if (u->kind == ROW_JOBS && u->reservation && strcmp(u->reservation, name) == 0)
			sum += report_used(u, tres);
	}
	return sum;
}

/* Several times of one reservation share what its jobs held: it is said with the last, for all of them. */
static void print_reservations(struct sreport *s)
{
	for (size_t i = 0; i < s->rows.count; i++) {
		const Mu__UsageRow *u = s->rows.row[i], *last = u;
		int64_t end = 0;
		bool first = true;
		if (u->kind != ROW_RESERVATION || (s->names && !cli_in_list(s->names, u->reservation)) ||
		    !report_jobs_on_nodes(s->cli, &s->scope, u->nodes))
			continue;
		for (size_t k = 0; k < i; k++)
			first = first && !(s->rows.row[k]->kind == ROW_RESERVATION && strcmp(s->rows.row[k]->reservation, u->reservation) == 0);
		if (!first)
			continue;
		for (size_t t = 0; t < s->sums.tress; t++) {
			int64_t total = 0;
			for (size_t k = i; k < s->rows.count; k++)
				if (s->rows.row[k]->kind == ROW_RESERVATION && strcmp(s->rows.row[k]->reservation, u->reservation) == 0) {
					last = s->rows.row[k];
					total += report_used(last, s->sums.tres[t]);
				}
			end = last->end_usec;
			struct cli_report r = {.key = {[BY_RESERVATION] = u->reservation}, .nodes = u->nodes, .flags = u->flags,
					       .start_usec = u->start_usec, .end_usec = end,
					       .allocated = held_in(s, u->reservation, s->sums.tres[t]),
					       .joules = held_in(s, u->reservation, "energy")};
			r.reservation_id = last->definition ? last->definition->id : 0;
			r.assocs = cli_reservation_assocs(last->definition, s->rows.assoc, s->rows.assocs, &s->cli->arena);
			r.period_sec = (MIN(MIN(end, s->to), s->rows.last_usec) - MAX(u->start_usec, s->from)) / 1000000;
			r.used = r.allocated;
			r.idle = total > r.allocated ? total - r.allocated : 0;
			line(s, &r, s->sums.tres[t], total);
		}
	}
}

/* ---- the page ---- */

static void rule(void)
{
	printf("--------------------------------------------------------------------------------\n");
}

static void print_title(const struct sreport *s)
{
	char from[32], to[32], title[64];
	bool only_cpu = !names_tres(s) && s->kind != K_RESERVATION;

	if (cli_args_has(s->args, OPT_report_noheader))
		return;
	mu_date_print(s->from, &cli_zone, from);
	mu_date_print(s->to - 1, &cli_zone, to);
	if (s->kind == K_TOP && s->top != UINT32_MAX)
		snprintf(title, sizeof title, "Top %u Users", s->top);
	else
		snprintf(title, sizeof title, "%s", s->title);
	rule();
	printf("%s %s - %s", title, from, to);
	printf(s->kind == K_CLUSTER || s->kind == K_RESERVATION ? "\n" : " (%" PRId64 " secs)\n", (s->to - s->from) / 1000000);
	if (s->kind == K_SIZES && cli_args_has(s->args, OPT_report_tres))
		printf("TRES type is %s\n", s->sums.tres[0]);
	if (s->kind == K_SIZES && s->print_jobs)
		printf("Units are in number of jobs ran\n");
	else if (s->kind == K_SIZES)
		printf("Time reported in %s\n", s->unit_heading);
	else
		printf("Usage reported in %s%s\n", s->unit == U_PERCENT ? "" : only_cpu ? "CPU " : "TRES ", s->unit_heading);
	rule();
}

static void print_lines(struct sreport *s)
{
	switch (s->kind) {
	case K_CLUSTER:
		print_cluster(s);
		break;
	case K_TREE:
		print_tree(s);
		break;
	case K_QUOTAS:
		report_print_quotas(&(struct report_quotas){&s->sums, &s->account_tree, s->top_accounts, quota_line, s},
				    &s->cli->arena);
		break;
	case K_GROUPS:
		print_groups(s);
		break;
	case K_TOP:
		print_top(s);
		break;
	case K_SIZES:
		print_sizes(s);
		break;
	case K_NODES:
	case K_DEVICES:
		print_nodes(s);
		break;
	default:
		print_reservations(s);
	}
}

static int prepare(struct sreport *s, struct mu_err *err)
{
	const struct cli_args *args = s->args;
	int rc;

	if (args->word_count < 2)
		return mu_fail(err, MU_EINVAL,
			       "usage: sreport cluster|job|reservation|user REPORT [start=TIME] [end=TIME] ...");
	rc = read_report(s, args->words[0], args->words[1], err);
	for (size_t i = 2; i < args->word_count && !rc; i++)
		rc = read_key(s, args->words[i], err);
	if (!rc)
		rc = read_options(s, err);
	if (!rc)
		rc = check_conditions(s, err);
	if (!rc)
		rc = read_sizes(s, err);
	if (!rc)
		rc = read_window(s, err);
	if (!rc)
		rc = report_read_format(s, err);
	if (!rc)
		rc = cli_take_at(s->cli, args, err);
	s->filter.users = cli_with_login_names(&s->cli->arena, s->filter.users);
	if (s->kind == K_SIZES && s->filter.users)
		s->filter.users = name_users(s, s->filter.users);
	if (s->kind == K_TREE || s->kind == K_QUOTAS || (s->kind == K_SIZES && (s->keys & BIT(BY_ACCOUNT)) && !s->flat)) {
		s->top_accounts = s->filter.accounts ? s->filter.accounts : "root";
		s->filter.accounts = NULL;
	}
	s->filter.payers = report_idle_payers(s);
	s->without_users = s->kind == K_TREE && s->filter.users && !*s->filter.users;
	if (s->without_users)
		s->filter.users = NULL;
	s->sums.rows = &s->rows;
	s->sums.filter = &s->filter;
	s->sums.count_jobs = s->print_jobs;
	return rc;
}

/* Costs are rounded by QOS, so that every report gives the same bill. */
static bool needs_all_groups(const struct sreport *s)
{
	return (s->keys & (BIT(BY_PARTITION) | BIT(BY_QOS))) || s->filter.partitions || s->filter.qos || s->prices_path;
}

static unsigned detail_needed(const struct sreport *s)
{
	bool shapes = s->kind == K_SIZES || needs_all_groups(s);

	return (s->kind == K_DEVICES ? REPORT_DEVICES : 0) | (shapes ? REPORT_SHAPES : 0);
}

static void find_job_sizes(struct sreport *s)
{
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};

	for (size_t i = 0; i < s->rows.count; i++) {
		Mu__UsageRow *u = s->rows.row[i];

		if (report_row_wanted(&s->filter, u))
			mu_map_put_u64(&seen, u->cpus, u);
	}
	s->job_size = mu_arena_alloc(&s->cli->arena, (seen.count + 1) * sizeof *s->job_size);
	for (uint64_t cpus = 0; mu_map_next_u64(&seen, cpus, &cpus); cpus++)
		s->job_size[s->sizes++] = (uint32_t)cpus;
	s->sums.border = s->border = s->job_size + 1;
	s->sums.borders = s->sizes ? s->sizes - 1 : 0;
}

static int load(struct sreport *s, struct mu_err *err)
{
	mu__query__init(&s->scope);
	s->scope.has_from_usec = s->scope.has_to_usec = 1;
	s->scope.from_usec = s->from;
	s->scope.to_usec = s->to;
	int rc = report_jobs_select(s->cli, &s->jobs, &s->scope, err);
	Mu__Query *asked = mu_arena_dup(&s->cli->arena, &s->scope, sizeof s->scope);

	asked->has_lists_wckeys = asked->lists_wckeys = (s->keys & BIT(BY_WCKEY)) != 0;
	asked->has_with_quotas = asked->with_quotas = s->kind == K_QUOTAS;
	if (s->kind == K_RESERVATION) /* nodes= selects reservations, each with all of its jobs. */
		asked->n_node = 0;
	if (s->kind == K_SIZES && !needs_all_groups(s)) {
		asked->size_border = s->border;
		asked->n_size_border = s->sums.borders;
	}
	if (!rc)
		rc = report_rows_load(s->cli, asked, s->prices.from_usec, s->prices.count, detail_needed(s), &s->rows, err);
	s->cluster_joules = report_total(&s->rows, ROW_CLUSTER, "energy");
	if (!rc && s->filter.qos)
		rc = check_qos(s, err);
	if (!rc && (s->top_accounts || s->group))
		rc = report_tree_load(s->cli, &s->rows, &s->account_tree, err);
	if (!rc && s->prices_path)
		rc = report_prices_check(s->cli, &s->prices, &s->rows, err);
	if (!rc && s->prices_path)
		report_prices_apply(&s->prices, &s->rows, &s->cli->arena);
	if (!rc && s->individual)
		find_job_sizes(s);
	return rc;
}

/* Imported jobs can be older than the first record of the nodes. */
static void warn_of_missing_capacity(const struct sreport *s)
{
	const Mu__UsageRow *cluster = s->rows.clusters ? s->rows.cluster[0] : NULL;
	bool needs_capacity = s->kind == K_CLUSTER || (s->unit >= U_PERCENT && s->kind != K_SIZES && s->kind != K_RESERVATION);
	char since[32];

	if (!needs_capacity || !cluster || cluster->start_usec >= cluster->capacity_from_usec ||
	    s->from >= cluster->capacity_from_usec || !report_total(&s->rows, ROW_JOBS, "cpu"))
		return;
	mu_date_print(cluster->capacity_from_usec, &cli_zone, since);
	cli_warning(s->cli, "the cluster's capacity is known only from %s on, so Reported, Idle and percentages do not cover "
			    "earlier jobs", since);
}

static void sreport_done(struct sreport *s)
{
	report_tree_done(&s->account_tree);
	mu_buf_free(&s->out);
}

int report_run(struct cli *c, const struct cli_args *args, bool first)
{
	MU_CLEANUP(sreport_done) struct sreport s = {.cli = c, .args = args, .top = TOP_DEFAULT};
	struct mu_err err = {0};

	if (prepare(&s, &err) || load(&s, &err) ||
	    report_choose_tres(&s, &err) || report_read_format(&s, &err)) { /* Again, for the widths that the rows need. */
		cli_error(c, "%s", err.text);
		return 1;
	}
	if (first && s.kind == K_SIZES && s.sums.tress > 1)
		cli_warning(c, "a job report shows one TRES, here %s; run a report for each of the others", s.sums.tres[0]);
	if (!c->quiet && shows_cost(&s) && s.tres_given)
		report_warn_of_missing_costs(&s);
	if (!c->quiet && shows_cost(&s))
		report_warn_of_missing_prices(&s);
	if (!c->quiet)
		warn_of_missing_capacity(&s);
	if (!c->quiet)
		report_warn_of_idle_time(&s);
	if (cli_model_wanted(args))
		s.model = cli_model_list(c, "report");
	if (first && !s.model)
		print_title(&s);
	if (first && !s.model && !cli_args_has(args, OPT_report_noheader))
		cli_acct_heading(&s.format, &s.style, &s.out);
	print_lines(&s);
	fwrite(s.out.data ? (char *)s.out.data : "", 1, s.out.len, stdout);
	return 0;
}

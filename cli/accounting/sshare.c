/* cli/accounting/sshare.c: shares and usage of accounts and users, as the controllers compute them from State. */
#include <string.h>
#include <unistd.h>

#include "cli/accounting/sshare.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/login_name.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/clusters.h"
#include "cli/format/column.h"
#include "cli/args/filter.h"
#include "cli/format/model.h"
#include "cli/args/option.h"
#include "cli/accounting/sshare_explain.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"
#include "cli/format/model_parts.h"
#include "proto/base/compare.h"
#include "proto/value/quota_use.h"

#define GET(name) static void get_##name(const struct cli_cell *c, struct mu_buf *out)

static bool is_user(const Mu__ShareRow *s)
{
	return s->user && *s->user;
}

GET(account)
{
	mu_buf_str(out, c->share->account);
}
GET(user)
{
	mu_buf_str(out, c->share->user ? c->share->user : "");
}
GET(partition)
{
	mu_buf_str(out, c->share->partition ? c->share->partition : "");
}
GET(raw_shares)
{
	if (c->share->depth == 0)
		mu_buf_str(out, "");
	else if (c->share->shares == 2147483647u)
		mu_buf_str(out, "parent");
	else
		mu_buf_printf(out, "%u", c->share->shares);
}
static void fraction(struct mu_buf *out, uint64_t q32)
{
	mu_buf_printf(out, "%.6f", (double)q32 / 4294967296.0);
}
GET(norm_shares)
{
	fraction(out, c->share->depth ? c->share->norm_shares : 0);
}
GET(raw_usage)
{
	mu_buf_printf(out, "%llu", (unsigned long long)c->share->raw_usage_sec);
}
GET(norm_usage)
{
	if (c->share->depth)
		fraction(out, c->share->norm_usage);
}
GET(effective)
{
	fraction(out, c->share->effective_usage);
}
GET(fair)
{
	if (is_user(c->share))
		fraction(out, c->share->fair);
}
GET(level)
{
	if (c->share->depth == 0)
		return;
	if (c->share->level_fs == UINT64_MAX)
		mu_buf_str(out, "inf");
	else
		mu_buf_printf(out, "%.6f", (double)c->share->level_fs / 65536.0);
}
static void counts(Mu__TresCount *const *v, size_t n, struct mu_buf *out)
{
	for (size_t i = 0; i < n; i++)
		mu_buf_printf(out, "%s%s=%lld", i ? "," : "", v[i]->name, (long long)v[i]->count);
}
GET(grp_mins)
{
	if (c->share->limits)
		counts(c->share->limits->grp_tres_mins, c->share->limits->n_grp_tres_mins, out);
}
GET(run_mins)
{
	counts(c->share->run_mins, c->share->n_run_mins, out);
}
GET(used_mins)
{
	counts(c->share->used_mins, c->share->n_used_mins, out);
}
GET(cluster)
{
	mu_buf_str(out, c->cluster ? c->cluster : "");
}
GET(id)
{
	mu_buf_printf(out, "%u", c->share->id);
}
GET(quota)
{
	mu_quota_print(c->share->quota, c->share->n_quota, MU_QUOTA_SET, out);
}
GET(quota_effective)
{
	mu_quota_print(c->share->quota, c->share->n_quota, MU_QUOTA_EFFECTIVE, out);
}
GET(quota_used)
{
	mu_quota_print(c->share->quota, c->share->n_quota, MU_QUOTA_USED, out);
}
GET(quota_borrowed)
{
	mu_quota_print(c->share->quota, c->share->n_quota, MU_QUOTA_BORROWED, out);
}
GET(quota_lent)
{
	mu_quota_print(c->share->quota, c->share->n_quota, MU_QUOTA_LENT, out);
}
GET(quota_homes)
{
	if (c->share->n_quota && c->share->quota[0]->homes)
		mu_buf_str(out, c->share->quota[0]->homes);
}

static const struct cli_column columns[] = {
#define MU_COLUMN_SHARE(name, width, left, getter, ...) {0, name, name, width, left ? COL_LEFT : 0, get_##getter},
#include "proto/value/columns.def"
};
static const struct cli_columns set = {columns, sizeof columns / sizeof *columns};

/* Accounts show always unless users alone are asked for; users: oneself, those named, or all. */
static bool wanted(const struct cli_args *args, const char *users, const Mu__ShareRow *s)
{
	const char *accounts = cli_args_value(args, OPT_share_accounts);

	if (cli_args_has(args, OPT_share_quota) && !s->n_quota)
		return false;
	if (accounts && !cli_names_account(accounts, s->account))
		return false;
	if (!is_user(s))
		return !cli_args_has(args, OPT_share_Users);
	if (users)
		return cli_in_list(users, s->user);
	if (cli_args_has(args, OPT_share_all))
		return true;
	struct mu_arena arena = {0};
	bool self = strcmp(cli_user_name(&arena, cli_uid()), s->user) == 0;
	mu_arena_free(&arena);
	return self;
}

/* Spares the controller the rows that wanted() leaves out. */
static void narrow_query(struct cli *c, const struct cli_args *args, const char *users, Mu__Query *ask)
{
	const char *accounts = cli_args_value(args, OPT_share_accounts);

	if (accounts)
		ask->account = cli_split(&c->arena, accounts, &ask->n_account);
	if (users) {
		ask->user = cli_split(&c->arena, users, &ask->n_user);
	} else if (!cli_args_has(args, OPT_share_all)) {
		const char *self = cli_user_name(&c->arena, cli_uid());

		ask->user = mu_arena_dup(&c->arena, &self, sizeof self);
		ask->n_user = 1;
	}
	ask->has_slim = ask->slim = cli_args_has(args, OPT_share_Users);
}

static bool is_quota_column(const struct cli_column *column)
{
	return strncmp(column->name, "Quota", strlen("Quota")) == 0;
}

static bool shows_quotas(const struct cli_format *format)
{
	for (size_t i = 0; i < format->count; i++)
		if (is_quota_column(format->item[i].column))
			return true;
	return false;
}

static void say_asked(const struct cli *c, const struct cli_args *args)
{
	const char *accounts = cli_args_value(args, OPT_share_accounts),
		   *users = cli_args_value(args, OPT_share_users);

	fprintf(c->out, "Users requested:\n\t: %s\n", users				 ? users
					     : cli_args_has(args, OPT_share_all) ? "all"
										 : "self");
	fprintf(c->out, "Accounts requested:\n\t: %s\n", accounts ? accounts : "all");
}

enum count_kind { RUN_SECONDS, GROUP_MINUTES, USAGE };

/* COUNT is in minutes, or NULL if there is none. */
static void put_count(struct mu_json *j, enum count_kind kind, const char *name, const Mu__TresCount *count)
{
	int64_t minutes = count ? count->count : 0;

	json_object(j, NULL);
	json_text(j, "name", name);
	if (kind == USAGE)
		json_number(j, "value", minutes * 60);
	else if (kind == RUN_SECONDS)
		json_triple(j, "value", true, false, minutes * 60);
	else
		json_triple(j, "value", count, !count, minutes);
	json_object_end(j);
}

/* Every tracked TRES in the order of the IDs, then the others of V. */
static void put_counts(struct mu_json *j, struct cli *c, enum count_kind kind, Mu__TresCount *const *v, size_t n)
{
	static const char *const names[] = {"run_seconds", "group_minutes", "usage"};
	bool *written = mu_arena_alloc(&c->arena, n + 1);
	size_t count = 0;
	char **tracked = cli_model_tres_names(c, &count);

	json_array(j, names[kind]);
	for (size_t k = 0; k < count; k++) {
		size_t i = 0;

		while (i < n && strcmp(v[i]->name, tracked[k]) != 0)
			i++;
		written[i] = true;
		put_count(j, kind, tracked[k], i < n ? v[i] : NULL);
	}
	for (size_t i = 0; i < n; i++)
		if (!written[i])
			put_count(j, kind, v[i]->name, v[i]);
	json_array_end(j);
}

/* A plain number cannot be infinite: VALUE is then the largest one. */
static void put_factor(struct mu_json *j, const struct cli *c, const char *name, bool infinite, double value)
{
	if (cli_model_has(c->model, FORM_OPTIONAL_FAIRSHARE))
		json_triple_real(j, name, !infinite, infinite, infinite ? 0 : value);
	else
		json_real(j, name, value);
}

static double part(uint64_t q32)
{
	return (double)q32 / 4294967296.0;
}

static void put_share(struct mu_json *j, struct cli *c, const Mu__ShareRow *s, const char *parent)
{
	const Mu__Limits *l = s->limits;

	json_number(j, "id", s->id);
	json_text(j, "cluster", c->conf.cluster);
	json_text(j, "name", is_user(s) ? s->user : s->account);
	json_text(j, "parent", parent);
	json_text(j, "partition", s->partition);
	json_triple_real(j, "shares_normalized", s->depth != 0, false, part(s->norm_shares));
	json_triple(j, "shares", s->depth != 0, s->shares == 2147483647u, s->shares);
	json_object(j, "tres");
	put_counts(j, c, RUN_SECONDS, s->run_mins, s->n_run_mins);
	put_counts(j, c, GROUP_MINUTES, l ? l->grp_tres_mins : NULL, l ? l->n_grp_tres_mins : 0);
	put_counts(j, c, USAGE, s->used_mins, s->n_used_mins);
	json_object_end(j);
	put_factor(j, c, "effective_usage", false, part(s->effective_usage));
	json_triple_real(j, "usage_normalized", s->depth != 0, false, part(s->norm_usage));
	json_number(j, "usage", (int64_t)s->raw_usage_sec);
	json_object(j, "fairshare");
	put_factor(j, c, "factor", false, is_user(s) ? part(s->fair) : 0);
	put_factor(j, c, "level", s->depth && s->level_fs == UINT64_MAX, s->depth ? (double)s->level_fs / 65536.0 : 0);
	json_object_end(j);
	json_array(j, "type");
	json_text(j, NULL, is_user(s) ? "USER" : "ASSOCIATION");
	json_array_end(j);
}

/* For a row of add_private_quotas. */
static void put_private_share(struct mu_json *j, struct cli *c, const Mu__ShareRow *s)
{
	json_text(j, "cluster", c->conf.cluster);
	json_text(j, "name", s->account);
	json_array(j, "type");
	json_text(j, NULL, "ASSOCIATION");
	json_array_end(j);
}

/* Of a row, the account above: rows come with parents before their children. */
static const char *parent_of(void *const *rows, size_t at)
{
	const Mu__ShareRow *s = rows[at];

	if (is_user(s))
		return s->account;
	for (size_t i = at; i-- > 0;) {
		const Mu__ShareRow *up = rows[i];

		if (!is_user(up) && up->depth < s->depth)
			return up->account;
	}
	return "";
}

/* The rows from FIRST_PRIVATE on are those of add_private_quotas. */
static int print_json(struct cli *c, const struct cli_args *args, const char *users, void *const *rows, size_t n,
		      size_t first_private)
{
	struct cli_model m = {0};
	int64_t total = 0;

	cli_model_begin_as(c, &m, "shares_reply");
	json_object(&m.json, "shares");
	json_array(&m.json, "shares");
	for (size_t i = 0; i < n; i++) {
		const Mu__ShareRow *s = rows[i];

		total += s->depth && s->shares != 2147483647u ? s->shares : 0;
		if (!wanted(args, users, s))
			continue;
		json_object(&m.json, NULL);
		if (i < first_private)
			put_share(&m.json, c, s, parent_of(rows, i));
		else
			put_private_share(&m.json, c, s);
		if (cli_args_has(args, OPT_share_quota))
			mu_quota_json(&m.json, "quotas", s->quota, s->n_quota);
		json_object_end(&m.json);
	}
	json_array_end(&m.json);
	json_number(&m.json, "total_shares", total);
	json_object_end(&m.json);
	return cli_model_end(&m);
}

static Mu__ShareRow *find_account(Mu__ShareRow *const *rows, size_t count, const char *account)
{
	for (size_t i = 0; i < count; i++)
		if (!is_user(rows[i]) && mu_same_text(rows[i]->account, account))
			return rows[i];
	return NULL;
}

/* PrivateData=usage hides an account's shares from its members, but not its quota. Appends a row for each such one. */
static int add_private_quotas(struct cli *c, Mu__ShareRow ***rows, size_t *count, struct mu_err *err)
{
	Mu__QuotaUse **uses = NULL;
	size_t use_count = 0, shown = *count;
	int rc = cli_query_rows(c, MU__WHAT__WHAT_QUOTAS, &mu__quota_use__descriptor, (void ***)&uses, &use_count, err);

	if (rc)
		return rc;
	Mu__ShareRow **all = mu_arena_alloc(&c->arena, (shown + use_count + 1) * sizeof *all);

	for (size_t i = 0; i < shown; i++)
		all[i] = (*rows)[i];
	for (size_t i = 0; i < use_count; i++) {
		if (uses[i]->has_used || !uses[i]->account)
			continue;
		Mu__ShareRow *row = find_account(all + shown, *count - shown, uses[i]->account);

		if (!row) {
			row = mu_arena_dup(&c->arena, &(Mu__ShareRow)MU__SHARE_ROW__INIT, sizeof *row);
			row->account = uses[i]->account;
			row->quota = mu_arena_alloc(&c->arena, (use_count - i) * sizeof *row->quota);
			all[(*count)++] = row;
		}
		row->quota[row->n_quota++] = uses[i];
	}
	*rows = all;
	return 0;
}

GET(nothing)
{
	(void)c;
	(void)out;
}

/* Empties the columns that the rows of add_private_quotas lack, so that a hidden figure does not show as zero. */
static void blank_private_columns(struct cli_format *format, struct mu_arena *arena)
{
	for (size_t i = 0; i < format->count; i++) {
		struct cli_column column = *format->item[i].column;

		if (is_quota_column(&column) || column.get == get_account || column.get == get_cluster)
			continue;
		column.get = get_nothing;
		format->item[i].column = mu_arena_dup(arena, &column, sizeof column);
	}
}

static int run(struct cli *c, const struct cli_args *args, bool first)
{
	struct cli_acct_style style = {0};
	struct cli_format format;
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};
	struct mu_err err = {0};
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_SHARES);
	void **rows;
	size_t n;
	int rc;

	const char *users = cli_with_login_names(&c->arena, cli_args_value(args, OPT_share_users));
	const char *text = cli_args_value(args, OPT_share_format);
	if (!text && cli_args_has(args, OPT_share_quota))
		text = "Account,QuotaTRES,QuotaEffective,QuotaUsed,QuotaBorrowed,QuotaLent,QuotaHomes";
	if (!text)
		text = mu_arena_printf(&c->arena, "Account,User,%sRawShares,NormShares,RawUsage,%s",
				       cli_args_has(args, OPT_share_partition) ? "Partition," : "",
				       cli_args_has(args, OPT_share_long)
					   ? "NormUsage,EffectvUsage,FairShare,LevelFS,GrpTRESMins,TRESRunMins"
					   : "EffectvUsage,FairShare");
	if (!cli_args_has(args, OPT_share_explain) && !cli_model_wanted(args)) /* These use the other rows too. */
		narrow_query(c, args, users, &ask);
	rc = cli_format_acct(&set, text, &c->arena, &format, &err);
	ask.has_with_quotas = ask.with_quotas =
	    !rc && (cli_args_has(args, OPT_share_quota) || shows_quotas(&format));
	if (!rc)
		cli_cluster_heading(c, args, first);
	if (!rc)
		rc = cli_take_at(c, args, &err);
	c->pin =
	    c->pin || cli_args_has(args, OPT_share_explain); /* The jobs are those of the same moment. */
	if (!rc)
		rc = cli_query_all(c, &ask, &mu__share_row__descriptor, &rows, &n, &err);
	if (rc)
		return cli_failed(c, &err);
	if (cli_args_has(args, OPT_share_explain))
		return cli_sshare_explain(c, args, (Mu__ShareRow *const *)rows, n);
	if (cli_args_has(args, OPT_mgr_parsable) || cli_args_has(args, OPT_mgr_parsable2))
		style =
		    (struct cli_acct_style){.delimiter = "|", .trail = cli_args_has(args, OPT_mgr_parsable)};
	size_t first_private = n;

	if (cli_args_has(args, OPT_share_quota) && add_private_quotas(c, (Mu__ShareRow ***)&rows, &n, &err))
		return cli_failed(c, &err);
	if (cli_model_wanted(args))
		return print_json(c, args, users, rows, n, first_private);
	if (c->verbose)
		say_asked(c, args);
	if (!cli_args_has(args, OPT_mgr_noheader))
		cli_acct_heading(&format, &style, &out);
	uint32_t *above = mu_arena_alloc(&c->arena, (n + 1) * sizeof *above); /* depths of the printed parents */
	int indent = 0;

	for (size_t i = 0; i < n; i++) {
		Mu__ShareRow row = *(Mu__ShareRow *)rows[i];
		struct cli_cell cell = {.share = &row, .cluster = c->conf.cluster, .arena = &c->arena};

		if (i == first_private)
			blank_private_columns(&format, &c->arena);
		while (indent && above[indent - 1] >= row.depth)
			indent--;
		if (!wanted(args, users, &row))
			continue;
		row.account = mu_arena_printf(&c->arena, "%*s%s", indent, "", row.account);
		cli_acct_row(&format, &style, &cell, &out);
		above[indent++] = row.depth;
	}
	fwrite(out.data ? (char *)out.data : "", 1, out.len, c->out);
	return 0;
}

int cli_sshare(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	int rc;

	if (cli_begin(c, argc, argv, false, &args, &rc))
		return rc;
	if (args.word_count) {
		cli_error(c, "Unrecognized option: %s", args.words[0]);
		return 1;
	}
	for (size_t i = 0; i < args.count; i++)
		args.given[i].value = cli_unquote(&c->arena, args.given[i].value);
	if (cli_args_has(&args, OPT_share_help_format)) {
		for (size_t i = 0; i < set.count; i++)
			fprintf(c->out, "%s%s", columns[i].name, i % 4 == 3 || i + 1 == set.count ? "\n" : " ");
		return 0;
	}
	return cli_each_cluster(c, &args, run);
}

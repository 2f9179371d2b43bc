/* See import_accounts.h. */
#include "cli/sacctmgr/import_accounts.h"

#include <string.h>
#include <strings.h>

#include "cli/client/message.h"
#include "cli/client/read_text.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/sacctmgr.h"

enum { TABLE_BYTES_MAX = 16 << 20 };

static size_t count_bars(const char *line)
{
	size_t count = 0;

	for (; *line; line++)
		count += *line == '|';
	return count;
}

static const char *next_cell(char **rest)
{
	char *cell = strsep(rest, "|");

	for (size_t len = strlen(cell); len && cell[len - 1] == ' '; len--)
		cell[len - 1] = 0;
	return cell + strspn(cell, " ");
}

static bool is_description(const char *column)
{
	return strncasecmp(column, "Descr", strlen("Descr")) == 0;
}

static bool fits_header(const char *row, const char *header)
{
	if (is_description(strrchr(header, '|') + 1))
		return count_bars(row) >= count_bars(header);
	return count_bars(row) == count_bars(header);
}

/* Appends the dump's line for one row of the table. */
static void convert_row(struct cli *c, const char *header, char *row, struct mu_buf *out)
{
	char *names = mu_arena_strdup(&c->arena, header);

	(void)strsep(&names, "|");
	mu_buf_printf(out, "QOS - '%s'", next_cell(&row));
	while (row) {
		const char *name = next_cell(&names);
		/* A description in the last column may contain the delimiter. */
		const char *value = !names && is_description(name) ? strsep(&row, "") : next_cell(&row);
		char quote = strchr(value, '\'') ? '"' : '\'';

		if (*value && strcasecmp(name, "ID") != 0)
			mu_buf_printf(out, ":%s=%c%s%c", name, quote, value, quote);
	}
}

/* The table as QOS lines of a dump, with the same line numbers. A second table may follow with the descriptions,
 * which Slurm does not print by default. */
static int convert_table(struct cli *c, const char *path, struct mu_buf *out, struct mu_err *err)
{
	const char *header = NULL;
	char *rest = NULL;
	int rc = cli_read_text(path, TABLE_BYTES_MAX, &c->arena, &rest, err);

	for (unsigned number = 1; !rc && rest; number++) {
		char *line = strsep(&rest, "\n");

		line += line[strspn(line, " \t|")] ? strspn(line, " \t") : strlen(line);
		if (*line && !header && strncasecmp(line, "Name|", strlen("Name|")) != 0)
			rc = mu_fail(err, MU_ESYNTAX,
				     "%s:%u: expected the header line of sacctmgr -P show qos", path, number);
		else if (*line && (!header || strncmp(line, "Name|Descr", strlen("Name|Descr")) == 0))
			header = line;
		else if (*line && !fits_header(line, header))
			rc = mu_fail(err, MU_ESYNTAX, "%s:%u: found %zu fields instead of %zu", path, number,
				     count_bars(line) + 1, count_bars(header) + 1);
		else if (*line)
			convert_row(c, header, line, out);
		mu_buf_str(out, "\n");
	}
	return rc || header ? rc : mu_fail(err, MU_ESYNTAX, "%s is empty; did sacctmgr fail?", path);
}

static void print_summary(const struct mgr *m, bool check_only)
{
	size_t accounts = 0, users = 0, qos = 0, updated = 0;

	for (size_t i = 0; i < m->changes; i++) {
		const Mu__AccountsChange *change = m->change[i];

		accounts += change->kind_case == MU__ACCOUNTS_CHANGE__KIND_ACCOUNT && change->account->create;
		users += change->kind_case == MU__ACCOUNTS_CHANGE__KIND_USER && change->user->create;
		qos += change->kind_case == MU__ACCOUNTS_CHANGE__KIND_QOS && change->qos->create;
		updated += change->kind_case == MU__ACCOUNTS_CHANGE__KIND_ASSOC && !change->assoc->create &&
			   strcmp(change->assoc->account ? change->assoc->account : "root", "root") != 0;
	}
	printf("Accounts: %zu accounts, %zu users and %zu QOS %s\n", accounts, users, qos,
	       check_only ? "are new" : "added");
	if (updated)
		printf("          %zu existing associations %s the shares and limits that the dump gives\n",
		       updated, check_only ? "would get" : "now have");
}

int mgr_import_accounts(struct cli *c, const char *dump, const char *qos_table, bool check_only,
			struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf qos_lines = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf undefined = {0};
	struct mgr *m = mu_arena_alloc(&c->arena, sizeof *m);
	struct cli_args none = {0};
	int rc = qos_table ? convert_table(c, qos_table, &qos_lines, err) : 0;

	m->cli = c;
	m->args = &none;
	m->line = MGR_IMPORT_LINE;
	rc = rc ? rc : mgr_load(m, err);
	rc = rc ? rc : mgr_read_import(m, dump, qos_table, (const char *)qos_lines.data, &undefined, err);
	rc = rc ? rc : mgr_send(m, check_only, err);
	if (!rc)
		print_summary(m, check_only);
	if (!rc && undefined.len)
		cli_warning(c, "%s does not define the QOS %s, so they have no limits or priority; add --qos",
			    dump, (char *)undefined.data);
	mgr_done(m);
	return rc;
}

/* cli/accounting/report_accounts.c: see report_accounts.h. */
#include "cli/accounting/report_accounts.h"

#include <string.h>

struct listing {
	const struct report_accounts *report;
	struct mu_map lines;   /* groups by account, user and QOS; a total has no user, and so comes first */
	struct mu_map by_user; /* without totals: the selected ones by user, and then as they were met */
	struct mu_buf key;
};

static void make_key(struct mu_buf *key, const char *account, const char *user, const char *qos)
{
	mu_buf_reset(key);
	mu_buf_add(key, account, strlen(account) + 1);
	mu_buf_add(key, user, strlen(user) + 1);
	mu_buf_add(key, qos, strlen(qos) + 1);
}

static void add_to_line(struct listing *l, const struct report_group *group, const char *account,
			const char *user, struct mu_arena *arena)
{
	make_key(&l->key, account, user, group->key[BY_QOS]);
	struct report_group *line = mu_map_get(&l->lines, l->key.data, l->key.len);

	if (!line) {
		line = mu_arena_alloc(arena, sizeof *line);
		memcpy(line->key, group->key, sizeof line->key);
		line->key[BY_ACCOUNT] = account;
		line->key[BY_USER] = user;
		mu_map_put(&l->lines, l->key.data, l->key.len, line);
	}
	report_add_group(l->report->sums, line, group);
}

static void keep_for_user(struct listing *l, struct report_group *line)
{
	uint8_t number[8];

	mu_put_be64(number, l->by_user.count);
	mu_buf_reset(&l->key);
	mu_buf_add(&l->key, line->key[BY_USER], strlen(line->key[BY_USER]) + 1);
	mu_buf_add(&l->key, number, sizeof number);
	mu_map_put(&l->by_user, l->key.data, l->key.len, line);
}

static void print_account(void *arg, const struct report_account *account, int depth)
{
	struct listing *l = arg;
	const uint8_t *key = (const uint8_t *)account->name;
	size_t len = strlen(account->name);
	struct report_group *line;

	while ((line = mu_map_seek(&l->lines, key, len, true, &key, &len)) &&
	       strcmp(line->key[BY_ACCOUNT], account->name) == 0) {
		if (l->report->without_totals)
			keep_for_user(l, line);
		else
			l->report->print(l->report->arg, line, *line->key[BY_USER] ? depth + 1 : depth);
	}
}

void report_print_accounts(const struct report_accounts *report, struct mu_arena *arena)
{
	struct listing l = {.report = report};
	const uint8_t *key = NULL;
	size_t count, len = 0;
	const struct report_group *groups = report_groups(report->sums, report->keys, arena, &count);

	for (const struct report_group *group = groups; group < groups + count; group++) {
		const struct report_account *account = report_tree_find(report->tree, group->key[BY_ACCOUNT]);

		if (*group->key[BY_USER] && !report->without_users)
			add_to_line(&l, group, account->name, group->key[BY_USER], arena);
		for (; account && !report->without_totals; account = account->parent)
			add_to_line(&l, group, account->name, "", arena);
	}
	report_tree_walk(report->tree, report->accounts, print_account, &l);
	for (const struct report_group *line;
	     (line = mu_map_seek(&l.by_user, key, len, key != NULL, &key, &len));)
		report->print(report->arg, line, 0);
	mu_map_clear(&l.lines);
	mu_map_clear(&l.by_user);
	mu_buf_free(&l.key);
}

/* See imported.h. */
#include "cli/format/imported.h"

#include <inttypes.h>
#include <string.h>

#include "cli/format/column.h"
#include "proto/value/tres.h"

static struct mu_tres parse(const char *list, struct mu_arena *arena)
{
	struct mu_tres tres = {0};

	if (list)
		(void)mu_tres_parse(list, arena, &tres, NULL);
	return tres;
}

uint64_t cli_imported_request(const Mu__JobRow *job, const char *name)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_tres asked = parse(job->imported->req_tres, &arena);

	return mu_tres_get(&asked, name);
}

void cli_imported_tres(const Mu__JobRow *job, bool held, const struct cli_cell *acct, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_tres tres = parse(held ? job->imported->alloc_tres : job->imported->req_tres, &arena);

	mu_buf_str(out, "");
	if (!acct)
		mu_tres_print(&tres, MU_TRES_BY_ID, false, out);
	for (size_t i = 0; acct && i < tres.count; i++) {
		mu_buf_printf(out, "%s%s=", i ? "," : "", tres.item[i].name);
		if (strcmp(tres.item[i].name, "mem") == 0)
			cli_put_mem(acct, out, tres.item[i].count);
		else
			mu_buf_printf(out, "%" PRIu64, tres.item[i].count);
	}
}

/* cli/scontrol/scontrol_common.c: helpers for all scontrol commands. */
#include "cli/scontrol/scontrol.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "cli/args/filter.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "cli/format/array.h"

bool scontrol_is_absent(struct scontrol *s, const char *verb, const struct scontrol_absent *list,
			size_t count, const char *word)
{
	for (size_t i = 0; i < count; i++) {
		if (strcasecmp(list[i].name, word) == 0) {
			cli_error(s->cli, "%s%s is not supported: %s", verb, list[i].name, list[i].why);
			return true;
		}
	}
	return false;
}

bool scontrol_is_key(const char *key, const char *name, size_t least)
{
	size_t len = strlen(key);

	return len >= least && strncasecmp(key, name, len) == 0;
}

const char *scontrol_refusal(const struct mu_err *err)
{
	return err->code == MU_EPERM ? mu_strerror(MU_EUSER) : err->text;
}

void scontrol_complain(const struct scontrol *s, const char *format, ...)
{
	va_list args;

	if (s->cli->quiet)
		return;
	va_start(args, format);
	cli_vmessage(s->cli, format, args);
	va_end(args);
}

static int compare_jobs(const void *a, const void *b)
{
	return cli_job_order(*(Mu__JobRow *const *)a, *(Mu__JobRow *const *)b);
}

int scontrol_load_jobs(struct scontrol *s, const struct cli_job_id *id, size_t ids, bool with_starts,
		       Mu__JobRow ***ret, size_t *ret_count, struct mu_err *err)
{
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_JOBS);
	void **rows;
	int rc;

	ask.has_with_starts = ask.with_starts = with_starts;
	size_t kept = 0;

	for (size_t i = 0; i < ids; i++)
		cli_filter_id(s->cli, &ask, &id[i]);
	rc = cli_query_all(s->cli, &ask, &mu__job_row__descriptor, &rows, ret_count, err);
	for (size_t i = 0; i < (rc ? 0 : *ret_count); i++) {
		rows[kept] = cli_job_named(&s->cli->arena, rows[i], id, ids);
		kept += rows[kept] != NULL;
	}
	if (!rc) {
		*ret_count = kept;
		if (kept)
			qsort(rows, kept, sizeof *rows, compare_jobs);
	}
	if (!rc && !kept)
		rc = mu_fail(err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
	*ret = (Mu__JobRow **)rows;
	return rc;
}

void scontrol_say_loaded(const struct scontrol *s, size_t count)
{
	char date[CLI_DATE_MAX];

	if (!s->cli->verbose || s->json)
		return;
	cli_date_print(s->cli->now_usec, date);
	fprintf(s->cli->out, "last_update_time=%s, records=%zu\n", date, count);
}

int scontrol_split_signed_nodes(struct mu_arena *arena, const char *list, char **more, char **less,
				struct mu_err *err)
{
	while (*list == '+' || *list == '-') {
		char **part = *list == '+' ? more : less;
		const char *end = ++list;

		for (bool in_range = false; *end && (in_range || *end != ','); end++)
			in_range = *end == '[' || (in_range && *end != ']');
		char *nodes = mu_arena_printf(arena, "%.*s", (int)(end - list), list);

		*part = *part ? mu_arena_printf(arena, "%s,%s", *part, nodes) : nodes;
		list = end + (*end == ',');
	}
	return *list ? mu_fail(err, MU_EINVAL, "give every node a + or -, or none") : 0;
}

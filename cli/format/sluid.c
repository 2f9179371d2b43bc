/* cli/format/sluid.c: see sluid.h. */
#include "cli/format/sluid.h"

#include <ctype.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/format/array.h"

enum { SLUID_LENGTH = sizeof(struct mu_sluid) - 1, DIGIT_BITS = 5 };

struct mu_sluid cli_job_sluid(const Mu__JobRow *job)
{
	return mu_sluid(job->id, cli_job_run(job));
}

static bool read_sluid(const char *text, uint64_t *ret)
{
	static const char digits[] = MU_SLUID_DIGITS;
	uint64_t number = 0;

	if (*text != 's' || strcspn(text, ".") != SLUID_LENGTH)
		return false;
	for (size_t i = 1; i < SLUID_LENGTH; i++) {
		const char *digit = strchr(digits, toupper((unsigned char)text[i]));

		if (!digit || number > UINT64_MAX >> DIGIT_BITS)
			return false;
		number = number << DIGIT_BITS | (uint64_t)(digit - digits);
	}
	*ret = number;
	return true;
}

int cli_job_id_or_sluid(struct mu_arena *arena, const char *text, struct cli_job_id *ret, struct mu_err *err)
{
	uint64_t number = 0;

	if (!read_sluid(text, &number))
		return cli_job_id_parse(arena, text, ret, err);
	const char *numeric = mu_arena_printf(arena, "%u%s", (uint32_t)number, text + SLUID_LENGTH);

	if (cli_job_id_parse(arena, numeric, ret, NULL))
		return mu_fail(err, MU_EJOBID, "Invalid job id %s", text);
	ret->has_run = true;
	ret->run = (uint32_t)(number >> 32);
	return 0;
}

int cli_sluid_resolve(struct cli *c, struct cli_job_id *id, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;
	void **rows = NULL;
	size_t count = 0;

	if (!id->has_run)
		return 0;
	query.has_what = query.has_slim = query.slim = true;
	query.what = MU__WHAT__WHAT_JOBS;
	query.job = &id->job;
	query.n_job = 1;
	int code = cli_query_all(c, &query, &mu__job_row__descriptor, &rows, &count, err);

	if (code && code != MU_EJOBID)
		return code;
	for (size_t i = 0; !code && i < count; i++) {
		if (!cli_id_names(id, rows[i]))
			continue;
		struct cli_job_id found = cli_job_id_of(&c->arena, rows[i]);

		found.has_step = id->has_step;
		found.step = id->step;
		*id = found;
		return 0;
	}
	return mu_fail(err, MU_EJOBID,
		       "Invalid job id %s: no job in the queue has this SLUID; see sacct --jobs",
		       mu_sluid(id->job, id->run).text);
}

int cli_job_id_resolve(struct cli *c, const char *text, struct cli_job_id *ret, struct mu_err *err)
{
	int code = cli_job_id_or_sluid(&c->arena, text, ret, err);

	return code ? code : cli_sluid_resolve(c, ret, err);
}

/* cli/web/views/search.c: see search.h. */
#include "cli/web/views/search.h"

#include <string.h>

#include "cli/client/query.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "proto/schema/account.pb-c.h"

static bool matches_text(const struct view_search *search, const char *text)
{
	if (!text)
		return false;
	return search->is_id ? strcmp(text, search->text) == 0 : strcasestr(text, search->text) != NULL;
}

/* PARENTS has the name of each account's parent. All accounts are below root, which would match every job. */
static bool is_below_match(const struct view_search *search, const struct mu_map *parents, size_t depth_max,
			   const char *account)
{
	for (size_t depth = 0; depth < depth_max; depth++) {
		account = mu_map_get_str(parents, account);
		if (!account || strcmp(account, "root") == 0)
			return false;
		if (matches_text(search, account))
			return true;
	}
	return false;
}

int view_search_init(struct view_search *search, struct web_request *r)
{
	MU_CLEANUP(mu_map_clear) struct mu_map parents = {0};
	Mu__AssocRow **assocs = NULL;
	size_t count = 0;

	search->text = web_query(r, "search");
	if (!search->text)
		return 0;
	search->is_id = !cli_job_id_parse(&r->arena, search->text, &search->id, NULL);
	if (cli_query_rows(&r->cli, MU__WHAT__WHAT_ASSOCS, &mu__assoc_row__descriptor, (void ***)&assocs,
			   &count, &r->err))
		return r->err.code;
	for (size_t i = 0; i < count; i++)
		if (assocs[i]->account && !assocs[i]->user && assocs[i]->parent)
			mu_map_put_str(&parents, assocs[i]->account, assocs[i]->parent);
	for (size_t i = 0; i < count; i++)
		if (assocs[i]->account && !assocs[i]->user &&
		    is_below_match(search, &parents, count, assocs[i]->account))
			mu_map_put_str(&search->accounts, assocs[i]->account, search);
	return 0;
}

void view_search_done(struct view_search *search)
{
	mu_map_clear(&search->accounts);
}

bool view_search_matches(const struct view_search *search, const Mu__JobRow *job)
{
	if (!search->text)
		return true;
	if (search->is_id && cli_id_names(&search->id, job))
		return true;
	if (search->is_id && job->replica && job->replica->service == search->id.job)
		return true;
	if (job->account && mu_map_get_str(&search->accounts, job->account))
		return true;
	return matches_text(search, cli_job_spec(job)->name) || matches_text(search, job->user) ||
	       matches_text(search, job->account);
}

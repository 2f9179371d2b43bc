/* cli/web/views/search.h: which jobs the parameter "search" names.
 *
 * A job ID names that job, array or service, and the jobs whose name, user or account is exactly that text. Any other
 * text may be a part of those. An account also stands for the accounts below it. */
#ifndef CLI_WEB_VIEWS_SEARCH_H
#define CLI_WEB_VIEWS_SEARCH_H

#include "cli/client/people.h"
#include "cli/web/core/request.h"
#include "proto/base/map.h"

struct view_search {
	const char *text; /* NULL: every job matches */
	bool is_id;
	struct cli_job_id id;
	struct mu_map accounts; /* those below one that matches */
};

/* SEARCH is zero-initialized, and needs view_search_done in any case. 0, or a code in r->err. */
int view_search_init(struct view_search *search, struct web_request *r);
void view_search_done(struct view_search *search);
bool view_search_matches(const struct view_search *search, const Mu__JobRow *job);

#endif

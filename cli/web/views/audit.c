/* cli/web/views/audit.c: see audit.h. */
#include "cli/web/views/audit.h"

#include "cli/client/ask.h"
#include "cli/history/life.h"
#include "cli/web/views/common.h"

enum { PAGE_ACTS = 50 };

int view_audit(struct web_request *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf acts = {0};
	struct view_period period = {0};
	Mu__Moment **rows = NULL;
	size_t count = 0;
	int64_t offset = 0;

	if (view_period(r, &period) || view_number(r, "offset", 0, INT32_MAX, &offset))
		return r->err.code;
	Mu__Query query = view_query_period(MU__WHAT__WHAT_ACTS, period);
	view_filter_users(r, &query);
	if (cli_query_all(&r->cli, &query, &mu__moment__descriptor, (void ***)&rows, &count, &r->err))
		return r->err.code;
	uint64_t pos = r->cli.pos;
	int64_t now_usec = r->cli.now_usec;
	size_t first = (size_t)offset < count ? (size_t)offset : 0;
	for (size_t i = first; i < count && i < first + PAGE_ACTS; i++) {
		mu_buf_str(&acts, acts.len ? "," : "");
		life_describe_act(&r->cli, rows[count - 1 - i], true, &acts);
	}
	r->cli.pos = pos; /* describing a change of configuration asks about other moments */
	r->cli.now_usec = now_usec;
	struct mu_json j = view_reply(r);
	json_unsigned(&j, "total", count);
	json_unsigned(&j, "offset", first);
	view_json_elements(&j, "acts", &acts);
	return 0;
}

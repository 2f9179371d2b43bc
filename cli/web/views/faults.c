/* cli/web/views/faults.c: see faults.h. */
#include "cli/web/views/faults.h"

#include "cli/history/interruptions.h"
#include "cli/history/suspects.h"
#include "cli/web/views/common.h"

typedef int (*report_fn)(struct cli *c, int64_t from_usec, int64_t to_usec, struct mu_json *json,
			 struct mu_err *err);

static int reply_with(struct web_request *r, report_fn report)
{
	struct view_period period = {0};

	if (view_period(r, &period))
		return r->err.code;
	struct mu_json j = view_reply(r);

	return report(&r->cli, period.from_usec, period.to_usec, &j, &r->err);
}

int view_interruptions(struct web_request *r)
{
	return reply_with(r, interruptions_report);
}

int view_suspects(struct web_request *r)
{
	return reply_with(r, suspects_report);
}

/* cli/client/pages.c: the log as the controllers give it, page by page, for muster log and muster events. */
#include <stdio.h>

#include "cli/client/ask.h"
#include "cli/client/pages.h"
#include "log/client/progress.h"
#include "proto/schema/reply.h"

enum { FOLLOW_MSEC = 20000, LATE_MSEC = 10000, PAGE_BYTES = 2 << 20 };

static int take_page(struct muster_pages *p, bool *ret_more, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__LogAsk ask = MU__LOG_ASK__INIT;
	Mu__Reply *reply;
	int rc;

	ask.has_from = ask.has_to = ask.has_max_bytes = ask.has_wait_msec = 1;
	ask.from = p->from;
	ask.to = p->to;
	ask.max_bytes = PAGE_BYTES;
	ask.wait_msec = p->follow ? FOLLOW_MSEC : 0;
	request.ask_case = MU__REQUEST__ASK_LOG;
	request.log = &ask;
	if (!p->follow)
		progress_resume();
	rc = p->follow ? cli_ask_within(p->cli, &request, FOLLOW_MSEC + LATE_MSEC, &reply, err)
		       : cli_ask(p->cli, &request, &reply, err);
	if (!p->follow)
		progress_pause();
	if (rc)
		return rc;
	if (reply->code)
		return mu_reply_error(reply, err);
	if (reply->answer_case != MU__REPLY__ANSWER_LOG)
		return mu_fail(err, MU_EPROTO, "The controller's reply has no log entries");
	if (reply->log->n_entry && reply->log->first > p->from)
		p->from = reply->log->first;
	rc = p->page(p->arg, reply->log, p->from, err);
	p->from += reply->log->n_entry;
	*ret_more = reply->log->n_entry > 0 && (!p->to || p->from <= p->to);
	return rc;
}

int muster_pages_read(struct muster_pages *p, struct mu_err *err)
{
	struct mu_arena page = {0}, keep;
	bool more = true;
	int rc = cli_open(p->cli, err);
	uint64_t first = p->from;

	progress_begin("Reading the log");
	progress_pause();
	while (!rc && (more || p->follow)) {
		progress_set(p->from - first, p->to > first ? p->to - first : 0);
		/* Each page in an arena of its own: a year of entries must not stay in memory. */
		keep = p->cli->arena;
		p->cli->arena = page;
		rc = take_page(p, &more, err);
		page = p->cli->arena;
		p->cli->arena = keep;
		mu_arena_reset(&page);
		if (fflush(p->cli->out)) /* whoever reads has gone */
			break;
	}
	progress_resume();
	progress_end();
	mu_arena_free(&page);
	return rc == MUSTER_PAGES_ENOUGH ? 0 : rc;
}

int muster_log_end(struct cli *c, uint64_t *ret, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__DigestAsk ask = MU__DIGEST_ASK__INIT;
	Mu__Reply *reply;
	int rc;

	request.ask_case = MU__REQUEST__ASK_DIGEST;
	request.digest = &ask;
	rc = cli_ask_done(c, &request, &reply, err);
	if (rc)
		return rc;
	if (reply->answer_case != MU__REPLY__ANSWER_DIGEST)
		return mu_fail(err, MU_EPROTO, "The controller's reply has no log position");
	*ret = reply->digest->pos;
	return 0;
}

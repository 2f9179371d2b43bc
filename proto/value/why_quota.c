/* proto/value/why_quota.c: see why_quota.h. */
#include "proto/value/why_quota.h"

#include <inttypes.h>
#include <string.h>

#include "proto/value/states.h"

/* "8 GPUs", or for a count that is not the FIRST of its sentence only the number. */
static void print_tres(const char *before, const Mu__QuotaUse *use, int64_t amount, bool first,
		       struct mu_buf *out)
{
	static const char *const units[][2] = {{"cpu", "CPU"}, {"node", "node"}, {"gres/gpu", "GPU"}};
	static const char typed_gpu[] = "gres/gpu:";
	const char *tres = use->tres ? use->tres : "?", *plural = why_plural((uint64_t)amount);
	char memory[32];

	if (strcmp(tres, "mem") == 0 && amount > 0) {
		mu_mem_print((uint64_t)amount, 0, memory);
		mu_buf_printf(out, "%s%s%s", before, memory, first ? " of memory" : "");
		return;
	}
	mu_buf_printf(out, "%s%" PRId64, before, amount);
	if (!first)
		return;
	for (size_t i = 0; i < sizeof units / sizeof *units; i++)
		if (strcmp(tres, units[i][0]) == 0) {
			mu_buf_printf(out, " %s%s", units[i][1], plural);
			return;
		}
	if (strncmp(tres, typed_gpu, strlen(typed_gpu)) == 0)
		mu_buf_printf(out, " %s GPU%s", tres + strlen(typed_gpu), plural);
	else
		mu_buf_printf(out, " of %s", tres);
}

static void print_amount(const char *before, const Mu__QuotaUse *use, int64_t amount, struct mu_buf *out)
{
	print_tres(before, use, amount, true, out);
}

static void print_number(const char *before, const Mu__QuotaUse *use, int64_t amount, struct mu_buf *out)
{
	print_tres(before, use, amount, false, out);
}

void why_print_owner(const char *account, struct mu_buf *out)
{
	if (*account)
		mu_buf_printf(out, "account %s", account);
	else
		mu_buf_str(out, "another account");
}

/* "vision has a quota of 4 GPUs" */
static void print_quota(const Mu__QuotaUse *use, struct mu_buf *out)
{
	mu_buf_printf(out, "%s", use->account ? use->account : "?");
	print_amount(" has a quota of ", use, use->quota, out);
	if (use->effective < use->quota)
		print_number(", which the quota of its parent account cuts to ", use, use->effective, out);
}

/* ---- obstacles ---- */

static void print_own_quota(const Mu__Obstacle *o, const Mu__QuotaUse *use, struct mu_buf *out)
{
	print_amount("It does not borrow, and needs ", use, o->requested, out);
	if (use->account) {
		mu_buf_str(out, ". Account ");
		print_quota(use, out);
	} else if (o->n_quota > 1) {
		mu_buf_str(out, ". Account ");
		print_quota(o->quota[1], out);
		print_number(", but those of the accounts below it leave ", use, use->effective, out);
	} else {
		mu_buf_printf(out, ". Its account has no quota of %s", use->tres ? use->tres : "that");
		print_amount(", and the quotas of others leave ", use, use->effective, out);
	}
	if (use->safe)
		print_number("; safe jobs use ", use, use->safe, out);
	if (use->safe && use->homes)
		mu_buf_printf(out, " on %s", use->homes);
	if (use->has_safe && use->safe + o->requested <= use->effective)
		mu_buf_str(out, ". The home nodes of that quota have no room for it");
	mu_buf_str(out, ".");
}

static void print_borrow_limit(const Mu__Obstacle *o, const Mu__QuotaUse *use, struct mu_buf *out)
{
	print_amount("It needs ", use, o->requested, out);
	mu_buf_str(out, ". Account ");
	print_quota(use, out);
	print_number(", and may borrow ", use, use->borrow_limit, out);
	mu_buf_str(out, " (BorrowTRES)");
	if (use->used)
		print_number("; its jobs use ", use, use->used, out);
	mu_buf_str(out, ".");
}

static void print_lend_limits(const Mu__Obstacle *o, struct mu_buf *out)
{
	print_amount("It needs ", o->quota[0], o->requested, out);
	if (o->has_to_borrow) {
		print_number(" and would have to borrow ", o->quota[0], o->to_borrow, out);
		print_number(o->borrowable ? ", but can borrow only " : ", but can borrow ", o->quota[0],
			     o->borrowable, out);
		mu_buf_str(out, " now, because");
	} else {
		mu_buf_str(out, " and would have to borrow, but");
	}
	mu_buf_str(out, " LendTRES keeps resources idle");
	for (size_t i = 0; i < o->n_quota; i++) {
		const Mu__QuotaUse *use = o->quota[i];

		if (use->has_kept)
			print_amount(i ? ", " : ": ", use, use->kept, out);
		else if (i)
			mu_buf_str(out, ",");
		mu_buf_printf(out, " for account %s", use->account ? use->account : "?");
	}
	mu_buf_str(out, ".");
}

void why_print_quota_obstacle(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (o->reason == REASON_AccountQuota)
		print_own_quota(o, o->quota[0], out);
	else if (o->reason == REASON_AccountBorrowLimit)
		print_borrow_limit(o, o->quota[0], out);
	else
		print_lend_limits(o, out);
}

const char *why_quota_remedy(const Mu__Obstacle *o)
{
	if (o->reason == REASON_AccountQuota && !o->job_count)
		return "--borrow=yes or scontrol update JobId={job} Borrow=yes, with which the job can be "
		       "preempted, or a request that fits the quota.";
	if (o->reason == REASON_AccountBorrowLimit && !o->job_count)
		return "A smaller request, or a higher QuotaTRES or BorrowTRES.";
	return NULL;
}

/* ---- the job's standing ---- */

static void print_figures(const Mu__QuotaUse *use, struct mu_buf *out)
{
	mu_buf_str(out, "Account ");
	print_quota(use, out);
	if (use->has_used)
		print_number("; it uses ", use, use->used, out);
	if (use->borrowed)
		print_number(", of which it has borrowed ", use, use->borrowed, out);
	if (use->lent)
		print_number(", and has lent ", use, use->lent, out);
	if (use->homes)
		mu_buf_printf(out, ". Its home nodes are %s", use->homes);
	mu_buf_str(out, ".\n");
}

static void print_victim(const Mu__WaitRow *w, const Mu__WaitJob *victim, const struct mu_zone *zone,
			 struct mu_buf *out)
{
	mu_buf_str(out, "      job ");
	why_print_id(victim, out);
	if (victim->account)
		mu_buf_printf(out, " of account %s", victim->account);
	if (victim->reclaim_usec) {
		mu_buf_str(out, " has its minimum run time");
		why_print_until(w, victim->reclaim_usec, zone, out);
		mu_buf_str(out, ", and must end by ");
	} else {
		mu_buf_str(out, " is in its grace time, and must end by ");
	}
	why_print_clock(w, victim->until_usec, zone, out);
	mu_buf_str(out, "\n");
}

static void print_reclaim_bars(const Mu__WaitRow *w, struct mu_buf *out)
{
	static const struct {
		Mu__ReclaimBar bar;
		const char *text;
	} bars[] = {
	    {MU__RECLAIM_BAR__RECLAIM_NOT_BORROWED, "are safe on their accounts' home nodes"},
	    {MU__RECLAIM_BAR__RECLAIM_REFUSES, "do not borrow (--borrow=no, srun or salloc)"},
	    {MU__RECLAIM_BAR__RECLAIM_OWN_ACCOUNT, "are safe under the same quota"},
	    {MU__RECLAIM_BAR__RECLAIM_WITHOUT_QUOTA, "use nothing that has a quota, or run in a reservation"},
	};
	size_t count = 0;

	if (!w->reclaim_bars)
		return;
	mu_buf_str(out, "It cannot reclaim what it needs, because ");
	for (size_t i = 0; i < sizeof bars / sizeof *bars; i++)
		if (w->reclaim_bars & bars[i].bar)
			mu_buf_printf(out, "%s %s", count++ ? ", and others" : "jobs in its way",
				      bars[i].text);
	if (!count)
		mu_buf_str(out, "the borrowers in its way are not on its account's home nodes");
	mu_buf_str(out, ".");
	for (size_t i = 0; i < w->n_away; i++)
		mu_buf_printf(out, "%s%s",
			      i ? ", " : " Quotas do not make up for nodes that are out of service: ",
			      w->away[i]->name);
	if (w->n_away && w->away_count > w->n_away)
		mu_buf_printf(out, " and %zu more", w->away_count - w->n_away);
	mu_buf_str(out, w->n_away ? ".\n" : "\n");
}

/* An account that has lent resources gets them back only for a job that fits the rest of its quota. */
static void print_too_large_to_reclaim(const Mu__WaitRow *w, struct mu_buf *out)
{
	for (size_t i = 0; i < w->n_quota && w->would_borrow && !w->within_quota_of; i++) {
		const Mu__QuotaUse *use = w->quota[i];
		int64_t left = use->effective - use->safe;

		if (!use->has_safe || !use->lent || left <= 0 || use->needed <= left)
			continue;
		print_amount("It cannot reclaim what is lent, because it needs ", use, use->needed, out);
		print_number(" and the quota has only ", use, left, out);
		mu_buf_str(out, " left.\n");
		return;
	}
}

void why_print_quota_standing(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	if (w->would_borrow && w->within_quota_of)
		mu_buf_printf(out, "It would borrow from other accounts below %s, which can reclaim it.\n",
			      w->within_quota_of);
	else if (w->would_borrow)
		mu_buf_str(out,
			   "It would be borrowing if it started now: jobs within their account's quota go "
			   "first, and can reclaim it.\n");
	else if (w->within_quota_of && w->in_place_of_lower)
		mu_buf_printf(out,
			      "It is within the quota of account %s without the jobs that it may preempt, "
			      "and so goes before jobs that borrow.\n",
			      w->within_quota_of);
	else if (w->within_quota_of)
		mu_buf_printf(out,
			      "It is within the quota of account %s, and so goes before jobs that borrow.\n",
			      w->within_quota_of);
	if (w->lacks_homes)
		mu_buf_str(
		    out,
		    "The quota is large enough for it, but the home nodes have no room for it, even without "
		    "the borrowers.\n");
	print_reclaim_bars(w, out);
	const Mu__Obstacle *first = w->n_obstacle && w->reason == REASON_AccountQuota ? w->obstacle[0] : NULL;
	bool has_told_figures = w->n_quota == 1 && first && first->n_quota && first->quota[0]->account;

	for (size_t i = 0; i < w->n_quota && !has_told_figures; i++)
		print_figures(w->quota[i], out);
	print_too_large_to_reclaim(w, out);
	if (!w->reclaims)
		return;
	mu_buf_printf(out,
		      "It reclaims resources from borrowing jobs, and waits for their minimum run time and "
		      "grace time%s\n",
		      w->n_victim ? ":" : ".");
	for (size_t i = 0; i < w->n_victim; i++)
		print_victim(w, w->victim[i], zone, out);
}

static void print_reclaim(const Mu__JobRow *job, const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_str(out, "It is borrowing, and is being reclaimed for the quota of ");
	why_print_owner(job->reclaimed_for, out);
	mu_buf_str(out, job->reclaim_usec ? ". Its minimum run time ends at " : ". Its grace time ends at ");
	why_print_date(job->reclaim_usec ? job->reclaim_usec : job->preempt_end_usec, zone, out);
	mu_buf_str(out, ".\n");
}

void mu_why_borrowing(const Mu__JobRow *job, const struct mu_zone *zone, struct mu_buf *out)
{
	if (job->state != JOB_RUNNING)
		return;
	if (job->reclaimed_for)
		print_reclaim(job, zone, out);
	else if (job->borrowing)
		mu_buf_str(out, "It is borrowing, because it is not wholly on its account's home nodes. A "
				"job that fits on its own can reclaim it.\n");
	else if (job->has_borrowing)
		mu_buf_str(out, "It is not borrowing, so it cannot be reclaimed.\n");
	for (size_t i = 0; job->has_borrowing && i < job->n_quota; i++)
		print_figures(job->quota[i], out);
}

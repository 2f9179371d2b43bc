/* See quota_words.h. */
#include "tests/sched/runner/quota_words.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sched/policy/borrowing.h"
#include "sched/state/account.h"

bool story_is_borrowing(struct story *s, uint32_t id)
{
	return sch__is_borrowing(sch__ledger_open(s->h.st, &s->arena), sch__job(s->h.st, id));
}

static bool expect_use(struct story *s, char **word, const Mu__QuotaUse *use)
{
	const struct {
		const char *key;
		int64_t value;
	} fields[] = {{"effective", use->effective},
		      {"used", use->used},
		      {"borrowed", use->borrowed},
		      {"lent", use->lent}};

	for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
		const char *expected = story_value(word, fields[i].key);

		if (expected && strtoll(expected, NULL, 10) != fields[i].value)
			return wrong(s, "%s of %s is %" PRId64 " instead of %s", fields[i].key, word[0],
				     fields[i].value, expected);
	}
	return true;
}

bool expect_quota(struct story *s, char **word)
{
	const struct sch_assoc *assoc =
	    word[0] && word[1] ? sch__assoc_at(s->h.st, word[0], NULL, NULL) : NULL;
	Mu__QuotaUse **use = NULL;

	if (!assoc)
		return wrong(s, "name an account and a TRES");
	struct sch_ledger *ledger = sch__ledger_open(s->h.st, &s->arena);
	size_t count = sch__quota_uses(ledger, assoc, &use);

	for (size_t i = 0; i < count; i++)
		if (strcmp(use[i]->tres, word[1]) == 0)
			return expect_use(s, word, use[i]);
	return wrong(s, "%s has no quota of %s", word[0], word[1]);
}

static void print_time(const struct story *s, int64_t usec)
{
	if (usec)
		printf(" %" PRId64, (usec - s->start_usec) / SCH_USEC);
	else
		fputs(" -", stdout);
}

static void print_job(const struct story *s, struct sch_ledger *ledger, const struct sch_job *job)
{
	const struct sch_reclaim *reclaim = &job->run->reclaim;

	printf("job %u %s %s", job->id, sch__is_borrowing(ledger, job) ? "yes" : "no",
	       reclaim->account ? reclaim->account->text : "-");
	print_time(s, reclaim->due_usec ? reclaim->due_usec : job->run->preempt_usec);
	print_time(s, reclaim->due_usec ? reclaim->due_usec + reclaim->grace_sec * SCH_USEC
					: job->run->preempt_end_usec);
	putchar('\n');
}

bool show_quotas(struct story *s)
{
	const struct sch_state *st = s->h.st;
	struct sch_ledger *ledger = sch__ledger_open(st, &s->arena);
	uint64_t id = 0;

	for (uint32_t i = 0; i < st->accounts.tree_count; i++) {
		Mu__QuotaUse **use = NULL;
		size_t count = sch__quota_uses(ledger, st->accounts.tree[i], &use);

		for (size_t k = 0; k < count; k++)
			printf("quota %s %s %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 "\n",
			       st->accounts.tree[i]->row->account, use[k]->tres, use[k]->effective,
			       use[k]->used, use[k]->borrowed, use[k]->lent);
	}
	for (const struct sch_job *job; (job = mu_map_next_u64(&st->living, id + 1, &id));)
		print_job(s, ledger, job);
	puts(".");
	fflush(stdout);
	return true;
}

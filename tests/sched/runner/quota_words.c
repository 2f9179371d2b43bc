/* See quota_words.h. */
#include "tests/sched/runner/quota_words.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sched/backfill/victim_list.h"
#include "sched/quota_report.h"
#include "sched/state/account.h"

bool story_is_borrowing(struct story *s, uint32_t id)
{
	return sch_quota_report_job(sch_quota_report(s->h.st, &s->arena), id) == SCH_QUOTA_BORROWING;
}

static const char *homes_of(const Mu__QuotaUse *use)
{
	return use->homes ? use->homes : "-";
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
	const char *homes = story_value(word, "homes");

	if (homes && strcmp(homes, homes_of(use)) != 0)
		return wrong(s, "the homes of %s are %s instead of %s", word[0], homes_of(use), homes);
	return true;
}

bool expect_quota(struct story *s, char **word)
{
	Mu__QuotaUse **use = NULL;

	if (!word[0] || !word[1])
		return wrong(s, "name an account and a TRES");
	size_t count = sch_quota_report_all(sch_quota_report(s->h.st, &s->arena), &use);

	for (size_t i = 0; i < count; i++)
		if (strcmp(use[i]->account, word[0]) == 0 && strcmp(use[i]->tres, word[1]) == 0)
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

	printf("job %u %s %s", job->id,
	       sch_quota_report_job(ledger, job->id) == SCH_QUOTA_BORROWING ? "yes" : "no",
	       reclaim->account ? reclaim->account->text : "-");
	print_time(s, reclaim->due_usec ? reclaim->due_usec : job->run->preempt_usec);
	print_time(s, reclaim->due_usec ? reclaim->due_usec + reclaim->grace_sec * SCH_USEC
					: job->run->preempt_end_usec);
	for (const struct sch_alloc *a = job->run->alloc; a < job->run->alloc + job->run->alloc_count; a++)
		if (a->node)
			printf(" %s/%u/%" PRIu64 "/%" PRId64, a->name->text, a->cpus, a->mem_mib,
			       sch__alloc_amounts(a).gpus);
	putchar('\n');
}

bool show_quotas(struct story *s)
{
	const struct sch_state *st = s->h.st;
	struct sch_ledger *ledger = sch_quota_report(st, &s->arena);
	Mu__QuotaUse **use = NULL;
	size_t count = sch_quota_report_all(ledger, &use);
	uint64_t id = 0;

	for (size_t i = 0; i < count; i++)
		printf("quota %s %s %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %s\n", use[i]->account,
		       use[i]->tres, use[i]->effective, use[i]->used, use[i]->borrowed, use[i]->lent,
		       homes_of(use[i]));
	for (const struct sch_job *job; (job = mu_map_next_u64(&st->living, id + 1, &id));)
		print_job(s, ledger, job);
	puts(".");
	fflush(stdout);
	return true;
}

/* sched/backfill/replica_victims.c: see replica_victims.h. */
#include "sched/backfill/replica_victims.h"

#include <stdlib.h>

#include "sched/backfill/memo.h"
#include "sched/state/service.h"

enum { LAST_REPLICA_LOSS_SEC = 7 * 24 * 3600 };

int64_t sch__replica_loss_usec(const struct sch_state *st, const struct sch_job *job)
{
	const struct sch_job *service = sch__service(st, job->rare->replica->service);

	if (!service || !sch__replica_is_listed(job))
		return 0;
	for (const struct sch_job *other = NULL; (other = sch__replica_next(st, service->id, other));)
		if (other != job && sch__replica_is_listed(other) && !other->run->reclaim.due_usec)
			return service->rare->service->start_sec * SCH_USEC;
	return LAST_REPLICA_LOSS_SEC * SCH_USEC;
}

/* Adds LOAD to what the replicas of its account have in SUMS, if that stays within the quota. */
static bool add_if_fits(const struct sch_ledger *ledger, int64_t *sums, const struct sch_quota_load *load)
{
	if (!load->leaf || !load->leaf->guarantees || !(load->leaf->names & load->uses))
		return false;
	int64_t *sum = sch__ledger_row(ledger, sums, load->leaf);
	struct sch_quota_load total = *load;

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		total.amount[t] += sum[t];
	if (!sch__ledger_fits_idle(ledger, load->leaf, &total))
		return false;
	memcpy(sum, total.amount, ledger->tree->tres_count * sizeof *sum);
	return true;
}

/* The replicas that fit, by their keys in the index of services. */
struct serving {
	uint64_t *key;
	size_t count;
};

static void find_serving(struct sch_cycle *c, struct serving *ret)
{
	int64_t *sums = sch__ledger_table(c->ledger);
	struct mu_map_walk walk;
	uint64_t key = 0;

	ret->key = mu_arena_reserve(c->arena, c->st->services.count * sizeof *ret->key);
	mu_map_walk_from_u64(&walk, &c->st->services, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));) {
		const Mu__Replica *replica = job->rare->replica;

		if (!replica || replica->withdrawn_usec || !sch__replica_runs(job) || !job->run->holding)
			continue;
		if (add_if_fits(c->ledger, sums, &job->run->holding->load))
			ret->key[ret->count++] = key;
	}
}

static int by_key(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

bool sch__is_serving_within_quota(struct sch_cycle *c, const struct sch_job *job)
{
	if (!sch__rare(job)->replica)
		return false;
	struct serving *serving = SCH_MEMO(c, struct serving, SCH_ASK_SERVING_REPLICAS);
	uint64_t key = sch__service_key(job->rare->replica->service, job->id);

	if (!serving->key)
		find_serving(c, serving);
	return bsearch(&key, serving->key, serving->count, sizeof key, by_key) != NULL;
}

/* sched/policy/limit_reason.c: see limit_reason.h. */
#include "sched/policy/limit_reason.h"

#include "sched/state/account.h"

/* The order of the six reasons that each limit by resource has in states.def. */
enum { OF_CPUS, OF_MEMORY, OF_NODES, OF_GRES, OF_BILLING, OF_OTHERS };

struct reasons {
	uint16_t assoc, qos;
};

static const struct reasons first_reasons[SCH_LIMITS] = {
#define MU_LIMIT_PLAIN(id, field, owners, names, heading, width, kind, assoc_reason, qos_reason, ...) \
	[SCH_LIMIT_##id] = {REASON_##assoc_reason, REASON_##qos_reason},
#define MU_LIMIT_TRES(id, field, owners, names, heading, width, assoc_reason, qos_reason, ...) \
	[SCH_LIMIT_##id] = {REASON_##assoc_reason, REASON_##qos_reason},
#include "proto/value/limits.def"
};

static const struct reasons license_reasons[SCH_LIMITS] = {
#define MU_LICENSE_REASONS(id, assoc, qos) [SCH_LIMIT_##id] = {REASON_##assoc, REASON_##qos},
#include "proto/value/limit_reasons.def"
};

static const uint16_t renamed_reasons[SCH_LIMITS] = {
#define MU_RENAMED_REASONS(id, qos) [SCH_LIMIT_##id] = REASON_##qos,
#include "proto/value/limit_reasons.def"
};

static uint32_t reason_at(const struct sch_spot *s, struct reasons reasons)
{
	return s->kind == 'A' ? reasons.assoc : reasons.qos;
}

static uint32_t kind_of(const struct sch_state *st, uint32_t tres)
{
	switch (tres) {
	case SCH_TRES_CPU:
		return OF_CPUS;
	case SCH_TRES_MEM:
		return OF_MEMORY;
	case SCH_TRES_NODE:
		return OF_NODES;
	case SCH_TRES_BILLING:
		return OF_BILLING;
	default:
		return strncmp(st->accounts.tres_name[tres], "gres/", strlen("gres/")) == 0 ? OF_GRES
											    : OF_OTHERS;
	}
}

uint32_t sch__limit_reason(const struct sch_state *st, const struct sch_spot *s, uint32_t limit,
			   uint32_t tres)
{
	uint32_t first = reason_at(s, first_reasons[limit]);

	if (tres == SCH_TRES_MAX)
		return first;
	if (!sch__since(st, SCH_LEVEL_LIMIT_REASONS))
		return first + kind_of(st, tres);
	uint32_t of_license = reason_at(s, license_reasons[limit]);

	if (of_license && st->accounts.policy.licences >> tres & 1)
		return of_license;
	if (renamed_reasons[limit])
		first = renamed_reasons[limit];
	return first + kind_of(st, tres);
}

bool sch__is_minimum_reason(uint32_t reason)
{
	uint32_t first = first_reasons[SCH_LIMIT_MIN_TRES_JOB].qos;

	return (reason >= first && reason <= first + OF_OTHERS) ||
	       reason == license_reasons[SCH_LIMIT_MIN_TRES_JOB].qos;
}

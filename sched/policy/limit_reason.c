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

/* Slurm has none for MaxTRESPerNode. */
static const struct reasons license_reasons[SCH_LIMITS] = {
    [SCH_LIMIT_GRP_TRES] = {REASON_AssocGrpLicense, REASON_QOSGrpLicense},
    [SCH_LIMIT_GRP_TRES_MINS] = {REASON_AssocGrpLicenseMinutes, REASON_QOSGrpLicenseMinutes},
    [SCH_LIMIT_GRP_TRES_RUN_MINS] = {REASON_AssocGrpLicenseRunMinutes, REASON_QOSGrpLicenseRunMinutes},
    [SCH_LIMIT_MAX_TRES_JOB] = {REASON_AssocMaxLicensePerJob, REASON_QOSMaxLicensePerJob},
    [SCH_LIMIT_MAX_TRES_MINS_JOB] = {REASON_AssocMaxLicenseMinutesPerJob, REASON_QOSMaxLicenseMinutesPerJob},
    [SCH_LIMIT_MAX_TRES_USER] = {.qos = REASON_QOSMaxLicensePerUser},
    [SCH_LIMIT_MAX_TRES_ACCOUNT] = {.qos = REASON_MaxLicensePerAccount},
    [SCH_LIMIT_MAX_TRES_RUN_MINS_USER] = {.qos = REASON_MaxLicenseRunMinsPerUser},
    [SCH_LIMIT_MAX_TRES_RUN_MINS_ACCOUNT] = {.qos = REASON_MaxLicenseRunMinsPerAccount},
    [SCH_LIMIT_MIN_TRES_JOB] = {.qos = REASON_QOSMinLicense},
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
	if (limit == SCH_LIMIT_MAX_TRES_RUN_MINS_USER)
		first = REASON_MaxCpuRunMinsPerUser;
	if (limit == SCH_LIMIT_MAX_TRES_RUN_MINS_ACCOUNT)
		first = REASON_MaxCpuRunMinsPerAccount;
	return first + kind_of(st, tres);
}

/* cli/history/services.h: finds services with their replicas. These functions block. */
#ifndef CLI_HISTORY_SERVICES_H
#define CLI_HISTORY_SERVICES_H

#include "cli/client/cli.h"

/* The rows are in the arena of the struct cli that fetched them. */
struct cli_service {
	const Mu__JobRow *job;
	const Mu__JobRow **replica; /* those that have not ended, oldest first */
	size_t replica_count;
	uint32_t ready_count, wanted;
	Mu__ServiceCondition condition;
};

struct cli_services {
	struct cli_service *service;
	size_t count;
};

/* The services of user *UID that the caller may see, or those of all users if that is NULL. */
int cli_services_fetch(struct cli *c, const uint32_t *uid, struct cli_services *ret, struct mu_err *err);
/* Finds the service with this ID. MU_EJOBID if it has ended or is hidden from the caller. */
int cli_service_fetch(struct cli *c, uint32_t id, struct cli_service *ret, struct mu_err *err);
/* Whether the service JOB, which is in CONDITION, is down or has lacked replicas for long. It does not block. */
bool cli_service_is_in_trouble(const Mu__JobRow *job, Mu__ServiceCondition condition, int64_t now_usec);

#endif

/* cli/history/services.h: `muster services`, and the same facts for muster why and muster forward. The functions that ask block. */
#ifndef CLI_HISTORY_SERVICES_H
#define CLI_HISTORY_SERVICES_H

#include "cli/client/cli.h"

/* The rows are in the arena of the struct cli that fetched them. */
struct cli_service {
	const Mu__JobRow *job;
	const Mu__JobRow **replica; /* those that have not ended, oldest first */
	size_t replica_count, ready_count;
};

/* Finds the service with this ID, which user UID has submitted. MU_EJOBID if it has ended or is hidden from the caller. */
int cli_service_fetch(struct cli *c, uint32_t uid, uint32_t id, struct cli_service *ret, struct mu_err *err);

int muster_services(struct cli *c, size_t count, char **words);

#endif

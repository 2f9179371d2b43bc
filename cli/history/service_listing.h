/* cli/history/service_listing.h: the outputs of `muster services`. */
#ifndef CLI_HISTORY_SERVICE_LISTING_H
#define CLI_HISTORY_SERVICE_LISTING_H

#include "cli/history/services.h"

void cli_services_print(struct cli *c, const struct cli_services *all);
/* Returns the exit code. */
int cli_services_print_json(struct cli *c, const struct cli_services *all);
void cli_service_print_addresses(struct cli *c, const struct cli_service *service);
void cli_service_print_revisions(struct cli *c, const struct cli_service *service);

#endif

/* cli/accounting/report_tres.h: the TRES that a report shows. */
#ifndef CLI_ACCOUNTING_REPORT_TRES_H
#define CLI_ACCOUNTING_REPORT_TRES_H

#include "cli/accounting/report_request.h"

/* Settles them, once the rows are loaded. 0, or a sentence with the valid names. */
int report_choose_tres(struct sreport *s, struct mu_err *err);
/* Warns of each TRES that has a cost and no line. */
void report_warn_of_missing_costs(const struct sreport *s);
/* Warns of each TRES of which only a part has a price. */
void report_warn_of_missing_prices(const struct sreport *s);

#endif

/* cli/accounting/report_idle.h: which reports charge the idle time of reservations, and warnings where none does. */
#ifndef CLI_ACCOUNTING_REPORT_IDLE_H
#define CLI_ACCOUNTING_REPORT_IDLE_H

#include "cli/accounting/report_request.h"

/* Whose charges the report S includes. */
enum report_payers report_idle_payers(const struct sreport *s);
/* Warns of idle time that nobody is charged for, and of costs that this report has no line for. */
void report_warn_of_idle_time(const struct sreport *s);

#endif

/* cli/history/period.h: the options --from and --to of the reports on job records. */
#ifndef CLI_HISTORY_PERIOD_H
#define CLI_HISTORY_PERIOD_H

#include "cli/client/cli.h"

#define PERIOD_DEFAULT_USEC (30 * INT64_C(86400000000))

/* If TO is NULL the period ends now, and if FROM is NULL it lasts 30 days. */
int period_parse(const char *from, const char *to, int64_t *ret_from_usec, int64_t *ret_to_usec,
		 struct mu_err *err);

#endif

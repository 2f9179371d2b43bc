/* cli/accounting/report_format.h: a report's columns and their widths. */
#ifndef CLI_ACCOUNTING_REPORT_FORMAT_H
#define CLI_ACCOUNTING_REPORT_FORMAT_H

#include "cli/accounting/report_request.h"

/* Sets the format of S. Call it again once the rows are loaded, for the widths and the sizes. 0 or a sentence. */
int report_read_format(struct sreport *s, struct mu_err *err);

#endif

/* The fields that sreport's format= accepts. */
#ifndef CLI_ACCOUNTING_REPORT_COLUMNS_H
#define CLI_ACCOUNTING_REPORT_COLUMNS_H

#include "cli/accounting/sreport.h"
#include "cli/format/column.h"

extern const struct cli_column report_columns[];
extern const size_t report_column_count;

/* The total of a line of a job report. */
int64_t report_sum_sizes(const int64_t *size, size_t count);

#endif

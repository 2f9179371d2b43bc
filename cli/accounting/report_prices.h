/* cli/accounting/report_prices.h: sreport's price file, and what each row of usage costs.
 *
 * Costs are whole hundredths of the currency. They are rounded once for each account, user, QOS and TRES, and every
 * line of a report is a sum of those amounts. So lines add up to the same bill however they are grouped. */
#ifndef CLI_ACCOUNTING_REPORT_PRICES_H
#define CLI_ACCOUNTING_REPORT_PRICES_H

#include "cli/accounting/sreport.h"

/* A price from a moment on, until the next line of the same TRES and QOS. */
struct report_price {
	int64_t from_usec;
	const char *tres,
	    *qos;      /* in lower case; an empty QOS stands for all that have no price of their own */
	int64_t micro; /* millionths, for a TRES-hour */
	size_t line;
};

struct report_prices {
	const char *path;
	struct report_price *price; /* by time */
	size_t count;
	int64_t *from_usec; /* of each, for report_rows_load */
};

/* Reads lines of "DATE TRES PRICE [QOS]" in any order, into the arena. 0, or a sentence with the line's number. */
int report_prices_read(struct cli *c, const char *path, struct report_prices *ret, struct mu_err *err);

/* Refuses a TRES or QOS that the cluster does not know, and names those that it does. */
int report_prices_check(struct cli *c, const struct report_prices *prices, const struct report_rows *rows,
			struct mu_err *err);

/* Whether element INDEX of ROW's `used` has no price at USEC, although the file prices that TRES at another time, in
 * another QOS or for another type. */
bool report_prices_lack(const struct report_prices *prices, const Mu__UsageRow *row, size_t index,
			int64_t usec);

/* Fills in ROWS->cost. The cost of gres/NAME includes that of each of its types, as its usage does. */
void report_prices_apply(const struct report_prices *prices, struct report_rows *rows,
			 struct mu_arena *arena);

#endif

/* cli/history/exact_tail.h: the exact upper tail of a sum of independent hypergeometric variables. Pure. */
#ifndef CLI_HISTORY_EXACT_TAIL_H
#define CLI_HISTORY_EXACT_TAIL_H

#include <stddef.h>
#include <stdint.h>

/* DRAWN of TOTAL items are drawn without replacement. MARKED of all are marked, and OBSERVED of those drawn. */
struct draw {
	uint32_t total, marked, drawn, observed;
};

/* The probability that the draws together yield at least as many marked items as were observed. It may underflow
 * to 0. The cost is at most the number observed times the number drawn. */
double exact_tail(const struct draw *draws, size_t count);

#endif

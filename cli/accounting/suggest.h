/* cli/accounting/suggest.h: a --time and a --mem for a job, from its user's similar runs. seff(1) has the rules. */
#ifndef CLI_ACCOUNTING_SUGGEST_H
#define CLI_ACCOUNTING_SUGGEST_H

#include "cli/client/ask.h"
#include "proto/value/json.h"

struct suggestion {
	uint32_t runs;		   /* that it rests on */
	int64_t time_sec, mem_mib; /* 0: none. Memory is per node */
};

/* Asks the controllers for the runs. */
int suggestion_find(struct cli *c, const Mu__JobRow *job, struct suggestion *ret, struct mu_err *err);
/* Prints one line, or nothing if there is no suggestion. */
void suggestion_print(const struct suggestion *s);
void suggestion_json(struct mu_json *j, const struct suggestion *s);

#endif

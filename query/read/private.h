/* query/read/private.h: interface of private.c. */
#ifndef QUERY_READ_PRIVATE_H
#define QUERY_READ_PRIVATE_H

#include "query/read/answer.h"

/* What PrivateData hides from people who are no operators. */
bool answer_hides(const struct answer *a, unsigned private_bit);
/* Walks the deleted rows of KIND after the query's page key, whoever asks. SINK gets each row's key followed by a NUL and
 * the position of the deletion. */
int answer_each_deleted(struct answer *a, uint8_t kind, source_sink sink, void *arg);

#endif

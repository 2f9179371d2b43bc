/* query/read/gpus.h: the answer of muster gpus, as far as the caller may see it. */
#ifndef QUERY_READ_GPUS_H
#define QUERY_READ_GPUS_H

#include "query/read/answer.h"

int answer_gpus(struct answer *a);

#endif

/* proto/config/rate_limit.h: the rl_ words of SlurmctldParameters, which limit each user's requests. */
#ifndef PROTO_CONFIG_RATE_LIMIT_H
#define PROTO_CONFIG_RATE_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/config/keys.h"

/* A user's bucket holds at most BUCKET_SIZE tokens and gains REFILL_RATE every REFILL_PERIOD_SEC. */
struct mu_rate_limit {
	bool enabled;
	int64_t bucket_size, refill_rate, refill_period_sec;
	int64_t table_size;   /* users with a bucket of their own */
	int64_t log_freq_sec; /* between messages about one user; 0: every refusal; -1: none */
};

/* 0, or an error that names the word; RET then
 * has the limit switched off. */
int mu_rate_limit_parse(const Mu__Config *config, struct mu_rate_limit *ret, struct mu_err *err);
/* Whether WORD is one of the numbers that it reads. */
bool mu_rate_limit_has_number(enum mu_conf_word word);

#endif

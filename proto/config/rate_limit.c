/* proto/config/rate_limit.c: see rate_limit.h. */
#include "proto/config/rate_limit.h"

#include <stddef.h>
#include <string.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/value/units.h"

static const struct number {
	enum mu_conf_word word;
	size_t offset;
	int64_t least;
} numbers[] = {
    {MU_WORD_SlurmctldParameters_rl_bucket_size, offsetof(struct mu_rate_limit, bucket_size), 1},
    {MU_WORD_SlurmctldParameters_rl_refill_rate, offsetof(struct mu_rate_limit, refill_rate), 1},
    {MU_WORD_SlurmctldParameters_rl_refill_period, offsetof(struct mu_rate_limit, refill_period_sec), 1},
    {MU_WORD_SlurmctldParameters_rl_table_size, offsetof(struct mu_rate_limit, table_size), 1},
    {MU_WORD_SlurmctldParameters_rl_log_freq, offsetof(struct mu_rate_limit, log_freq_sec), -1},
};

bool mu_rate_limit_has_number(enum mu_conf_word word)
{
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		if (numbers[i].word == word)
			return true;
	return false;
}

int mu_rate_limit_parse(const Mu__Config *config, struct mu_rate_limit *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	int code = 0;

	for (const struct number *n = numbers; n < numbers + sizeof numbers / sizeof *n; n++) {
		const struct mu_conf_word_row *row = &mu_conf_words[n->word];
		char *rest = mu_arena_strdup(&arena, mu_conf_text(config, row->key));
		int64_t *member = (int64_t *)((char *)ret + n->offset);

		*member = row->fallback;
		for (char *value; !code && (value = strsep(&rest, ","));)
			if (strcasecmp(strsep(&value, "="), row->name) == 0)
				code = mu_number_parse(row->name, value ? value : "", n->least, INT32_MAX,
						       member, err);
	}
	ret->enabled = !code && mu_conf_SlurmctldParameters_rl_enable(config);
	return code;
}

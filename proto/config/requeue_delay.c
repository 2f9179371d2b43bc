/* proto/config/requeue_delay.c: see requeue_delay.h. */
#include "proto/config/requeue_delay.h"

#include <string.h>
#include <strings.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/value/units.h"

int64_t mu_requeue_delay_sec(const char *auth_info, bool *ret_ignored)
{
	static const char key[] = "cred_expire=";
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char *rest = mu_arena_strdup(&arena, auth_info);
	int64_t seconds = MU_REQUEUE_DELAY_SEC;

	for (const char *word; (word = strsep(&rest, ","));) {
		if (strncasecmp(word, key, strlen(key)) != 0)
			continue;
		if (mu_number_parse(key, word + strlen(key), 0, MU_REQUEUE_DELAY_SEC, &seconds, NULL) &&
		    ret_ignored)
			*ret_ignored = true;
	}
	return seconds;
}

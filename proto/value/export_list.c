/* proto/value/export_list.c: see export_list.h. */
#include "proto/value/export_list.h"

#include <string.h>
#include <strings.h>

const char *mu_export_next(const char *list, struct mu_buf *item)
{
	const char *p = list;
	char quote = 0;

	mu_buf_reset(item);
	mu_buf_add(item, "", 0);
	for (; *p && (quote || *p != ','); p++) {
		if (!quote && (*p == '"' || *p == '\''))
			quote = *p;
		else if (*p == quote)
			quote = 0;
	}
	size_t len = (size_t)(p - list);
	size_t margin = len >= 2 && strchr("\"'", *list) && p[-1] == *list ? 1 : 0;

	mu_buf_add(item, list + margin, len - 2 * margin);
	return *p ? p + 1 : p;
}

bool mu_export_has(const char *list, const char *keyword)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf item = {0};

	while (*list) {
		list = mu_export_next(list, &item);
		if (strcasecmp((char *)item.data, keyword) == 0)
			return true;
	}
	return false;
}

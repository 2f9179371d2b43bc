/* query/read/admin_level.c: see admin_level.h. */
#include "query/read/admin_level.h"

#include "query/read/source.h"
#include "query/store/moment_index.h"
#include "query/store/pick.h"

enum query_admin query_admin_level(struct view *v, const struct query_caller *caller)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	struct mu_err err = {0};
	struct source now;

	if (caller->operator)
		return QUERY_ADMINISTRATOR;
	if (!caller->user || source_open_rows(v, NULL, &now, &err))
		return QUERY_USER;
	int code =
	    source_get(&now, SCH_ROW_USER,
		       (struct mu_view){(const uint8_t *)caller->user, strlen(caller->user)}, &row, &err);
	source_close(&now);
	return code ? QUERY_USER
		    : (enum query_admin)pick_number((struct mu_view){row.data, row.len}, PB_UserRow_admin);
}

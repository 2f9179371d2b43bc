/* cli/web/views/rerun.c: see rerun.h. */
#include "cli/web/views/rerun.h"

#include "cli/history/rerun.h"
#include "cli/web/views/common.h"

int view_rerun(struct web_request *r)
{
	struct rerun rerun = {0};
	int64_t id = 0;

	if (mu_number_parse("array ID", r->path_param, 1, UINT32_MAX, &id, &r->err))
		return r->err.code = MU_EINVAL;
	if (rerun_failed_tasks(&r->cli, (uint32_t)id, &rerun, &r->err))
		return r->err.code;
	struct mu_json j = view_reply(r);

	json_number(&j, "array", rerun.array);
	json_bool(&j, "complete", rerun.is_complete);
	json_text(&j, "report", (const char *)rerun.report.data);
	mu_buf_free(&rerun.report);
	return 0;
}

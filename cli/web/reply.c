/* cli/web/reply.c: see reply.h. */
#include "cli/web/reply.h"

#include <string.h>

#include "cli/format/model.h"
#include "cli/format/model_schema.h"
#include "cli/web/convert.h"

enum { SLURM_JOBS_RUNNING_ON_ASSOC = 7001 };

static unsigned status_of(const struct web_request *r)
{
	unsigned status = mu_error_http_status(r->err.code);

	if (r->status)
		return r->status;
	/* 404 is about the URL. A partition that only the body names makes the request invalid. */
	if (status == 404 && r->route && r->route->body_schema && r->err.code != r->route->missing)
		return 422;
	return status;
}

/* The meta part names the cluster, so it is only for those who have authenticated. */
static void begin_reply(struct web_request *r)
{
	struct cli_model m = {0};

	if (r->user && (r->err.code || !r->result.json.len)) {
		cli_model_begin(&r->cli, &m);
		cli_model_end(&m);
	}
	mu_buf_free(&r->out);
	r->out = r->result.json;
	r->result.json = (struct mu_buf){0};
	mu_buf_str(&r->out, r->user ? "," : "{");
}

static void write_notes(struct web_request *r)
{
	const char *source =
	    r->route ? web_versioned(&r->arena, r->route->operation, r->cli.model) : "muster-web";
	struct mu_json j = {.out = &r->out, .compact = true, .depth = 1};

	json_array(&j, "errors");
	if (r->err.code) {
		json_object(&j, NULL);
		json_text(&j, "description", r->err.text);
		json_number(&j, "error_number",
			    r->err.cause == MU_CAUSE_ACTIVE_JOBS ? SLURM_JOBS_RUNNING_ON_ASSOC
								 : mu_error_slurm_number(r->err.code));
		json_text(&j, "error", mu_strerror(r->err.code));
		json_text(&j, "source", source);
		json_object_end(&j);
	}
	json_array_end(&j);
	json_array(&j, "warnings");
	for (unsigned i = 0; i < r->warning_count; i++) {
		json_object(&j, NULL);
		json_text(&j, "description", r->warning[i]);
		json_text(&j, "source", source);
		json_object_end(&j);
	}
	json_array_end(&j);
}

unsigned web_reply_finish(struct web_request *r)
{
	if (!r->err.code && r->out.len)
		return status_of(r);
	begin_reply(r);
	if (r->err.code && r->result.schema && cli_model_wants_exact(&r->cli))
		web_convert_required(r);
	if (r->members.len)
		mu_buf_printf(&r->out, "%s,", (const char *)r->members.data);
	else if (r->err.code && r->route && r->route->list)
		mu_buf_printf(&r->out, "\"%s\":[],", r->route->list);
	write_notes(r);
	mu_buf_str(&r->out, "}\n");
	return status_of(r);
}

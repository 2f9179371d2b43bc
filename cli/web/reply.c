/* cli/web/reply.c: see reply.h. */
#include "cli/web/reply.h"

#include <string.h>

#include "cli/format/model.h"

enum { SLURM_ERROR = -1, SLURM_INVALID_QUERY = 9000 };

static const struct failure {
	int code;
	unsigned status;
	int number; /* Slurm's */
} failures[] = {
    {MU_EINVAL, 400, SLURM_INVALID_QUERY},
    {MU_ESYNTAX, 400, 9001},
    {MU_ESCRIPT, 400, 9001},
    {MU_EREASON, 400, SLURM_INVALID_QUERY},
    {MU_EAUTH, 401, 1007},
    {MU_EPERM, 403, 2002},
    {MU_EUSER, 403, 2010}, /* also the refusal to change a node */
    {MU_EGROUPPART, 403, 2003},
    {MU_ENOENT, 404, 9003},
    {MU_EJOBID, 404, 2017},
    {MU_ENODENAME, 404, 2018},
    {MU_EPARTITION, 404, 2000},
    {MU_ERESERVATION, 404, 2053},
    {MU_EEXIST, 409, SLURM_ERROR},
    {MU_EALREADYDONE, 409, 2021},
    {MU_EPENDING, 409, 2024},
    {MU_ENOTPENDING, 409, 2073},
    {MU_EDISABLED, 409, 2037},
    {MU_ELIMIT, 413, SLURM_INVALID_QUERY},
    {MU_EFILTER, 422, SLURM_ERROR},
    {MU_ECPUCOUNT, 422, 2005},
    {MU_ENODECOUNT, 422, 2006},
    {MU_EPATH, 422, 2012},
    {MU_ENODECONFIG, 422, 2014},
    {MU_ENODEBUSY, 422, 2016},
    {MU_EFEATURE, 422, 2029},
    {MU_EDEPENDENCY, 422, 2038},
    {MU_EMEMORY, 422, 2044},
    {MU_EACCOUNT, 422, 2045},
    {MU_ELICENSE, 422, 2048},
    {MU_EPOLICY, 422, 2050},
    {MU_ETIMELIMIT, 422, 2051},
    {MU_EQOS, 422, 2066},
    {MU_ENODEUNAVAIL, 422, 2068},
    {MU_EPARTDOWN, 422, 2070},
    {MU_EGRES, 422, 2072},
    {MU_EARRAY, 422, 2081},
    {MU_EBUSY, 503, 11},
    {MU_EMAXJOBS, 503, 11},
    {MU_ENOTREADY, 503, 11},
    {MU_ENOTLEADER, 503, 11},
    {MU_EDISKFULL, 503, 28},
    {MU_ECONNECT, 503, 1800},
    {MU_ENOQUORUM, 503, 1800},
    {MU_ETIMEOUT, 504, 5004},
    {MU_EUNKNOWN, 504, 5004},
};

static struct failure failure_of(int code)
{
	for (size_t i = 0; i < sizeof failures / sizeof *failures; i++)
		if (failures[i].code == code)
			return failures[i];
	/* From MU_EJOBID down, the codes are refusals by the scheduler. */
	return (struct failure){code, code <= MU_EJOBID ? 422 : 500, SLURM_ERROR};
}

int web_error_number(int code)
{
	return code ? failure_of(code).number : 0;
}

static unsigned status_of(const struct web_request *r)
{
	unsigned status = r->err.code ? failure_of(r->err.code).status : 200;

	if (r->status)
		return r->status;
	/* 404 is about the URL. A partition that only the body names makes the request invalid. */
	if (status == 404 && r->route && r->route->body_schema && r->err.code != r->route->missing)
		return 422;
	return status;
}

/* The meta part names the cluster, so it is only for those who have authenticated. */
static void write_envelope(struct web_request *r)
{
	struct cli_model m = {0};

	mu_buf_reset(&r->out);
	if (!r->user) {
		mu_buf_str(&r->out, "{\"errors\":");
		return;
	}
	cli_model_begin(&r->cli, &m);
	cli_model_end(&m);
}

/* Removes the last two members, errors and warnings. False if the text has none. */
static bool cut_notes(struct mu_buf *out)
{
	static const char key[] = "\"errors\":";

	for (size_t end = out->len; end >= sizeof key - 1; end--) {
		if (memcmp(out->data + end - (sizeof key - 1), key, sizeof key - 1) == 0) {
			out->len = end - (sizeof key - 1);
			return true;
		}
	}
	return false;
}

static void write_notes(struct web_request *r)
{
	const char *source = r->route ? r->route->operation : "muster-web";
	struct mu_json j = {.out = &r->out, .compact = true, .depth = 1};

	json_array(&j, "errors");
	if (r->err.code) {
		json_object(&j, NULL);
		json_text(&j, "description", r->err.text);
		json_number(&j, "error_number", web_error_number(r->err.code));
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
	if (r->err.code || !r->out.len)
		write_envelope(r);
	if (!r->err.code && !r->members.len && !r->warning_count)
		return status_of(r);
	if (!cut_notes(&r->out))
		return status_of(r);
	if (r->members.len)
		mu_buf_printf(&r->out, "%s,", (const char *)r->members.data);
	else if (r->err.code && r->route && r->route->list)
		mu_buf_printf(&r->out, "\"%s\":[],", r->route->list);
	write_notes(r);
	mu_buf_str(&r->out, "}\n");
	return status_of(r);
}

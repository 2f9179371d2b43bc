/* log/ctld/runtime/trace.c: see trace.h. */
#include "log/ctld/runtime/trace.h"

#include <stdlib.h>
#include <string.h>

#include "log/auth/user_cache.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"
#include "proto/value/states.h"

int ctl_trace_flags(const Mu__Config *conf, struct mu_err *err)
{
	const char *flags = mu_conf_DebugFlags(conf);

	if (diag_set_flags(strcmp(flags, "(null)") ? flags : ""))
		return mu_fail(err, MU_EINVAL, "DebugFlags=%s contains an unknown flag; see musterd(8).",
			       flags);
	return 0;
}

void ctl_trace_request(const struct ctl_req *req)
{
	const Mu__Author *a = req->author;

	if (a->node ? !diag_flag("Agent") : !diag_flag("AuditRPCs"))
		return;
	diag_info(
	    "%s %s sent request %s from %s, authenticated by %s.",
	    a->node ? "Agent: node" : "AuditRPCs: user", a->node ? a->node : a->user,
	    protobuf_c_message_descriptor_get_field(&mu__request__descriptor, req->request->ask_case)->name,
	    *a->host ? a->host : "this host", a->verifier);
}

void ctl_reset_user_cache(const Mu__Config *conf)
{
	user_cache_reset((unsigned)mu_conf_GroupUpdateTime(conf), true);
}

static void reconfigured(const struct ctl *c)
{
	const Mu__Config *conf = sch_config(c->st);
	struct mu_err err = {0};
	enum diag_level level;

	if (!diag_level_parse(mu_conf_SlurmctldDebug(conf), &level)) {
		level += (enum diag_level)c->opt.verbose;
		diag_set_level(level > DIAG_DEBUG5 ? DIAG_DEBUG5 : level);
	}
	if (ctl_trace_flags(conf, &err))
		diag_error("%s", err.text);
	ctl_reset_user_cache(conf);
}

void ctl_trace_entry(const struct ctl *c, uint64_t pos)
{
	bool jobs = diag_flag("TraceJobs");

	if (diag_flag("Raft"))
		diag_info("Raft: position %llu is applied in term %llu and changes %zu rows.",
			  (unsigned long long)pos, (unsigned long long)c->term, (size_t)c->changes.count);
	for (size_t i = 0; i < c->changes.count; i++) {
		const struct sch_key *k = &c->changes.v[i].key;
		const Mu__JobRow *job =
		    jobs && k->kind == SCH_ROW_JOB ? sch_job(c->st, mu_get_be32(k->bytes)) : NULL;

		if (job)
			diag_info("TraceJobs: JobId=%u is %s at position %llu.", job->id,
				  mu_job_state_long(job->state), (unsigned long long)pos);
		if (k->kind == SCH_ROW_CONFIG &&
		    atomic_load(&c->founded)) /* At the founding the local file holds. */
			reconfigured(c);
	}
}

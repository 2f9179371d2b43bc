/* cli/web/muster_routes.c: see muster_routes.h. */
#include "cli/web/muster_routes.h"

#include "cli/format/model.h"
#include "cli/web/events.h"
#include "cli/web/login.h"

static int whoami(struct web_request *r)
{
	struct cli_model m = {0};

	cli_model_begin(&r->cli, &m);
	json_text(&m.json, "user", r->user);
	json_number(&m.json, "uid", r->caller.uid);
	json_bool(&m.json, "superuser", r->is_superuser);
	json_number(&m.json, "revoked_until", r->void_until_sec);
	return cli_model_end(&m);
}

static const struct web_param why_params[] = {
    {"before", WEB_TEXT, "--before=", "Also explain why this other job started first"},
    {"what_would_help", WEB_FLAG, "--what-would-help",
     "Also look for changes that would start the job sooner"},
    {"verbose", WEB_FLAG, "--verbose", "Explain the longest past periods, however long that takes"},
    {"quick", WEB_FLAG, "--quick", "Explain the past only as far as that is cheap"},
    {0},
};

static const struct web_param decision_params[] = {
    {"job", WEB_TEXT, "--job=", "Only what concerns this job"},
    {0},
};

static const struct web_param service_params[] = {
    {"user", WEB_TEXT, "--user=", "The owner; a name means the caller's own service by default"},
    {0},
};

static const struct web_param event_params[] = {
    {"from", WEB_TIME, NULL, "where to start, also as @POSITION; by default now. Last-Event-ID overrides it"},
    {"job", WEB_TEXT, NULL, "Only these job IDs, separated by commas; by default from their submission on"},
    {0},
};

const struct web_route web_muster_routes[] = {
    {"GET", "/muster/v1/whoami", "muster_v1_get_whoami", "The user of the token",
     .reply_schema = "whoami_reply", .handle = whoami},
    {"GET", "/muster/v1/decision/{position}", "muster_v1_get_decision", "The trace of a scheduling decision",
     .reply_schema = "trace_reply", .params = decision_params, .flags = WEB_REPORT,
     .command = "muster audit replay @{} --json=2", .missing = MU_ENOENT},
    {"GET", "/muster/v1/trace/{job_id}", "muster_v1_get_trace",
     "The traces of a job's latest start and preemptions", .reply_schema = "trace_reply",
     .flags = WEB_AT | WEB_REPORT, .command = "muster audit replay --job={} --json=2", .missing = MU_EJOBID},
    {"GET", "/muster/v1/budget", "muster_v1_get_budget", "The caller's budgets, and what is used of them",
     .reply_schema = "budget_reply", .flags = WEB_AT, .command = "muster budget --json=2"},
    {"GET", "/muster/v1/provider", "muster_v1_get_provider",
     "The OpenID Connect provider of the page, if it has one", .reply_schema = "login_provider",
     .flags = WEB_PUBLIC, .handle = web_login_describe_provider},
    {"POST", "/muster/v1/login", "muster_v1_post_login",
     "Exchange the token of a login link for an ordinary one", .reply_schema = "login_reply",
     .handle = web_login_with_link},
    {"POST", "/muster/v1/logout", "muster_v1_post_logout", "Revoke all tokens of the caller",
     .reply_schema = "logout_reply", .handle = web_login_end},
    {"GET", "/muster/v1/why/{job_id}", "muster_v1_get_why", "Why a job waits, or waited",
     .reply_schema = "why_reply", .params = why_params, .flags = WEB_AT, .command = "muster why {} --json=2",
     .missing = MU_EJOBID},
    {"GET", "/muster/v1/services", "muster_v1_get_services",
     "All services, with the addresses of their ready replicas", .reply_schema = "services_reply",
     .params = service_params, .flags = WEB_AT, .command = "muster services --json=2"},
    {"GET", "/muster/v1/services/{service}", "muster_v1_get_service", "The service with this name or job ID",
     .reply_schema = "services_reply", .params = service_params, .flags = WEB_AT,
     .command = "muster services {} --json=2", .missing = MU_EJOBID},
    {"GET", "/muster/v1/events", "muster_v1_get_events", "Follow the events; with at, the stream ends there",
     .reply_schema = "event", .params = event_params, .flags = WEB_AT | WEB_STREAM, .handle = web_events},
    {0},
};

/* cli/web/read_routes.c: see read_routes.h. */
#include "cli/web/read_routes.h"

#include <stddef.h>

#include "cli/args/option.h"
#include "cli/format/model.h"
#include "cli/format/model_schema.h"
#include "cli/web/command.h"
#include "cli/web/upstream.h"
#include "proto/base/err.h"

static const char always_complete[] = "the reply always has all records and details";

static const struct web_param list_params[] = {
    {"update_time", WEB_HINT, NULL, always_complete},
    {"flags", WEB_HINT, NULL, always_complete},
    {0},
};

static const struct web_param share_params[] = {
    {"accounts", WEB_TEXT, "--accounts=", "Account names"},
    {"users", WEB_TEXT, "--users=", "User names"},
    {0},
};

static const struct web_param state_params[] = {
    {"job_id", WEB_TEXT, "--jobs=", "Job IDs"},
    {0},
};

/* job_id is a filter, so an unknown one is no error. Slurm's documents give this route the whole records. */
static int read_states(struct web_request *r)
{
	bool is_whole = cli_model_has(r->cli.model, FORM_EXACT) || cli_model_wants_exact(&r->cli);
	struct web_words words = {0};

	(void)web_command_words(r, &words);
	if (is_whole)
		r->result.schema = "jobs_reply";
	else
		web_words_add(r, &words, "--only-job-state");
	int code = web_command_run(r, &words, MU_EINVAL);

	if (code != MU_EJOBID)
		return code;
	return is_whole ? cli_model_jobs(&r->cli, NULL, 0) : cli_model_job_states(&r->cli, NULL, 0);
}

/* The controllers' files may differ, so the same one is always asked for them. */
static int reconfigure(struct web_request *r)
{
	return web_upstream_with_first(r, web_command_route);
}

const struct web_route web_read_routes[] = {
    {"GET", "/slurm/v0.0.41/ping", "slurm_v0041_get_ping", "Which controllers are up",
     .reply_schema = "pings_reply", .list = "pings", .flags = WEB_REPORT, .command = "scontrol --json ping"},
    {"GET", "/slurm/v0.0.41/diag", "slurm_v0041_get_diag", "Scheduler statistics",
     .reply_schema = "diag_reply", .flags = WEB_AT, .command = "sdiag --json"},
    {"GET", "/slurm/v0.0.41/jobs", "slurm_v0041_get_jobs", "Jobs in the queue", .reply_schema = "jobs_reply",
     .list = "jobs", .params = list_params, .flags = WEB_AT | WEB_LONG,
     .command = "squeue --json --all --states=all"},
    {"GET", "/slurm/v0.0.41/job/{job_id}", "slurm_v0041_get_job",
     "One job in the queue, or the tasks of an array", .reply_schema = "jobs_reply", .list = "jobs",
     .params = list_params, .flags = WEB_AT | WEB_LONG, .command = "scontrol --json --all show job {}",
     .missing = MU_EJOBID},
    {"GET", "/slurm/v0.0.41/nodes", "slurm_v0041_get_nodes", "All nodes", .reply_schema = "nodes_reply",
     .list = "nodes", .params = list_params, .flags = WEB_AT | WEB_LONG,
     .command = "scontrol --json --all show node"},
    {"GET", "/slurm/v0.0.41/node/{node_name}", "slurm_v0041_get_node", "One node",
     .reply_schema = "nodes_reply", .list = "nodes", .params = list_params, .flags = WEB_AT,
     .command = "scontrol --json --all show node {}", .missing = MU_ENODENAME},
    {"GET", "/slurm/v0.0.41/partitions", "slurm_v0041_get_partitions", "All partitions",
     .reply_schema = "partitions_reply", .list = "partitions", .params = list_params, .flags = WEB_AT,
     .command = "scontrol --json --all show partition"},
    {"GET", "/slurm/v0.0.41/partition/{partition_name}", "slurm_v0041_get_partition", "One partition",
     .reply_schema = "partitions_reply", .list = "partitions", .params = list_params, .flags = WEB_AT,
     .command = "scontrol --json --all show partition {}", .missing = MU_EPARTITION},
    {"GET", "/slurm/v0.0.41/reservations", "slurm_v0041_get_reservations", "All reservations",
     .reply_schema = "reservations_reply", .list = "reservations", .params = list_params, .flags = WEB_AT,
     .command = "scontrol --json --all show reservation"},
    {"GET", "/slurm/v0.0.41/reservation/{reservation_name}", "slurm_v0041_get_reservation", "One reservation",
     .reply_schema = "reservations_reply", .list = "reservations", .params = list_params, .flags = WEB_AT,
     .command = "scontrol --json --all show reservation {}", .missing = MU_ERESERVATION},
    {"GET", "/slurm/v0.0.41/licenses", "slurm_v0041_get_licenses", "Licenses and their use",
     .reply_schema = "licenses_reply", .list = "licenses", .flags = WEB_AT,
     .command = "scontrol --json --all show licenses"},
    {"GET", "/slurm/v0.0.41/shares", "slurm_v0041_get_shares", "Fair-share values",
     .reply_schema = "shares_reply", .params = share_params, .flags = WEB_AT | WEB_LONG,
     .command = "sshare --json --all"},
    {"GET", "/slurm/v0.0.41/jobs/state", "slurm_v0041_get_jobs_state", "The states of jobs in the queue",
     .reply_schema = "job_states_reply", .list = "jobs", .params = state_params, .flags = WEB_AT | WEB_LONG,
     .command = "squeue --json --all --states=all", .handle = read_states},
    {"GET", "/slurm/v0.0.41/reconfigure", "slurm_v0041_get_reconfigure",
     "Apply the configuration files of the first controller", .reply_schema = "empty_reply",
     .command = "scontrol reconfigure", .handle = reconfigure},
    {0},
};

/* cli/web/views/view_routes.c: see view_routes.h. */
#include "cli/web/views/view_routes.h"

#include "cli/web/views/audit.h"
#include "cli/web/views/cluster.h"
#include "cli/web/views/entry.h"
#include "cli/web/views/faults.h"
#include "cli/web/views/history.h"
#include "cli/web/views/nodes.h"
#include "cli/web/views/output.h"
#include "cli/web/views/plan.h"
#include "cli/web/views/queue.h"
#include "cli/web/views/quotas.h"
#include "cli/web/views/rerun.h"
#include "cli/web/views/run.h"
#include "cli/web/views/timeline.h"
#include "cli/web/views/usage.h"
#include "cli/web/views/whatif.h"

static const char from_help[] = "Start of the period; by default a day before its end";
static const char to_help[] = "End of the period; by default now";
static const char search_help[] =
    "The ID of a job, array or service, or part of the name of a job, a user, an account or its parents";
static const char fold_help[] = "List consecutive changes that look alike as one";
static const char group_help[] = "List each array and service as one job, with the counts of its jobs";

static const struct web_param cluster_params[] = {
    {"history", WEB_FLAG, NULL, "Also find the start of the history"},
    {0},
};

static const struct web_param queue_params[] = {
    {"user", WEB_TEXT, NULL, "User names"},
    {"account", WEB_TEXT, NULL, "Account names"},
    {"partition", WEB_TEXT, NULL, "Partition names"},
    {"node", WEB_TEXT, NULL, "Node names"},
    {"state", WEB_TEXT, NULL, "Job states, or all; by default those that squeue lists"},
    {"reason", WEB_TEXT, NULL, "Only jobs that are pending for this reason"},
    {"search", WEB_TEXT, NULL, search_help},
    {"job", WEB_TEXT, NULL, "Only the tasks of this array, or the replicas of this service"},
    {"group", WEB_FLAG, NULL, group_help},
    {"sort", WEB_TEXT, NULL,
     "state, id, priority, submit, cpus, gpus, idle (GPUs) or idle_time (GPU-seconds); with a leading - for "
     "descending order"},
    {"offset", WEB_TEXT, NULL, "How many jobs to skip"},
    {"limit", WEB_TEXT, NULL, "How many jobs to list: 100 by default, 1000 at most"},
    {"without_borrowing", WEB_FLAG, NULL, "Leave borrowing out, which saves working out the quotas"},
    {0},
};

static const struct web_param ended_params[] = {
    {"from", WEB_TIME, NULL, from_help},
    {"to", WEB_TIME, NULL, to_help},
    {"search", WEB_TEXT, NULL, search_help},
    {"group", WEB_FLAG, NULL, group_help},
    {"failed", WEB_FLAG, NULL, "Only jobs that were neither completed nor cancelled"},
    {"job", WEB_TEXT, NULL,
     "Only the tasks of this array, by default of any time; or with from or to, the replicas of this "
     "service"},
    {"failures_first", WEB_FLAG, NULL, "List the failed jobs before the others"},
    {"all_users", WEB_FLAG, NULL, "Also the jobs of other users"},
    {"offset", WEB_TEXT, NULL, "How many jobs to skip"},
    {0},
};

static const struct web_param run_params[] = {
    {"run", WEB_TEXT, NULL, "The number of the run, from 1; by default the latest"},
    {0},
};

static const struct web_param output_params[] = {
    {"run", WEB_TEXT, NULL, "The number of the run, from 1; by default the latest"},
    {"stderr", WEB_FLAG, NULL, "Read the file of standard error"},
    {"offset", WEB_TEXT, NULL, "The first byte, by default 0; a negative one counts from the end"},
    {0},
};

static const struct web_param nodes_params[] = {
    {"search", WEB_TEXT, NULL, "Part of a node name"},
    {"state", WEB_TEXT, NULL, "States or flags, as scontrol shows them"},
    {"gpus_free", WEB_TEXT, NULL, "Only nodes with at least this many free GPUs"},
    {"problems", WEB_FLAG, NULL, "Only nodes that are down, drained or suspect, or have such a GPU"},
    {"partitions", WEB_FLAG, NULL, "Also count the free GPUs of each partition"},
    {"all", WEB_FLAG, NULL, "All nodes on one page, with the topology and without their GPU use"},
    {"offset", WEB_TEXT, NULL, "How many nodes to skip"},
    {0},
};

static const struct web_param holders_params[] = {
    {"without_use", WEB_FLAG, NULL, "Leave gpu_use empty, which saves a request for every 1000 jobs"},
    {0},
};

static const struct web_param chart_params[] = {
    {"from", WEB_TIME, NULL, from_help},
    {"to", WEB_TIME, NULL, to_help},
    {"nodes", WEB_TEXT, NULL, "A host list"},
    {"partition", WEB_TEXT, NULL, "Partition names"},
    {0},
};

static const struct web_param period_params[] = {
    {"from", WEB_TIME, NULL, from_help},
    {"to", WEB_TIME, NULL, to_help},
    {0},
};

static const struct web_param usage_params[] = {
    {"from", WEB_TIME, NULL, from_help},
    {"to", WEB_TIME, NULL, to_help},
    {"account", WEB_TEXT, NULL, "Only this account and those below it"},
    {"series", WEB_TEXT, NULL, "Up to 128 ascending Unix times; also gives the usage from each to the next"},
    {"offset", WEB_TEXT, NULL, "How many rows of the tree to skip"},
    {"limit", WEB_TEXT, NULL, "How many rows of the tree to list: 200 by default"},
    {0},
};

static const struct web_param job_params[] = {
    {"fold", WEB_FLAG, NULL, fold_help},
    {"group", WEB_FLAG, NULL, "Also count the tasks of the job's array"},
    {0},
};

static const struct web_param node_params[] = {
    {"fold", WEB_FLAG, NULL, fold_help},
    {0},
};

static const struct web_param entry_params[] = {
    {"seek", WEB_TEXT, NULL, "next or previous; by default the entry of the moment itself"},
    {"job", WEB_TEXT, NULL, "Also show the events of this job, which may be another user's"},
    {0},
};

static const struct web_param audit_params[] = {
    {"from", WEB_TIME, NULL, from_help},
    {"to", WEB_TIME, NULL, to_help},
    {"user", WEB_TEXT, NULL, "User names"},
    {"offset", WEB_TEXT, NULL, "How many of the latest actions to skip"},
    {0},
};

static const struct web_param whatif_params[] = {
    {"from", WEB_TIME, NULL, from_help},
    {"to", WEB_TIME, NULL, to_help},
    {"set", WEB_TEXT, NULL, "KEY=VALUE settings, separated by blanks"},
    {"add_nodes", WEB_TEXT, NULL, "LIST or LIST=LIKE, separated by blanks"},
    {"drop_reservation", WEB_TEXT, NULL, "Reservation names, separated by blanks"},
    {0},
};

const struct web_route web_view_routes[] = {
    {"GET", "/muster/v1/cluster", "muster_v1_get_cluster", "The cluster's name and log position",
     .reply_schema = "view_cluster_reply", .params = cluster_params, .flags = WEB_AT, .handle = view_cluster},
    {"GET", "/muster/v1/controllers", "muster_v1_get_controllers",
     "The controllers now, and which led at the moment", .reply_schema = "view_controllers_reply",
     .flags = WEB_AT, .handle = view_controllers},
    {"GET", "/muster/v1/queue", "muster_v1_get_queue", "One page of the queue, with counts",
     .reply_schema = "view_queue_reply", .params = queue_params, .flags = WEB_AT, .handle = view_queue},
    {"GET", "/muster/v1/timeline", "muster_v1_get_timeline",
     "Jobs, reservations and outages by node and time", .reply_schema = "view_chart_reply",
     .params = chart_params, .flags = WEB_AT, .handle = view_timeline},
    {"GET", "/muster/v1/plan", "muster_v1_get_plan", "Expected ends and planned starts by node and time",
     .reply_schema = "view_chart_reply", .params = chart_params, .flags = WEB_AT, .handle = view_plan},
    {"GET", "/muster/v1/job/{job_id}", "muster_v1_get_job", "A job and its changes of state",
     .reply_schema = "view_job_reply", .params = job_params, .flags = WEB_AT, .missing = MU_EJOBID,
     .handle = view_job},
    {"POST", "/muster/v1/rerun/{job_id}", "muster_v1_post_rerun",
     "Submit the failed tasks of an array again, as muster rerun does", .reply_schema = "view_rerun_reply",
     .missing = MU_EJOBID, .handle = view_rerun},
    {"GET", "/muster/v1/ended", "muster_v1_get_ended", "One page of the caller's ended jobs",
     .reply_schema = "view_queue_reply", .params = ended_params, .flags = WEB_AT, .handle = view_ended_jobs},
    {"GET", "/muster/v1/run/{job_id}", "muster_v1_get_run", "The output paths, steps and GPU use of a run",
     .reply_schema = "view_run_reply", .params = run_params, .flags = WEB_AT, .missing = MU_EJOBID,
     .handle = view_run},
    {"GET", "/muster/v1/script/{job_id}", "muster_v1_get_script", "A job's batch script, up to 256 KiB",
     .reply_schema = "view_script_reply", .flags = WEB_AT, .missing = MU_EJOBID, .handle = view_script},
    {"GET", "/muster/v1/output/{job_id}", "muster_v1_get_output",
     "Up to 128 KiB of a job's output, for its owner", .reply_schema = "view_output_reply",
     .params = output_params, .missing = MU_EJOBID, .handle = view_output},
    {"GET", "/muster/v1/nodes", "muster_v1_get_nodes", "One page of the nodes",
     .reply_schema = "view_nodes_reply", .params = nodes_params, .flags = WEB_AT, .handle = view_nodes},
    {"GET", "/muster/v1/holders", "muster_v1_get_holders", "The running jobs, with their nodes and GPUs",
     .reply_schema = "view_holders_reply", .params = holders_params, .flags = WEB_AT, .handle = view_holders},
    {"GET", "/muster/v1/node/{node_name}", "muster_v1_get_node", "A node and its changes of state",
     .reply_schema = "view_node_reply", .params = node_params, .flags = WEB_AT, .missing = MU_ENODENAME,
     .handle = view_node},
    {"GET", "/muster/v1/entry", "muster_v1_get_entry", "The events at, before or after a moment",
     .reply_schema = "view_entry_reply", .params = entry_params, .flags = WEB_AT, .handle = view_entry},
    {"GET", "/muster/v1/usage", "muster_v1_get_usage", "GPU and CPU time by account and user",
     .reply_schema = "view_usage_reply", .params = usage_params, .flags = WEB_AT, .handle = view_usage},
    {"GET", "/muster/v1/quotas", "muster_v1_get_quotas", "What accounts with a quota use, borrow and lend",
     .reply_schema = "view_quotas_reply", .flags = WEB_AT, .handle = view_quotas},
    {"GET", "/muster/v1/interruptions", "muster_v1_get_interruptions",
     "Runs that faults, preemption and hangs ended", .reply_schema = "view_interruptions_reply",
     .params = period_params, .flags = WEB_AT, .handle = view_interruptions},
    {"GET", "/muster/v1/suspects", "muster_v1_get_suspects",
     "Nodes and GPUs on which jobs fail more often than chance", .reply_schema = "view_suspects_reply",
     .params = period_params, .flags = WEB_AT, .handle = view_suspects},
    {"GET", "/muster/v1/audit", "muster_v1_get_audit", "Administrative actions, the latest first",
     .reply_schema = "view_audit_reply", .params = audit_params, .flags = WEB_AT, .handle = view_audit},
    {"GET", "/muster/v1/whatif", "muster_v1_get_whatif",
     "A period replayed under other rules, beside the real one", .reply_schema = "view_whatif_reply",
     .params = whatif_params, .handle = view_whatif},
    {0},
};

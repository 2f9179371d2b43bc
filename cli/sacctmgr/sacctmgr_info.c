/* cli/sacctmgr/sacctmgr_info.c: sacctmgr show configuration, stats: what stands elsewhere in Muster, in the place
 * where people look. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "cli/client/ask.h"
#include "cli/client/active_config.h"
#include "cli/client/cli.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/statistics.h"
#include "cli/sacctmgr/sacctmgr.h"
#include "proto/config/keys.h"
#include "proto/schema/version.h"

static void date_of(int64_t usec, char *out, size_t cap)
{
	time_t t = (time_t)(usec / 1000000);
	struct tm tm;

	localtime_r(&t, &tm);
	strftime(out, cap, "%a %b %d %H:%M:%S %Y", &tm);
}

/* The keys of the configuration that accounting goes by, as the cluster has them. */
int mgr_show_config(struct mgr *m)
{
	const Mu__ConfigRow *row;
	struct mu_err err = {0};
	char date[64];

	if (muster_held_config(m->cli, &row, &err))
		return cli_failed(m->cli, &err);
	mu_date_print(m->cli->now_usec, &cli_zone, date);
	fprintf(m->cli->out, "Configuration data as of %s\n", date);
	fprintf(m->cli->out, "%-22s = %s\n", "AccountingStorageType", "accounting_storage/slurmdbd");
	for (int i = 0; i < MU_CONF_KEYS; i++) {
		const char *value = i == MU_KEY_ClusterName ? m->cli->conf.cluster : mu_conf_stored(row->config, i);
		if (mu_conf_keys[i].traits & CONF_ACCOUNTING)
			fprintf(m->cli->out, "%-22s = %s\n", mu_conf_keys[i].name, value ? value : "(null)");
	}
	const char *user = m->cli->conf.slurm_user ? m->cli->conf.slurm_user : "root";
	uint32_t uid;
	if (!cli_user_id(user, &uid, NULL))
		fprintf(m->cli->out, "%-22s = %s(%u)\n", "SlurmUserId", user, uid);
	fprintf(m->cli->out, "%-22s = %s\n", "SLURM_VERSION", MU_SLURM_VERSION);
	return 0;
}

int mgr_clear_stats(struct mgr *m)
{
	struct mu_err err = {0};
	int rc = cli_reset_statistics(m->cli, &err);

	if (rc)
		cli_error(m->cli, "%s", err.text);
	return rc != 0;
}

static uint64_t average_usec(const Mu__RpcCount *call)
{
	return call->count ? call->total_usec / call->count : 0;
}

static uint64_t sort_key(const struct mgr *m, const Mu__RpcCount *call)
{
	const struct mgr_word *by = mgr_find(m, F_NAME, false);

	if (by && mgr_match("Ave_Time", by->value, strlen(by->value)) < 2)
		return average_usec(call);
	if (by && mgr_match("Total_Time", by->value, strlen(by->value)) < 2)
		return call->total_usec;
	return call->count;
}

static int largest_first(const void *a, const void *b, void *m)
{
	uint64_t x = sort_key(m, *(Mu__RpcCount *const *)a), y = sort_key(m, *(Mu__RpcCount *const *)b);

	return (x < y) - (x > y);
}

static void put_calls(struct mgr *m, const char *by, Mu__RpcCount **call, size_t count)
{
	if (count)
		qsort_r(call, count, sizeof(Mu__RpcCount *), largest_first, m);
	fprintf(m->cli->out, "\nRemote Procedure Call statistics by %s\n", by);
	for (size_t i = 0; i < count; i++) {
		if (call[i]->name)
			fprintf(m->cli->out, "\t%-24s (%5u)", call[i]->name, call[i]->id);
		else
			fprintf(m->cli->out, "\t%-20s(%10u)", cli_user_name(&m->cli->arena, call[i]->id), call[i]->id);
		fprintf(m->cli->out, " count:%-6" PRIu64 " ave_time:%-6" PRIu64 " total_time:%" PRIu64 "\n", call[i]->count,
			average_usec(call[i]), call[i]->total_usec);
	}
}

static void put_time(struct mgr *m, const char *label, int64_t usec)
{
	char date[64];

	date_of(usec, date, sizeof date);
	fprintf(m->cli->out, "%-29s %s (%" PRId64 ")\n", label, date, usec / 1000000);
}

const Mu__DiagReply *mgr_ask_stats(struct mgr *m)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__DiagAsk ask = MU__DIAG_ASK__INIT;
	Mu__Reply *reply;
	struct mu_err err = {0};

	request.ask_case = MU__REQUEST__ASK_DIAG;
	request.diag = &ask;
	if (cli_ask_done(m->cli, &request, &reply, &err) || reply->answer_case != MU__REPLY__ANSWER_DIAG) {
		cli_error(m->cli, "%s", err.code ? err.text : "Unexpected reply type from the controller");
		return NULL;
	}
	return reply->diag;
}

/* What the controller that answers counts of requests; there are no rollups to speak of. */
int mgr_show_stats(struct mgr *m)
{
	static const char *const shown[] = {"muster_requests_total", "muster_queries_total",
					    "muster_submits_total", "muster_refused_total"};
	const Mu__DiagReply *diag = mgr_ask_stats(m);

	if (!diag)
		return 1;
	fprintf(m->cli->out, "*******************************************************************\n");
	put_time(m, "sacctmgr show stats output at", cli_now_usec());
	for (size_t i = 0; i < diag->n_metric; i++)
		if (diag->metric[i]->labels && strcmp(diag->metric[i]->labels, "requests_since_usec") == 0)
			put_time(m, "Data since", (int64_t)diag->metric[i]->value);
	fprintf(m->cli->out, "All statistics are in microseconds\n"
	       "*******************************************************************\n"
	       "\nInternal DBD rollup: not applicable\n"
	       "\nTotals of the controller that answers, since its start\n");
	for (size_t i = 0; i < diag->n_metric; i++) {
		const Mu__Metric *x = diag->metric[i];
		for (size_t k = 0; k < sizeof shown / sizeof *shown; k++)
			if (strcmp(x->name, shown[k]) == 0)
				fprintf(m->cli->out, "\t%-32s %-24s count:%.0f\n", x->name, x->labels ? x->labels : "",
				       x->value);
	}
	put_calls(m, "message type", diag->by_type, diag->n_by_type);
	put_calls(m, "user", diag->by_user, diag->n_by_user);
	return 0;
}

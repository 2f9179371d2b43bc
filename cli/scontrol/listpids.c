/* cli/scontrol/listpids.c: scontrol listpids and pidinfo: the processes of jobs, as the agents of their nodes see
 * them. The nodes of this host are asked, or the node that is named. */
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/client/door.h"
#include "cli/args/filter.h"
#include "cli/client/failure.h"
#include "cli/format/job_value.h"
#include "cli/format/model.h"
#include "cli/format/sluid.h"
#include "cli/scontrol/scontrol.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

struct pids {
	struct scontrol *s;
	const char *node; /* NULL: this host's */
	bool has_step;
	uint32_t step;
	size_t nodes, shown; /* nodes that answered */
	uint32_t wanted, found_job; /* pidinfo: a process, and the job that has it */
	struct mu_buf out;
	struct mu_json *json; /* NULL: text */
};

static void put_process(struct pids *p, uint32_t job, const char *step, const Mu__StepUsage *u, uint32_t pid)
{
	size_t local = 0;

	while (local < u->n_task_pid && u->task_pid[local] != pid)
		local++;
	bool is_task = local < u->n_task_pid && local < u->n_task;

	if (p->json) {
		json_object(p->json, NULL);
		json_triple(p->json, "global_task_id", is_task, false, is_task ? u->task[local] : 0);
		json_triple(p->json, "local_task_id", is_task, false, is_task ? (int64_t)local : 0);
		json_number(p->json, "job_id", job);
		json_number(p->json, "pid", pid);
		json_text(p->json, "step_id", step);
		json_object_end(p->json);
	} else if (is_task) {
		mu_buf_printf(&p->out, "%-8u %-8u %-8s %-7zu %-8u \n", pid, job, step, local, u->task[local]);
	} else {
		mu_buf_printf(&p->out, "%-8u %-8u %-8s %-7s %-8s \n", pid, job, step, "-", "-");
	}
}

static void put_step(struct pids *p, uint32_t job, const Mu__StepUsage *u)
{
	char step[16];

	if (!u->step || (p->has_step && u->step->step != p->step))
		return;
	if (mu_step_name(u->step->step))
		snprintf(step, sizeof step, "%s", mu_step_name(u->step->step));
	else
		snprintf(step, sizeof step, "%u", u->step->step);
	for (size_t i = 0; i < u->n_process; i++, p->shown++) {
		put_process(p, job, step, u, u->process[i]);
		if (u->process[i] == p->wanted)
			p->found_job = job;
	}
}

static int list_job(struct pids *p, uint32_t id, struct mu_err *err)
{
	struct cli *c = p->s->cli;
	struct cli_job job = {.job = id};
	Mu__UsageAsk ask = MU__USAGE_ASK__INIT;
	struct mu_buf body MU_CLEANUP(mu_buf_free) = {0};
	int rc = cli_job_ask(c, &job, 2, 0, err);

	ask.has_job = 1;
	ask.job = id;
	mu_pb_pack(&ask.base, &body);
	for (size_t i = 0; !rc && i < job.row->n_alloc; i++) {
		struct cli_door door = {.node = job.row->alloc[i]->node};
		Mu__UsageReply *reply;

		if (p->node ? strcmp(p->node, door.node) != 0 : !cli_door_local(c, door.node))
			continue;
		rc = cli_door_find(c, &door, err);
		if (!rc)
			rc =
			    cli_door_look(c, &job, &door, (struct mu_view){body.data, body.len}, &reply, err);
		if (rc == MU_EJOBID) {
			rc = 0; /* Nothing of it runs there. */
			continue;
		}
		p->nodes += !rc;
		for (size_t k = 0; !rc && k < reply->n_step; k++)
			put_step(p, id, reply->step[k]);
	}
	return rc;
}

static int running_jobs(struct cli *c, Mu__JobRow ***ret, size_t *ret_count, struct mu_err *err)
{
	Mu__Query ask = MU__QUERY__INIT;
	uint32_t states[] = {JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};
	void **rows;
	int rc;

	ask.has_what = ask.has_slim = ask.slim = 1;
	ask.what = MU__WHAT__WHAT_JOBS;
	ask.state = states;
	ask.n_state = sizeof states / sizeof *states;
	rc = cli_query_all(c, &ask, &mu__job_row__descriptor, &rows, ret_count, err);
	*ret = (Mu__JobRow **)rows;
	return rc;
}

/* Asks about all running jobs that the caller may look at. */
static int list_all(struct pids *p, struct mu_err *err)
{
	Mu__JobRow **rows;
	size_t count;
	int rc = running_jobs(p->s->cli, &rows, &count, err);

	for (size_t i = 0; !rc && i < count && !p->found_job; i++) {
		rc = list_job(p, rows[i]->id, err);
		rc = rc == MU_EPERM || rc == MU_EJOBID ? 0 : rc;
	}
	return rc;
}

int scontrol_listpids(struct scontrol *s, char **words, size_t count)
{
	struct pids p = {.s = s, .node = count > 1 ? words[1] : NULL};
	bool all = !count || strcmp(words[0], "*") == 0;
	struct mu_err err = {0};
	struct cli_job_id id = {0};
	char host[256] = "";

	if (!all && cli_job_id_resolve(s->cli, words[0], &id, &err))
		return cli_failed(s->cli, &err);
	p.has_step = id.has_step;
	p.step = id.step;
	p.json = s->json ? cli_model_list(s->cli, "pids") : NULL;
	int rc = all ? list_all(&p, &err) : cli_one_job(s->cli, &id, &id.job, &err);
	if (!rc && !all)
		rc = list_job(&p, id.job, &err);
	if (rc && rc != MU_EJOBID) {
		cli_error(s->cli, "%s", err.text);
		mu_buf_free(&p.out);
		return cli_model_list_end(s->cli, 1);
	}
	if (p.json)
		return cli_model_list_end(s->cli, 0);
	if (p.shown)
		fprintf(s->cli->out, "%-8s %-8s %-8s %-7s %-8s\n", "PID", "JOBID", "STEPID", "LOCALID", "GLOBALID");
	fwrite(p.out.data ? (char *)p.out.data : "", 1, p.out.len, s->cli->out);
	mu_buf_free(&p.out);
	if (p.shown)
		return 0;
	if (all) {
		cli_message(s->cli, "No job steps exist on this node.\n");
		return 1;
	}
	gethostname(host, sizeof host - 1);
	cli_message(s->cli, id.has_step ? "StepId=%s does not exist on node %s.\n" : "There are no steps for job %s on node %s.\n",
		words[0], p.node ? p.node : host);
	return 1;
}

int scontrol_pidinfo(struct scontrol *s, char **words, size_t count)
{
	struct pids p = {.s = s};
	struct mu_err err = {0};
	Mu__JobRow **rows;
	int64_t pid;
	size_t n;
	int rc = mu_number_parse("pid", words[0], 1, INT32_MAX, &pid, &err);

	if (!rc) {
		p.wanted = (uint32_t)pid;
		rc = list_all(&p, &err);
	}
	mu_buf_free(&p.out);
	if (!rc && p.found_job)
		rc = scontrol_load_jobs(s, &(struct cli_job_id){.job = p.found_job}, 1, false, &rows, &n, &err);
	if (rc)
		return cli_failed(s->cli, &err);
	if (!p.found_job) {
		cli_message(s->cli, "Failed to locate job for requested pid\n");
		return 1;
	}
	while (n > 1 && (*rows)->id != p.found_job) /* an array's id names all of its tasks */
		rows++, n--;
	enum { UNLIMITED_SEC = 365 * 86400 }; /* as Slurm */
	int64_t end_usec = job_end_usec(&(struct cli_cell){.job = *rows, .now_usec = cli_now_usec()});
	time_t end = end_usec ? end_usec / 1000000 : (*rows)->start_usec / 1000000 + UNLIMITED_SEC;
	time_t now = cli_now_usec() / 1000000;
	char date[32];

	fprintf(s->cli->out, "Slurm JobId=%u ends at %s", p.found_job, ctime_r(&end, date) ? date : "Unknown\n");
	fprintf(s->cli->out, "Job remaining time is %lld seconds\n", (long long)(end > now ? end - now : 0));
	return 0;
}

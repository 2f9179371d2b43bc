/* cli/scontrol/show_step.c: see show_step.h. */
#include "cli/scontrol/show_step.h"

#include "cli/args/filter.h"
#include "cli/client/message.h"
#include "cli/client/steps.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/format/job_request.h"
#include "cli/format/model.h"
#include "cli/format/step_files.h"
#include "cli/scontrol/show.h"
#include "proto/value/states.h"
#include "proto/value/tres.h"

static void put_tres(struct record *r, const Mu__StepRow *step, struct mu_arena *arena)
{
	struct mu_tres tres = {0};

	mu_tres_add(&tres, arena, "cpu", step->cpus);
	mu_tres_add(&tres, arena, "mem", step->mem_mib);
	mu_tres_add(&tres, arena, "node", step->node_count);
	for (size_t i = 0; i < step->n_gres; i++)
		mu_tres_add(&tres, arena, mu_arena_printf(arena, "gres/%s", step->gres[i]->name),
			    step->gres[i]->count);
	mu_buf_str(&r->out, "TRES=");
	mu_tres_print(&tres, MU_TRES_BY_NAME, false, &r->out);
}

static void put_request(struct record *r, const Mu__StepRow *step)
{
	const Mu__StepRequest *request = cli_step_request(step);
	const char *const optional[][2] = {
	    {"CpusPerTres", request->cpus_per_tres},
	    {"MemPerTres", request->mem_per_tres},
	    {"TresBind", request->tres_bind},
	    {"TresFreq", request->tres_freq},
	    {"TresPerStep", request->tres_per_step},
	    {"TresPerNode", request->tres_per_node},
	    {"TresPerSocket", request->tres_per_socket},
	    {"TresPerTask", request->tres_per_task},
	    {"Container", step->container},
	    {"ContainerID", request->container_id},
	};

	line(r);
	cli_put_cpu_freq(request->cpu_freq, &r->out);
	mu_buf_str(&r->out, request->cpu_freq ? "" : "CPUFreqReq=Default");
	if (step->step < MU_STEP_BATCH)
		mu_buf_printf(&r->out, " Dist=%s", cli_step_distribution(step));
	line(r);
	mu_buf_printf(&r->out, "SrunHost:Pid=%s:%u", or_null(request->srun_host), request->srun_pid);
	for (size_t i = 0; i < sizeof optional / sizeof *optional; i++) {
		if (!optional[i][1])
			continue;
		line(r);
		mu_buf_printf(&r->out, "%s=%s", optional[i][0], optional[i][1]);
	}
}

static void put_files(struct record *r, const struct cli_step *entry)
{
	static const char *const labels[] = {"StdIn", "StdOut", "StdErr"};

	for (int fd = 0; fd < 3; fd++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf path = {0};

		cli_step_file_path(entry->job, entry->step, fd, &path);
		if (!path.len)
			continue;
		line(r);
		mu_buf_printf(&r->out, "%s=%s", labels[fd], (char *)path.data);
	}
}

static void show_step(const struct scontrol *s, const struct cli_step *entry)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__StepRow *step = entry->step;
	struct record r = {.oneline = s->oneline};

	mu_buf_str(&r.out, "StepId=");
	if (entry->job->array_job)
		cli_job_name(entry->job, &r.out);
	else
		cli_put_number(&r.out, step->job);
	cli_put_step_suffix(step->step, &r.out);
	mu_buf_printf(&r.out, " UserId=%u StartTime=%s TimeLimit=%s", entry->job->uid,
		      date_of(&arena, step->start_usec, "Unknown"),
		      span_of(&arena, step->time_limit_sec > 0, step->time_limit_sec, "UNLIMITED"));
	line(&r);
	mu_buf_printf(&r.out, "State=%s Partition=%s NodeList=%s", mu_job_state_long(step->state),
		      or_null(entry->job->partition), or_null(step->node_list));
	line(&r);
	mu_buf_printf(&r.out, "Nodes=%u CPUs=%u Tasks=%u Name=%s Network=%s", step->node_count, step->cpus,
		      step->tasks, or_empty(step->name), or_null(cli_step_request(step)->network));
	line(&r);
	put_tres(&r, step, &arena);
	line(&r);
	mu_buf_str(&r.out, "ResvPorts=");
	cli_put_step_ports(step, "(null)", &r.out);
	put_request(&r, step);
	put_files(&r, entry);
	end_record(&r);
	print_record(s->cli, &r);
}

static bool is_named(const struct cli_step *entry, const struct cli_job_id *id, size_t ids)
{
	for (size_t i = 0; i < ids; i++)
		if (cli_id_names(&id[i], entry->job) && (!id[i].has_step || id[i].step == entry->step->step))
			return true;
	return ids == 0;
}

static int load_error(const struct cli *c, const char *word, const struct mu_err *err)
{
	if (c->quiet && err->code == MU_EJOBID)
		return 1;
	cli_message(c, "scontrol: error: scontrol_print_step: slurm_get_job_steps(%s) failed: %s\n", word,
		    err->code == MU_EJOBID ? mu_strerror(err->code) : err->text);
	return 1;
}

int scontrol_show_steps(struct scontrol *s, char **words, size_t count)
{
	Mu__Query query = MU__QUERY__INIT;
	struct mu_err err = {0};
	struct cli_job_id *id = NULL;
	struct cli_step *steps;
	size_t ids = 0, n, shown = 0;

	if (count && scontrol_ids(s, words, count, &id, &ids, &err))
		return load_error(s->cli, words[0], &err);
	for (size_t i = 0; i < ids; i++)
		cli_filter_id(s->cli, &query, &id[i]);
	query.has_skip_hidden = query.skip_hidden = !s->all && !ids;
	if (cli_steps_load(s->cli, &query, id, ids, &steps, &n, &err))
		return load_error(s->cli, count ? words[0] : "", &err);
	for (size_t i = 0; i < n; i++) {
		if (!is_named(&steps[i], id, ids))
			continue;
		steps[shown++] = steps[i];
		if (!s->json)
			show_step(s, &steps[i]);
	}
	if (s->json)
		cli_model_running_steps(s->cli, steps, shown);
	else if (!shown && ids && !s->cli->quiet)
		fprintf(s->cli->out, "Job step %s%s not found\n", words[0], id->has_step ? "" : ".");
	else if (!shown && !s->cli->quiet)
		fprintf(s->cli->out, "No job steps in the system\n");
	return ids && !shown;
}

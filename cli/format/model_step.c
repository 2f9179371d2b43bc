/* cli/format/model_step.c: running steps as JSON or YAML, for squeue --steps and scontrol show step. */
#include "cli/client/steps.h"
#include "cli/format/column.h"
#include "cli/format/job_request.h"
#include "cli/format/model_parts.h"
#include "proto/value/tres.h"

static const int64_t no_array_task = 4294967294;

static void put_tres(struct mu_json *j, struct cli *c, const Mu__StepRow *step)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const Mu__StepRequest *request = cli_step_request(step);
	struct mu_tres tres = {0};

	mu_tres_add(&tres, &c->arena, "cpu", step->cpus);
	mu_tres_add(&tres, &c->arena, "mem", step->mem_mib);
	mu_tres_add(&tres, &c->arena, "node", step->node_count);
	for (size_t i = 0; i < step->n_gres; i++)
		mu_tres_add(&tres, &c->arena, mu_arena_printf(&c->arena, "gres/%s", step->gres[i]->name),
			    step->gres[i]->count);
	mu_tres_print(&tres, MU_TRES_BY_NAME, false, &text);
	json_object(j, "tres");
	json_object(j, "per");
	json_text(j, "cpu", request->cpus_per_tres);
	json_text(j, "memory", request->mem_per_tres);
	json_text(j, "step", request->tres_per_step);
	json_text(j, "node", request->tres_per_node);
	json_text(j, "socket", request->tres_per_socket);
	json_text(j, "task", request->tres_per_task);
	json_object_end(j);
	with(j, "allocation", &text);
	json_text(j, "binding", request->tres_bind);
	json_text(j, "frequency", request->tres_freq);
	cli_model_step_tres(j, c, step);
	json_object_end(j);
}

static void put_step(struct mu_json *j, struct cli *c, const Mu__JobRow *job, const Mu__StepRow *step)
{
	const Mu__StepRequest *request = cli_step_request(step);
	int64_t limit_sec = step->time_limit_sec > 0 ? step->time_limit_sec : 0;
	MU_CLEANUP(mu_buf_free) struct mu_buf ports = {0};
	struct model_path p = {.json = j};

	json_object(j, NULL);
	cli_model_step_name(j, step);
	json_text(j, "cluster", c->conf.cluster);
	json_text(j, "user", job->user);
	json_text(j, "partition", job->partition);
	json_text(j, "nodes", step->node_list);
	json_number(j, "number_cpus", step->cpus);
	json_number(j, "number_tasks", step->tasks);
	json_text(j, "container", step->container);
	json_text(j, "container_id", request->container_id);
	json_text(j, "network", request->network);
	cli_put_step_ports(step, "", &ports);
	with(j, "reserved_ports", &ports);
	json_number(j, cli_model_path(&p, "array.job_id"), job->array_job);
	json_number(j, "task_id", job->has_array_task ? job->array_task : no_array_task);
	some(j, cli_model_path(&p, "cpu.frequency.governor"), cli_cpu_governor_number(request->cpu_freq));
	cli_model_step_frequency(j, step);
	json_text(j, cli_model_path(&p, "srun.host"), request->srun_host);
	json_number(j, "pid", request->srun_pid);
	json_triple(j, cli_model_path(&p, "time.limit"), limit_sec, !limit_sec, limit_sec / 60);
	json_triple(j, "running", true, false, cli_between_sec(step->start_usec, c->now_usec));
	cli_model_step_times(j, step, c->now_usec);
	json_text(j, cli_model_path(&p, "submit_line"), step->submit_line);
	cli_model_step_state(j, step);
	json_object(j, "step");
	cli_model_step_name(j, step);
	json_object_end(j);
	put_tres(j, c, step);
	json_object_end(j);
}

int cli_model_running_steps(struct cli *c, const struct cli_step *steps, size_t count)
{
	struct cli_model m = {0};

	cli_model_begin(c, &m);
	json_array(&m.json, "steps");
	for (size_t i = 0; i < count; i++)
		put_step(&m.json, c, steps[i].job, steps[i].step);
	cli_model_records_end(&m);
	cli_model_last_update(&m);
	return cli_model_end(&m);
}

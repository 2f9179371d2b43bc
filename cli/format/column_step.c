/* cli/format/column_step.c: the columns of squeue --steps. Each getter is that of a row of proto/value/columns.def. */
#include <inttypes.h>
#include <unistd.h>

#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/format/job_request.h"
#include "cli/format/sluid.h"
#include "cli/format/step_files.h"
#include "proto/layout/layout.h"
#include "proto/value/states.h"

const Mu__StepRequest *cli_step_request(const Mu__StepRow *step)
{
	static const Mu__StepRequest none = MU__STEP_REQUEST__INIT;

	return step->request ? step->request : &none;
}

void cli_put_step_suffix(uint32_t step, struct mu_buf *out)
{
	if (mu_step_name(step))
		mu_buf_printf(out, ".%s", mu_step_name(step));
	else
		mu_buf_printf(out, ".%u", step);
}

void cli_put_step_ports(const Mu__StepRow *step, const char *none, struct mu_buf *out)
{
	if (!step->port_count)
		mu_buf_str(out, none);
	else if (step->port_count == 1)
		cli_put_number(out, step->first_port);
	else
		mu_buf_printf(out, "%u-%u", step->first_port, step->first_port + step->port_count - 1);
}

const char *cli_step_distribution(const Mu__StepRow *step)
{
	static const char *const words[] = {[MU_SPREAD_DEFAULT] = "Block",
					    [MU_SPREAD_BLOCK] = "Block",
					    [MU_SPREAD_CYCLIC] = "Cyclic",
					    [MU_SPREAD_PLANE] = "Plane",
					    [MU_SPREAD_ARBITRARY] = "Arbitrary"};

	return step->step < MU_STEP_BATCH && step->spread < sizeof words / sizeof *words ? words[step->spread]
											 : "Unknown";
}

static void put_text(struct mu_buf *out, const char *text, const char *unset)
{
	mu_buf_str(out, text && *text ? text : unset);
}

static void put_span(struct mu_buf *out, int64_t sec)
{
	char text[32];

	mu_span_print(sec, 1, text);
	mu_buf_str(out, text);
}

#define GET(column) static void get_##column(const struct cli_cell *c, struct mu_buf *out)
#define GET_TEXT(column, text, unset)       \
	GET(column)                         \
	{                                   \
		put_text(out, text, unset); \
	}
#define GET_NUMBER(column, number)           \
	GET(column)                          \
	{                                    \
		cli_put_number(out, number); \
	}
#define GET_REQUEST(field) GET_TEXT(field, cli_step_request(c->step)->field, "(null)")

GET_TEXT(name, c->step->name, "")
GET_TEXT(partition, c->job->partition, "N/A")
GET_TEXT(user, c->job->user, "N/A")
GET_TEXT(nodes, c->step->node_list, "")
GET_TEXT(state, mu_job_state_long(c->step->state), "")
GET_TEXT(cluster, c->cluster, "N/A")
GET_TEXT(container, c->step->container, "(null)")
GET_NUMBER(user_id, c->job->uid)
GET_NUMBER(tasks, c->step->tasks)
GET_NUMBER(cpus, c->step->cpus)
GET_NUMBER(job, c->step->job)
GET_NUMBER(array_job, c->job->array_job)
GET_REQUEST(container_id)
GET_REQUEST(network)
GET_REQUEST(cpus_per_tres)
GET_REQUEST(mem_per_tres)
GET_REQUEST(tres_bind)
GET_REQUEST(tres_freq)
GET_REQUEST(tres_per_step)
GET_REQUEST(tres_per_node)
GET_REQUEST(tres_per_socket)
GET_REQUEST(tres_per_task)

GET(id)
{
	if (c->job->het_job)
		cli_put_number(out, c->job->id);
	else
		cli_job_name(c->job, out);
	cli_put_step_suffix(c->step->step, out);
}

GET(ports)
{
	cli_put_step_ports(c->step, "(null)", out);
}

GET(array_task)
{
	if (c->job->array_job)
		cli_job_tasks(c->job, out);
	else
		mu_buf_str(out, "N/A");
}

GET(start)
{
	char text[CLI_DATE_MAX];

	cli_date_print(c->step->start_usec, text);
	mu_buf_str(out, text);
}

GET(limit)
{
	put_span(out, c->step->time_limit_sec ? c->step->time_limit_sec : MU_UNLIMITED_SEC);
}

GET(time)
{
	put_span(out,
		 cli_between_sec(c->step->start_usec, c->step->end_usec ? c->step->end_usec : c->now_usec));
}

GET(cpu_freq)
{
	struct cli_cpu_freq freq = cli_cpu_freq_parse(cli_step_request(c->step)->cpu_freq);
	const char *unset = c->step->step < MU_STEP_BATCH ? "Unknown" : "0";

	mu_buf_printf(out, "%s-%s:%s", *freq.min ? freq.min : unset, *freq.max ? freq.max : unset,
		      *freq.governor ? freq.governor : unset);
}

GET(sluid)
{
	mu_buf_str(out, cli_job_sluid(c->job).text);
}

GET(std_in)
{
	cli_step_file_path(c->job, c->step, STDIN_FILENO, out);
}

GET(std_out)
{
	cli_step_file_path(c->job, c->step, STDOUT_FILENO, out);
}

GET(std_err)
{
	cli_step_file_path(c->job, c->step, STDERR_FILENO, out);
}

static const struct cli_column columns[] = {
/* Slurm has no %C, %F and %K for steps. */
#define MU_COLUMN_STEP(letter, name, heading, getter, ...)                       \
	{                                                                        \
	    letter,                                                              \
	    name,                                                                \
	    heading,                                                             \
	    20,                                                                  \
	    (letter) == 'C' || (letter) == 'F' || (letter) == 'K' ? COL_OLD : 0, \
	    get_##getter},
#include "proto/value/columns.def"
};
const struct cli_columns cli_step_columns = {columns, sizeof columns / sizeof *columns};

/* cli/scontrol/resize.c: after a running job gave nodes back, the environment of its script still tells of all it had:
 * two scripts, one for each kind of shell, set it right. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/scontrol/scontrol.h"
#include "proto/layout/layout.h"
#include "proto/value/states.h"

static void set(struct mu_buf *out, bool csh, const char *name, const char *value)
{
	mu_buf_printf(out, csh ? "setenv %s \"%s\"\n" : "export %s=\"%s\"\n", name, value);
}

static void fill(const Mu__JobRow *j, bool csh, struct mu_buf *out)
{
	static const char *const gone[] = {"SLURM_NPROCS", "SLURM_NTASKS", "SLURM_TASKS_PER_NODE"};
	MU_CLEANUP(mu_buf_free) struct mu_buf cpus = {0};
	char count[16];
	uint32_t *each = calloc(j->n_alloc + 1, sizeof *each);

	if (!each)
		abort();
	for (size_t i = 0; i < j->n_alloc; i++)
		each[i] = j->alloc[i]->cpus - j->alloc[i]->idle_cpus;
	mu_buf_str(&cpus, "");
	mu_counts_print(each, j->n_alloc, &cpus);
	free(each);
	snprintf(count, sizeof count, "%u", j->node_count);
	set(out, csh, "SLURM_NODELIST", j->node_list);
	set(out, csh, "SLURM_JOB_NODELIST", j->node_list);
	set(out, csh, "SLURM_NNODES", count);
	set(out, csh, "SLURM_JOB_NUM_NODES", count);
	set(out, csh, "SLURM_JOB_CPUS_PER_NODE", (char *)cpus.data);
	for (size_t i = 0; i < sizeof gone / sizeof *gone; i++)
		mu_buf_printf(out, csh ? "unsetenv %s\n" : "unset %s\n", gone[i]);
}

static int write_one(const struct cli_host *host, const Mu__JobRow *j, bool csh, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	char name[64];

	snprintf(name, sizeof name, "slurm_job_%u_resize.%s", j->id, csh ? "csh" : "sh");
	fill(j, csh, &text);
	int rc = host->files_write(AT_FDCWD, name, O_CREAT | O_TRUNC | O_NOFOLLOW, 0700, text.data, text.len);

	return rc ? mu_fail(err, MU_EIO, "Could not write %s: %s", name, strerror(-rc)) : 0;
}

int scontrol_resized(struct scontrol *s, const struct cli_job_id *id)
{
	struct mu_err err = {0};
	Mu__JobRow **rows;
	size_t n;

	if (!s->cli->host)
		return 0;
	int code = scontrol_load_jobs(s, id, 1, false, &rows, &n, &err);

	for (size_t i = 0; i < n && !code; i++) {
		const Mu__JobRow *j = rows[i];
		if (j->state != JOB_RUNNING || !j->node_list)
			continue;
		code = write_one(s->cli->host, j, false, &err);
		code = code ? code : write_one(s->cli->host, j, true, &err);
		if (!code)
			fprintf(s->cli->out, "To reset Slurm environment variables, execute\n"
			       "  For bash or sh shells:  . ./slurm_job_%u_resize.sh\n"
			       "  For csh shells:         source ./slurm_job_%u_resize.csh\n",
			       j->id, j->id);
	}
	if (code)
		cli_message(s->cli, "%s\n", err.text);
	return code != 0;
}

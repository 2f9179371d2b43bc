/* See move.h. */
#include "cli/move/move.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/client/caller.h"
#include "cli/client/message.h"
#include "cli/move/back.h"
#include "cli/move/crontabs.h"
#include "cli/move/depend.h"
#include "cli/move/forward.h"
#include "cli/move/licenses.h"
#include "cli/move/nodes.h"
#include "cli/move/reservations.h"
#include "cli/move/slurm_version.h"
#include "cli/submit/submitter.h"

static const char LOCK_PATH[] = "/run/muster-import.lock";
enum { ROUND_IDS = 1000000 };

/* KEY's value in the output of scontrol show config, or FALLBACK. */
static const char *setting(struct move *m, const char *config, const char *key, const char *fallback)
{
	const char *line = strstr(config, mu_arena_printf(&m->cli->arena, "\n%s ", key));

	return line ? slurm_value(line, "= ", &m->cli->arena) : fallback;
}

int move_read_config(struct move *m, struct mu_err *err)
{
	char program[PATH_MAX], *config;

	m->slurm_bin = m->slurm_bin ? cli_absolute_path(&m->cli->arena, m->slurm_bin) : "/usr/bin";
	m->slurm_conf =
	    m->slurm_conf ? cli_absolute_path(&m->cli->arena, m->slurm_conf) : "/etc/slurm/slurm.conf";
	if (access(m->slurm_conf, R_OK))
		return mu_fail(err, MU_ENOENT,
			       "cannot read %s: %s; name Slurm's configuration with --slurm-conf",
			       m->slurm_conf, strerror(errno));
	if (realpath(mu_arena_printf(&m->cli->arena, "%s/scontrol", m->slurm_bin), program) &&
	    strcmp(basename(program), "muster") == 0)
		return mu_fail(err, MU_EINVAL,
			       "%s has Muster's commands; name the directory of Slurm's with --slurm-bin",
			       m->slurm_bin);
	if (slurm_version_read(m, &config, err))
		return err->code;
	m->slurm_cluster = setting(m, config, "ClusterName", "");
	m->slurm_tres = setting(m, config, "AccountingStorageTRES", "");
	m->slurm_private_data = setting(m, config, "PrivateData", "");
	m->slurm_has_database = strstr(setting(m, config, "AccountingStorageType", "slurmdbd"), "slurmdbd");
	m->slurm_next_id = queue_number(setting(m, config, "NEXT_JOB_ID", ""));
	m->slurm_max_id = queue_number(setting(m, config, "MaxJobId", ""));
	if (!m->slurm_next_id || !m->slurm_max_id)
		return mu_fail(err, MU_EINVAL,
			       "%s/scontrol shows no MaxJobId or NEXT_JOB_ID; check --slurm-bin",
			       m->slurm_bin);
	return 0;
}

uint32_t move_first_job_id(uint32_t next_id)
{
	uint32_t middle = next_id / 2 + MOVE_MAX_JOB_ID / 2;

	return middle > next_id + 2 * ROUND_IDS ? middle - middle % ROUND_IDS : middle;
}

static int check_ids(struct move *m, const Mu__ClusterRow *cluster, struct mu_err *err)
{
	const Mu__ConfigRow *own;

	if (muster_held_config(m->cli, &own, err))
		return err->code;
	uint32_t next = m->slurm_next_id, last = m->slurm_max_id, first = own->config->first_job_id;
	uint32_t border = first > next ? first : move_first_job_id(next);

	if (last < first || m->back || m->without_jobs) {
		move_report("Job IDs:  Slurm's next is %u and its MaxJobId %u; Muster's next is %u", next,
			    last, cluster->next_job_id);
		return 0;
	}
	return mu_fail(err, MU_EINVAL,
		       "the job IDs overlap: Slurm has MaxJobId=%u, and Muster FirstJobId=%u; set "
		       "MaxJobId=%u in Slurm and FirstJobId=%u in Muster, and reconfigure both",
		       last, first, border - 1, border);
}

int move_check(struct move *m, struct mu_err *err)
{
	if (cli_uid())
		return mu_fail(err, MU_EPERM, "only root can move jobs between Slurm and Muster");
	if (move_read_config(m, err))
		return err->code;
	const Mu__ClusterRow *cluster = cli_cluster_row(m->cli, err);

	if (!cluster)
		return err->code;
	if (cli_is_sandbox(m->cli) && !m->plan)
		return mu_fail(err, MU_EINVAL, "%s is a trial cluster, which runs no jobs; unset SLURM_CONF",
			       m->cli->conf.path);
	return check_ids(m, cluster, err);
}

static int run_locked(struct move *m, struct mu_err *err)
{
	if (m->back && (return_crontabs(m, err) || move_back(m, err)))
		return err->code;
	if (!m->back && (move_licenses(m, err) || move_reservations(m, err) || move_nodes(m, err)))
		return err->code;
	if (!m->back && !m->without_jobs && (move_crontabs(m, err) || move_forward(m, err)))
		return err->code;
	if (!m->without_jobs && move_depend_settle(m, err))
		return err->code;
	if ((m->partitions || m->accounts || m->users) && !*m->has_selected)
		cli_warning(m->cli, "no unfinished job is selected; if you expected one, check the names");
	return m->problems ? mu_fail(err, MU_EINVAL, "%u of the lines above need your attention", m->problems)
			   : 0;
}

int move_run(struct move *m, struct mu_err *err)
{
	int fd = open(LOCK_PATH, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return mu_fail(err, MU_EIO, "cannot open %s: %s", LOCK_PATH, strerror(errno));
	m->has_selected = mu_arena_alloc(&m->cli->arena, sizeof *m->has_selected);
	int code =
	    flock(fd, LOCK_EX | LOCK_NB)
		? mu_fail(err, MU_EBUSY, "another import is running; repeat this one when it has ended")
		: run_locked(m, err);
	close(fd);
	mu_map_clear(&m->refusals);
	mu_map_clear(&m->cron_jobs);
	return code;
}

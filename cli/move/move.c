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
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/move/back.h"
#include "cli/move/crontabs.h"
#include "cli/move/depend.h"
#include "cli/move/forward.h"
#include "cli/move/licenses.h"
#include "cli/move/nodes.h"
#include "cli/move/reservations.h"
#include "proto/config/sandbox.h"
#include "proto/schema/level.h"
#include "proto/schema/require_level.h"

static const char LOCK_PATH[] = "/run/muster-import.lock";
enum { SUGGESTED_IDS = 1000000 };

/* KEY's number in the output of scontrol show config, or 0. */
static uint32_t setting(const char *config, const char *key)
{
	const char *line = strstr(config, key), *equals = line ? strchr(line, '=') : NULL;

	return equals ? queue_number(equals + 1) : 0;
}

static int check_ids(struct move *m, const Mu__ClusterRow *cluster, struct mu_err *err)
{
	const Mu__ConfigRow *own;
	char *config;

	if (slurm_run(m, WORDS("scontrol", "show", "config"), &m->cli->arena, &config, err) ||
	    muster_held_config(m->cli, &own, err))
		return err->code;
	const char *name = strstr(config, "\nClusterName ");

	m->slurm_cluster = slurm_value(name ? name : "", "= ", &m->cli->arena);
	const char *storage = strstr(config, "\nAccountingStorageType ");

	m->slurm_has_database = !storage || strstr(slurm_value(storage, "= ", &m->cli->arena), "slurmdbd");
	uint32_t next = setting(config, "\nNEXT_JOB_ID "), last = setting(config, "\nMaxJobId "),
		 first = own->config->first_job_id;
	uint32_t border = first > next ? first : (next / SUGGESTED_IDS + 2) * SUGGESTED_IDS;

	if (!next || !last)
		return mu_fail(err, MU_EINVAL,
			       "%s/scontrol shows no MaxJobId or NEXT_JOB_ID; check --slurm-bin",
			       m->slurm_bin);
	if (last < first || m->back) {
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
	Mu__Query query = MU__QUERY__INIT;
	char program[PATH_MAX];
	void **rows;
	size_t count;

	m->slurm_bin = m->slurm_bin ? m->slurm_bin : "/usr/bin";
	m->slurm_conf = m->slurm_conf ? m->slurm_conf : "/etc/slurm/slurm.conf";
	if (cli_uid())
		return mu_fail(err, MU_EPERM, "only root can move jobs between Slurm and Muster");
	if (access(m->slurm_conf, R_OK))
		return mu_fail(err, MU_ENOENT,
			       "cannot read %s: %s; name Slurm's configuration with --slurm-conf",
			       m->slurm_conf, strerror(errno));
	if (realpath(mu_arena_printf(&m->cli->arena, "%s/scontrol", m->slurm_bin), program) &&
	    strcmp(basename(program), "muster") == 0)
		return mu_fail(err, MU_EINVAL,
			       "%s has Muster's commands; name the directory of Slurm's with --slurm-bin",
			       m->slurm_bin);
	query.has_what = 1;
	query.what = MU__WHAT__WHAT_CLUSTER;
	if (cli_query_all(m->cli, &query, &mu__cluster_row__descriptor, &rows, &count, err))
		return err->code;
	if (m->cli->conf.controllers == 1 && strcmp(m->cli->conf.controller[0].name, FORK_CONTROLLER) == 0 &&
	    !m->plan)
		return mu_fail(err, MU_EINVAL, "%s is a trial cluster, which runs no jobs; unset SLURM_CONF",
			       m->cli->conf.path);
	uint32_t level = count ? ((Mu__ClusterRow *)rows[0])->level : 0;
	if (mu_require_level(level, SCH_LEVEL_MOVES, "Moving jobs", err))
		return MU_EINVAL;
	return check_ids(m, rows[0], err);
}

static int run_locked(struct move *m, struct mu_err *err)
{
	if (m->back ? return_crontabs(m, err) || move_back(m, err)
		    : move_licenses(m, err) || move_reservations(m, err) || move_nodes(m, err) ||
			  move_crontabs(m, err) || move_forward(m, err))
		return err->code;
	if (move_depend_settle(m, err))
		return err->code;
	return m->problems ? mu_fail(err, MU_EINVAL, "%u of the lines above need your attention", m->problems)
			   : 0;
}

int move_run(struct move *m, struct mu_err *err)
{
	int fd = open(LOCK_PATH, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return mu_fail(err, MU_EIO, "cannot open %s: %s", LOCK_PATH, strerror(errno));
	int code =
	    flock(fd, LOCK_EX | LOCK_NB)
		? mu_fail(err, MU_EBUSY, "another import is running; repeat this one when it has ended")
		: run_locked(m, err);
	close(fd);
	mu_map_clear(&m->cron_jobs);
	return code;
}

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
#include "cli/client/conf.h"
#include "cli/move/back.h"
#include "cli/move/crontabs.h"
#include "cli/move/forward.h"
#include "cli/move/licenses.h"
#include "cli/move/nodes.h"
#include "cli/move/reservations.h"
#include "cli/move/slurm_version.h"
#include "cli/move/saved.h"
#include "cli/submit/submitter.h"

static const char LOCK_PATH[] = "/run/muster-import.lock";
enum { ROUND_IDS = 1000000 };

/* KEY's value in the output of scontrol show config, or FALLBACK. */
static const char *setting(struct move *m, const char *config, const char *key, const char *fallback)
{
	const char *line = strstr(config, mu_arena_printf(&m->cli->arena, "\n%s ", key));

	return line ? slurm_value(line, "= ", &m->cli->arena) : fallback;
}

void move_set_paths(struct move *m)
{
	const char *inherited = getenv("SLURM_CONF");
	char own[PATH_MAX], slurms[PATH_MAX];

	m->slurm_bin = m->slurm_bin ? cli_absolute_path(&m->cli->arena, m->slurm_bin) : "/usr/bin";
	m->slurm_conf =
	    m->slurm_conf ? cli_absolute_path(&m->cli->arena, m->slurm_conf) : "/etc/slurm/slurm.conf";
	if (inherited && realpath(inherited, own) && realpath(m->slurm_conf, slurms) &&
	    strcmp(own, slurms) == 0)
		(void)unsetenv("SLURM_CONF");
}

int move_read_config(struct move *m, struct mu_err *err)
{
	char program[PATH_MAX], *config;

	move_set_paths(m);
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

	if (m->without_muster && cluster)
		return mu_fail(err, MU_EINVAL,
			       "Muster's controllers answer, and know what has become of each job; omit "
			       "--without-muster");
	if (m->without_muster)
		return 0;
	if (!cluster && m->back)
		return mu_wrap(err, "if Muster's controllers are lost, add --without-muster");
	if (!cluster)
		return err->code;
	if (cli_is_sandbox(m->cli) && !m->plan)
		return mu_fail(err, MU_EINVAL, "%s is a trial cluster, which runs no jobs; unset SLURM_CONF",
			       m->cli->conf.path);
	return check_ids(m, cluster, err);
}

bool move_has_stopped_slurm(struct move *m)
{
	move_set_paths(m);
	m->is_slurm_stopped = move_saved_exists() && !move_slurm_answers(m);
	return m->is_slurm_stopped;
}

int move_hand_over(struct move *m, const char *verb, const char *accounts, struct mu_err *err)
{
	const char *muster = spawn_find("muster", ":", &m->cli->arena);
	bool needs_muster = strcmp(verb, "back") != 0;

	if (cli_uid())
		return mu_fail(err, MU_EPERM, "only root can switch the shells of a host");
	move_set_paths(m);
	m->slurm_cluster = m->slurm_cluster ? m->slurm_cluster : "";
	if (needs_muster && !cli_cluster_row(m->cli, err))
		return err->code;
	if (needs_muster && cli_is_sandbox(m->cli) && !m->plan)
		return mu_fail(err, MU_EINVAL, "%s is a trial cluster, which runs no jobs; unset SLURM_CONF",
			       m->cli->conf.path);
	return move_script(m,
			   WORDS("import-hand-over", verb, muster, needs_muster ? m->cli->conf.path : "",
				 accounts ? accounts : "", m->plan ? "plan" : ""),
			   err);
}

static int run_sync(struct move *m, struct mu_err *err)
{
	if (move_licenses(m, err) || move_reservations(m, err) || move_nodes(m, err))
		return err->code;
	return m->plan ? 0 : move_hand_over(m, "refresh", NULL, err);
}

static int stop_slurm(struct move *m, struct mu_err *err)
{
	if (move_hand_over(m, "check", NULL, &(struct mu_err){0}))
		m->problems++;
	if (move_forward_check(m, err))
		return err->code;
	if (m->problems && !m->plan)
		return mu_fail(
		    err, MU_EINVAL,
		    "nothing has changed, because the queue moves only at the final switch; --plan "
		    "also lists the jobs that cannot move");
	if (!m->plan && move_saved_discard(err))
		return err->code;
	return run_sync(m, err) ? err->code : move_forward(m, err);
}

static int run_queue(struct move *m, struct mu_err *err)
{
	if (m->is_slurm_stopped)
		move_report("Slurm:    was stopped by an earlier --queue");
	else if (stop_slurm(m, err))
		return err->code;
	else if (m->plan || m->problems)
		return 0;
	if (move_saved_submit(m, err))
		return err->code;
	return m->plan || m->problems ? 0 : move_hand_over(m, "finish", NULL, err);
}

static int run_return(struct move *m, struct mu_err *err)
{
	if (!m->plan && move_saved_discard(err))
		return err->code;
	if (!m->without_muster)
		return return_crontabs(m, err) ? err->code : move_back(m, err);
	restore_crontabs(m);
	return move_back_without_muster(m, err);
}

static int run_locked(struct move *m, struct mu_err *err)
{
	int code;

	if (m->back)
		code = run_return(m, err);
	else if (m->without_jobs)
		code = run_sync(m, err);
	else
		code = run_queue(m, err);
	if (code)
		return code;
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
	mu_map_clear(&m->refusals);
	mu_map_clear(&m->cron_jobs);
	return code;
}

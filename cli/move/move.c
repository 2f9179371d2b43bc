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
#include "cli/client/query.h"
#include "cli/move/queue.h"
#include "cli/move/saved.h"
#include "cli/move/slurm_version.h"
#include "cli/submit/submitter.h"
#include "proto/base/compare.h"
#include "proto/config/keys.h"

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

static int check_no_sandbox(const struct move *m, struct mu_err *err)
{
	if (cli_is_sandbox(m->cli) && !m->plan)
		return mu_fail(err, MU_EINVAL, "%s is a trial cluster, which runs no jobs; unset SLURM_CONF",
			       m->cli->conf.path);
	return 0;
}

int move_check(struct move *m, struct mu_err *err)
{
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
	return check_no_sandbox(m, err) ? err->code : check_ids(m, cluster, err);
}

bool move_has_stopped_slurm(struct move *m)
{
	char *version;

	move_set_paths(m);
	/* The first command learns which messages do not mean that Slurm has failed. */
	return move_saved_exists() &&
	       !slurm_run_first(m, WORDS("scontrol", "--version"), &version, &(struct mu_err){0}) &&
	       !move_slurm_answers(m);
}

int move_hand_over(struct move *m, const char *verb, const char *accounts, struct mu_err *err)
{
	const char *muster = spawn_find("muster", ":", &m->cli->arena), *conf = "";
	const char *plan = m->plan ? "plan" : "";

	if (cli_uid())
		return mu_fail(err, MU_EPERM, "only root can switch the shells of a host");
	move_set_paths(m);
	if (!m->slurm_cluster)
		m->slurm_cluster = "";
	if (strcmp(verb, "back") != 0) {
		if (!cli_cluster_row(m->cli, err) || check_no_sandbox(m, err))
			return err->code;
		conf = m->cli->conf.path;
	}
	return move_script(m, WORDS("import-hand-over", verb, muster, conf, accounts ? accounts : "", plan),
			   err);
}

/* ---- the conditions of the final switch and of the return ---- */

/* Adds the names of Slurm's partitions that are not inactive to RET_NAMES, each after a space. */
static int list_active_partitions(struct move *m, struct mu_buf *ret_names, struct mu_err *err)
{
	enum { NAME, STATE, COLUMNS };
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};
	struct slurm_table partitions;

	if (slurm_table(m, WORDS("sinfo", "--all", "--local", "--noheader"),
			WORDS("PartitionName", "Available"), &m->cli->arena, &partitions, err))
		return err->code;
	for (size_t i = 0; i < partitions.rows; i++) {
		char *const *cell = partitions.cell + i * COLUMNS;

		if (!mu_starts_with(cell[STATE], "inact") && !mu_map_put_str(&seen, cell[NAME], m))
			mu_buf_printf(ret_names, " %s", cell[NAME]);
	}
	return 0;
}

int move_check_switch(struct move *m, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf active = {0};
	struct slurm_table started;

	if (move_hand_over(m, "check", NULL, &(struct mu_err){0}))
		m->problems++;
	if (list_active_partitions(m, &active, err) ||
	    queue_table_read(m, "--states=R,S,ST,CF,CG", &m->cli->arena, &started, err))
		return err->code;
	if (active.len) {
		move_report(
		    "Not yet:  Slurm takes or starts jobs; give these of its partitions State=INACTIVE:%s",
		    (char *)active.data);
		m->problems++;
	}
	if (started.rows) {
		move_report("Not yet:  %zu jobs still run in Slurm, such as %s; wait until they have ended",
			    started.rows, started.cell[0]);
		m->problems++;
	}
	if (m->plan)
		return 0;
	if (m->problems)
		return mu_fail(
		    err, MU_EINVAL,
		    "nothing has changed, because the queue moves only at the final switch; --plan "
		    "also lists the jobs that cannot move");
	return move_saved_discard(err);
}

int move_check_return(struct move *m, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf in_slurm = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf own = {0};
	Mu__PartitionRow **rows;
	size_t count;

	if (list_active_partitions(m, &in_slurm, err) ||
	    cli_query_rows(m->cli, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor, (void ***)&rows,
			   &count, err))
		return err->code;
	for (size_t i = 0; i < count; i++)
		if (!mu_list_has(rows[i]->conf->state, "INACTIVE"))
			mu_buf_printf(&own, " %s", rows[i]->conf->name);
	if (!in_slurm.len) {
		move_report("Not yet:  Slurm takes no jobs; give its partitions State=UP");
		m->problems++;
	}
	if (own.len) {
		move_report(
		    "Not yet:  Muster takes or starts jobs; give these of its partitions State=INACTIVE:%s",
		    (char *)own.data);
		m->problems++;
	}
	if (move_hand_over(m, "check-back", NULL, &(struct mu_err){0}))
		m->problems++;
	if (m->problems)
		return mu_fail(err, MU_EINVAL,
			       "nothing has changed, because jobs return only from a closed Muster to an "
			       "open Slurm; --plan shows what would return");
	return 0;
}

/* ---- the beginning and the end of a run ---- */

int move_lock(struct mu_err *err)
{
	if (cli_uid())
		return mu_fail(err, MU_EPERM, "only root can move jobs between Slurm and Muster");
	int fd = open(LOCK_PATH, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return mu_fail(err, MU_EIO, "cannot open %s: %s", LOCK_PATH, strerror(errno));
	if (flock(fd, LOCK_EX | LOCK_NB))
		return mu_fail(err, MU_EBUSY, "another import is running; repeat this one when it has ended");
	return 0;
}

int move_result(const struct move *m, struct mu_err *err)
{
	if (m->problems)
		return mu_fail(err, MU_EINVAL, "%u of the lines above need your attention", m->problems);
	return 0;
}

void move_done(struct move *m)
{
	mu_map_clear(&m->refusals);
	mu_map_clear(&m->cron_jobs);
}

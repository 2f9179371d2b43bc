/* See saved.h. */
#include "cli/move/saved.h"

#include <string.h>
#include <unistd.h>

#include "cli/client/people.h"
#include "cli/move/submission.h"
#include "log/os/files.h"
#include "proto/schema/pb.h"

static const char PATH[] = MOVE_SAVED_DIR "/queue", STATES[] = MOVE_SAVED_DIR "/unconfirmed";
enum { LENGTH_BYTES = 4, STOP_WAIT_SEC = 30, IDS_PER_QUERY = 1000 };

void move_saved_add(struct mu_buf *list, const Mu__SubmitAsk *ask)
{
	size_t at = list->len;

	mu_buf_add(list, (uint8_t[LENGTH_BYTES]){0}, LENGTH_BYTES);
	size_t len = mu_pb_pack(&ask->base, list);

	mu_put_be32(list->data + at, (uint32_t)len);
}

static int write_file(const char *path, const struct mu_buf *content, struct mu_err *err)
{
	int code = files_make_dirs(MOVE_SAVED_DIR, 0700);

	if (!code)
		code = files_replace(path, 0600, (struct mu_view){content->data, content->len});
	return code ? mu_fail(err, MU_EIO, "cannot write %s: %s", path, strerror(-code)) : 0;
}

int move_saved_write(const struct mu_buf *list, const struct mu_buf *states, struct mu_err *err)
{
	return write_file(STATES, states, err) ? err->code : write_file(PATH, list, err);
}

bool move_saved_exists(void)
{
	return access(PATH, F_OK) == 0;
}

int move_saved_discard(struct mu_err *err)
{
	return unlink(PATH) && errno != ENOENT ? mu_fail(err, MU_EIO, "cannot remove %s: %m", PATH) : 0;
}

void move_saved_report(const Mu__SubmitAsk *ask, const char *verdict)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *name = ask->spec->name ? ask->spec->name : "";

	move_report("Job %u: %s (%s, %.60s%s)", ask->moved->job, verdict,
		    cli_user_name(&arena, ask->moved->uid), name, ask->spec->hold ? ", held" : "");
}

bool move_slurm_answers(const struct move *m)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char *shown;

	return !slurm_run(m, WORDS("scontrol", "ping"), &arena, &shown, &(struct mu_err){0}) &&
	       strstr(shown, " is UP");
}

/* The lines with their names, or NULL if no slurmdbd answers. */
static const char *clusters_of_database(const struct move *m)
{
	const char *const *words = WORDS("sacctmgr", "-nP", "show", "cluster", "format=Cluster");
	char *shown;

	return slurm_run(m, words, &m->cli->arena, &shown, &(struct mu_err){0}) ? NULL : shown;
}

/* Its sacct would show the moved jobs as pending for ever. */
static void stop_database(const struct move *m)
{
	const char *clusters = m->plan ? NULL : clusters_of_database(m);
	char *shown;

	if (!clusters)
		return;
	if (strchr(clusters, '\n') != strrchr(clusters, '\n')) {
		move_report("Slurm:    slurmdbd serves other clusters and goes on, so its sacct shows the "
			    "moved jobs as pending");
		return;
	}
	/* sacctmgr complains that the daemon has gone, so only the result counts. */
	(void)slurm_run(m, WORDS("sacctmgr", "-i", "shutdown"), &m->cli->arena, &shown, &(struct mu_err){0});
	for (unsigned waited_sec = 0; clusters_of_database(m); waited_sec++) {
		if (waited_sec == STOP_WAIT_SEC) {
			move_report("Slurm:    slurmdbd still answers; stop it, because its sacct shows the "
				    "moved jobs as pending");
			return;
		}
		sleep(1);
	}
	move_report("Slurm:    slurmdbd is stopped; disable it too");
}

static Mu__SubmitAsk *unpack_next(struct mu_view *rest, struct mu_arena *arena)
{
	if (rest->len < LENGTH_BYTES || mu_get_be32(rest->data) > rest->len - LENGTH_BYTES)
		return NULL;
	struct mu_view packed = {rest->data + LENGTH_BYTES, mu_get_be32(rest->data)};
	Mu__SubmitAsk *ask =
	    (Mu__SubmitAsk *)mu_pb_unpack(&mu__submit_ask__descriptor, packed.data, packed.len, arena);

	*rest = (struct mu_view){packed.data + packed.len, rest->len - LENGTH_BYTES - packed.len};
	return ask && ask->moved && ask->spec ? ask : NULL;
}

static int take_next(struct mu_view *rest, struct mu_arena *arena, Mu__SubmitAsk **ret, struct mu_err *err)
{
	*ret = unpack_next(rest, arena);
	if (*ret)
		return 0;
	(void)mu_fail(err, MU_EIO, "%s is damaged; start Slurm's daemons, and repeat the command", PATH);
	return MU_EIO;
}

int move_saved_states(const struct move *m, const struct mu_buf *list, struct mu_buf *ret, struct mu_err *err)
{
	for (struct mu_view rest = {list->data, list->len}; rest.len;) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		MU_CLEANUP(mu_buf_free) struct mu_buf ids = {0};
		Mu__SubmitAsk *ask;
		char *shown;

		for (unsigned count = 0; rest.len && count < IDS_PER_QUERY; count++) {
			if (take_next(&rest, &arena, &ask, err))
				return err->code;
			mu_buf_printf(&ids, "%s%u", ids.len ? "," : "", ask->moved->job);
		}
		if (slurm_run(m, WORDS("sacct", "--jobs", (char *)ids.data, "-XnP", "--format=JobID,State"),
			      &arena, &shown, err))
			return err->code;
		mu_buf_str(ret, shown);
	}
	return 0;
}

/* Fails unless Slurm's database shows the jobs of LIST as it did before the controller was stopped. */
static int confirm(const struct move *m, const struct mu_buf *list, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf before = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf after = {0};
	int code = files_read(AT_FDCWD, STATES, 0, SIZE_MAX / 2, &before);

	if (code == -ENOENT)
		return 0;
	if (code)
		return mu_fail(err, MU_EIO, "cannot read %s: %s", STATES, strerror(-code));
	if (move_saved_states(m, list, &after, err))
		return err->code;
	if (before.len != after.len || (before.len && memcmp(before.data, after.data, before.len) != 0))
		return mu_fail(err, MU_EBUSY, "a job was cancelled in Slurm at the last moment");
	return !m->plan && unlink(STATES) ? mu_fail(err, MU_EIO, "cannot remove %s: %m", STATES) : 0;
}

static bool has_dependency(const Mu__SubmitAsk *ask)
{
	for (size_t i = 0; i <= ask->n_component; i++)
		if (move_component(ask, i)->dependency)
			return true;
	return false;
}

static int submit(struct move *m, struct queue *q, Mu__SubmitAsk *ask, unsigned *moved, struct mu_err *err)
{
	struct queue_job j = {.id = ask->moved->job, .own_id = ask->moved->job, .stage = STAGE_MOVING};
	struct mu_err why = {0};

	if (queue_read_own(m, q, &j, err))
		return err->code;
	if (j.own_count)
		return 0;
	if (m->problems && has_dependency(ask))
		(void)mu_fail(&why, MU_EDEPENDENCY, "it may depend on one of those above");
	else if (!m->plan && move_submit(m, ask, &why, err))
		return err->code;
	if (why.code) {
		move_report("Job %u: waits in %s until you repeat the command: %s", j.id, PATH, why.text);
		m->problems++;
		return 0;
	}
	move_saved_report(ask, m->plan ? "would move" : "moved");
	++*moved;
	return 0;
}

int move_saved_submit(struct move *m, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	int code = files_read(AT_FDCWD, PATH, 0, SIZE_MAX / 2, &list);
	unsigned moved = 0;

	if (code)
		return mu_fail(err, MU_EIO, "cannot read %s: %s", PATH, strerror(-code));
	if (confirm(m, &list, err))
		return mu_wrap(err,
			       "no job has moved, and all are held; start slurmctld, and repeat the command");
	stop_database(m);
	for (struct mu_view rest = {list.data, list.len}; rest.len;) {
		MU_CLEANUP(queue_done) struct queue q = {0};
		Mu__SubmitAsk *ask;

		if (take_next(&rest, &q.arena, &ask, err))
			return err->code;
		if (submit(m, &q, ask, &moved, err))
			return mu_wrap(err, "stopped at job %u; repeat the command", ask->moved->job);
	}
	move_report("Queue:    %u %s, and %u are left", moved, m->plan ? "would move" : "moved", m->problems);
	return m->plan || m->problems ? 0 : write_file(PATH, &(struct mu_buf){0}, err);
}

/* exec/agent/spool_wait.c: see spool_wait.h. */
#include "exec/agent/spool_wait.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/runtime/client.h"
#include "exec/agent/self_check.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"

enum {
	EXTRA_BYTES = 16 * 1024, /* what a step's order has beyond the request */
	PLENTY_BYTES = 1024 * 1024,
	STEP_FILES = 4,
	NEW_WAIT_GAP_USEC = 60000000, /* srun asks again sooner than this */
};

static int try_to_write(const struct agent *a, size_t bytes, struct mu_err *err)
{
	static const char name[] = "step-check";
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	int code =
	    exe_spool_write(a->spool_dir, name, mu_arena_alloc(&arena, bytes), bytes, 0600, false, err);

	(void)unlinkat(a->spool_dir, code ? "step-check.new" : name, 0);
	return code;
}

/* Root may use more than the free space shows, so only a trial can say that there is too little. */
static int check_room(const struct agent *a, size_t bytes, struct mu_err *err)
{
	struct statvfs fs;

	if (fstatvfs(a->spool_dir, &fs))
		return try_to_write(a, bytes, err);
	if (fs.f_files && fs.f_ffree < STEP_FILES)
		return mu_fail(err, MU_EIO, "no free inodes");
	if (fs.f_flag & ST_RDONLY || fs.f_bavail * fs.f_frsize < bytes + PLENTY_BYTES)
		return try_to_write(a, bytes, err);
	return 0;
}

static void announce(const struct agent *a, struct agent_attempt *t, const char *cause)
{
	const char *text = mu_arena_printf(&t->arena, "a step waits for room in the spool directory %s on %s",
					   a->spool, a->node);

	diag_error("job %u: %s: %s", t->order->job, text, cause);
	agent_tell_job(t, text);
	self_check_soon(MU_FAILURE_SPOOL);
}

bool spool_wait_defers_step(struct agent *a, struct agent_attempt *t, struct agent_client *c,
			    const Mu__StepAsk *ask)
{
	int64_t now = exe_boot_usec(), patience_usec = a->live->slurmd_timeout_sec * INT64_C(1000000);
	struct mu_err err = {0};

	if (ask->from_outside && t->order->spec->batch)
		return false;
	if (check_room(a, c->ask.len + EXTRA_BYTES, &err) == 0) {
		t->spool_refused_usec = 0;
		return false;
	}
	if (!t->spool_refused_usec || now - t->spool_refused_usec > NEW_WAIT_GAP_USEC) {
		t->spool_full_since_usec = now;
		announce(a, t, err.text);
	}
	t->spool_refused_usec = now;
	if (patience_usec && now - t->spool_full_since_usec >= patience_usec)
		return false;
	agent_refuse(c, MU_EBUSY, true, err.text);
	return true;
}

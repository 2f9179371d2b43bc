/* log/ctld/view/damage.c: see damage.h. */
#include "log/ctld/view/damage.h"

#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/os/diag.h"
#include "log/os/fds.h"
#include "log/shared/state_dir.h"

enum { RESTART_PAUSE_MSEC = 1000, REPORT_MSEC = 1000 };

static struct {
	char **argv;
	char program[PATH_MAX];
	uid_t uid;
	int64_t msec;
} started;

void ctl_damage_init(char **argv)
{
	/* Unlike /proc/self/exe, this path keeps the name of the process. NOLINTNEXTLINE(performance-no-int-to-ptr) */
	const char *path = (const char *)getauxval(AT_EXECFN);
	char dir[PATH_MAX] = "";

	if (path && (*path == '/' || getcwd(dir, sizeof dir)) &&
	    snprintf(started.program, sizeof started.program, "%s%s%s", dir, *dir ? "/" : "", path) <
		PATH_MAX)
		started.argv = argv;
	started.uid = geteuid();
	started.msec = ctl_mono_msec();
}

void ctl_damage_restart(struct ctl *c, unsigned parts, const char *why)
{
	sigset_t none;

	atomic_store(&c->rebuilding, true);
	if (c->replica &&
	    access(STATE_PATH(c->raft_dir, "identity"), F_OK) != 0) /* It would start as a new replica. */
		(void)log_replica_save_identity(c->replica);
	/* A note cannot be written if its directory is gone, but the next start sees that too. */
	if (parts & CTL_DAMAGED_VIEW)
		(void)state_note_write(c->state_dir, STATE_VIEW_DAMAGED, why, NULL);
	if (parts & CTL_DAMAGED_LOG)
		(void)state_note_write(c->state_dir, STATE_LOG_DAMAGED, why, NULL);
	diag_error("Controller %s must restart to repair its storage: %s.", c->opt.name, why);
	if (started.argv && geteuid() == started.uid && !c->opt.change_dir && !c->opt.clean && !c->closing) {
		if (ctl_mono_msec() - started.msec < RESTART_PAUSE_MSEC)
			(void)usleep(RESTART_PAUSE_MSEC * 1000);
		sigemptyset(&none);
		(void)pthread_sigmask(SIG_SETMASK, &none, NULL);
		diag_flush();
		fds_close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
		(void)execv(started.program, started.argv);
	}
	diag_fatal("Exiting. If no service manager restarts musterd, start it again by hand.");
}

void ctl_damage_write_failed(struct ctl *c, const struct mu_err *err)
{
	if (err->code == MU_ECORRUPT)
		ctl_damage_restart(c, CTL_DAMAGED_VIEW, err->text);
	diag_fatal("Cannot write the query database: %s", err->text);
}

void ctl_damage_diverged(void *arg)
{
	static const char why[] =
	    "its history differs from the cluster's; if a controller was started from an old copy, "
	    "acknowledged changes were lost";
	struct ctl *c = arg;
	uint64_t term = 0, index = 0;
	char text[48];

	if (c->replica)
		log_replica_floor(c->replica, &term, &index);
	(void)snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64, term, index);
	/* The floor holds only if this log is never used again. */
	if (state_note_write(c->state_dir, STATE_LOG_DAMAGED, why, NULL) == 0)
		(void)state_note_write(c->state_dir, STATE_LOG_FLOOR, text, NULL);
	ctl_damage_restart(c, CTL_DAMAGED_VIEW, why);
}

void ctl_damage_check_chain(struct ctl *c, uint64_t pos, const struct mu_hash *chain)
{
	struct mu_hash own = c->chain, digest;
	int64_t usec;
	bool known;

	if (pos != sch_pos(c->st) && view_mark(c->view, pos, &own, &digest, &known, &usec, NULL))
		return;
	if (memcmp(&own, chain, sizeof own) != 0)
		ctl_damage_diverged(c);
}

int ctl_history_check(struct ctl *c, struct mu_err *err)
{
	unsigned percent = view_history_percent(c->view);

	if (percent == 100)
		return 0;
	return mu_fail(err, MU_ENOTREADY,
		       "Controller %s is still copying the history from another controller (%u%% done)",
		       c->opt.name, percent);
}

bool ctl_history_is_needed(const Mu__Request *request)
{
	switch (request->ask_case) {
	case MU__REQUEST__ASK_QUERY:
		break;
	case MU__REQUEST__ASK_LOG:
		return !request->log->wait_only;
	case MU__REQUEST__ASK_RECEIPT:
	case MU__REQUEST__ASK_RESTORE:
	case MU__REQUEST__ASK_OUTPUT:
	case MU__REQUEST__ASK_ANALYSIS:
		return true;
	default:
		return false;
	}
	switch (request->query->what) {
	case MU__WHAT__WHAT_ACCT:
	case MU__WHAT__WHAT_MOMENTS:
	case MU__WHAT__WHAT_ACTS:
	case MU__WHAT__WHAT_USAGE:
	case MU__WHAT__WHAT_EVENTS:
	case MU__WHAT__WHAT_WHY:
	case MU__WHAT__WHAT_TRACE:
		return true;
	default:
		return request->query->at && *request->query->at;
	}
}

void ctl_damage_refuse(struct ctl *c, struct ctl_req *req, int code, const char *text)
{
	struct mu_err partial;

	if (req->request->ask_case == MU__REQUEST__ASK_BLOB && ctl_history_check(c, &partial))
		ctl_req_fail(c, req, partial.code, partial.text);
	else if ((code == MU_ECORRUPT || code == MU_EIO) && atomic_load(&c->has_whole_peer))
		ctl_req_fail(c, req, MU_ENOTREADY, text);
	else
		ctl_req_fail(c, req, code, text);
}

bool ctl_peer_is_whole(const struct ctl *c, const struct ctl_peer *peer)
{
	if (!log_replica_peer_up(c->replica, peer->id) || !peer->pos)
		return false;
	/* One that has just lost its log knows no members, so it answers pings but reports nothing. */
	return ctl_mono_msec() - peer->storage_msec < REPORT_MSEC && !peer->repairing &&
	       peer->history_percent == 100;
}

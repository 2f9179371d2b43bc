/* log/ctld/commit/id_skip.c: see id_skip.h. */
#include "log/ctld/commit/id_skip.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "log/client/key_archive.h"
#include "log/ctld/commit/own_event.h"
#include "log/ctld/commit/restore_hold.h"
#include "log/ctld/runtime/generation.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/shared/state_dir.h"
#include "proto/config/conf.h"

enum { MARGIN_IDS = 100000, USEC_PER_ID = 100000, MARK_BYTES = 48 };

/* The next job ID at some time. */
struct counter {
	uint32_t next_id;
	int64_t time_usec;
};

static struct {
	int64_t lost_since_usec; /* 0: no skip is due */
	int mark_fd;		 /* or a negative errno */
	uint64_t term, serial;	 /* of the proposed event; 0: none */
	uint64_t new_from_pos;	 /* jobs that are submitted from here on have no lost runs; 0: unknown */
	uint32_t next_id;	 /* of the proposed event */
	bool follows_holds;	 /* the holds precede the proposed event */
} skip = {.mark_fd = -1};

void ctl_id_skip_open(const struct ctl *c)
{
	const char *path = STATE_PATH(mu_conf_MusterKeyDir(c->conf), KEY_ARCHIVE_SKIP_MARK);
	int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0644);
	struct mu_err note = {0};

	skip.mark_fd = fd < 0 ? -errno : fd;
	if (state_note_read(c->state_dir, STATE_IDS_LOST, &note))
		skip.lost_since_usec = MAX(strtoll(note.text, NULL, 10), 1);
}

static struct counter read_mark(void)
{
	char text[MARK_BYTES] = "", *rest;
	struct counter mark = {0};

	if (skip.mark_fd < 0 || pread(skip.mark_fd, text, sizeof text - 1, 0) < 0)
		return mark;
	mark.next_id = (uint32_t)strtoul(text, &rest, 10);
	mark.time_usec = strtoll(rest, NULL, 10);
	return mark;
}

/* Returns 0 or a negative errno. */
static int write_mark(struct counter mark)
{
	char text[MARK_BYTES];
	int len = snprintf(text, sizeof text, "%" PRIu32 " %" PRId64 "\n", mark.next_id, mark.time_usec);
	int fd = skip.mark_fd;

	if (fd < 0)
		return fd;
	if (lseek(fd, 0, SEEK_SET) || files_write_fd(fd, text, (size_t)len) || ftruncate(fd, len) ||
	    fsync(fd))
		return -errno;
	return 0;
}

/* An ID above those that were issued since THEN. Half of the IDs up to MaxJobId always remain. */
static uint32_t first_unused_id(const struct sch_state *st, struct counter then)
{
	int64_t lost_usec = MAX(sch_now_usec(st) - then.time_usec, 0);
	int64_t left = (int64_t)mu_conf_MaxJobId(sch_config(st)) - then.next_id;

	if (left < 0)
		return 0;
	return then.next_id + (uint32_t)MIN(MARGIN_IDS + lost_usec / USEC_PER_ID, left / 2);
}

static uint32_t choose_next_id(const struct ctl *c)
{
	const Mu__ClusterRow *cluster = sch_cluster(c->st);
	uint32_t next_id =
	    first_unused_id(c->st, (struct counter){cluster->next_job_id, skip.lost_since_usec});
	struct counter mark = read_mark();

	if (mark.time_usec >= skip.lost_since_usec)
		next_id = MAX(next_id, first_unused_id(c->st, mark));
	next_id = MAX(next_id, cluster->next_job_id);
	int rc = write_mark((struct counter){next_id, sch_now_usec(c->st)});

	if (rc)
		diag_info("Cannot write %s/%s: %s. If you restore this state again, raise FirstJobId above "
			  "all IDs in use.",
			  mu_conf_MusterKeyDir(c->conf), KEY_ARCHIVE_SKIP_MARK, strerror(-rc));
	diag_info("Job IDs continue at %u, because lost jobs may have had those from %u on.", next_id,
		  cluster->next_job_id);
	return next_id;
}

/* An import without records only moves the counter. */
static void propose(struct ctl *c, bool with_holds)
{
	Mu__JobsImported import = MU__JOBS_IMPORTED__INIT;
	Mu__Event event = MU__EVENT__INIT;

	if (!skip.new_from_pos)
		skip.new_from_pos = sch_pos(c->st) + 1;
	if (!skip.next_id)
		skip.next_id = choose_next_id(c);
	skip.follows_holds = with_holds;
	if (with_holds)
		ctl_restore_hold_propose(c, skip.new_from_pos);
	skip.term = c->term;
	skip.serial = sch_cluster(c->st)->imports + 1;
	import.has_serial = import.has_next_job_id = true;
	import.serial = skip.serial;
	import.next_job_id = skip.next_id;
	event.kind_case = MU__EVENT__KIND_JOBS_IMPORTED;
	event.jobs_imported = &import;
	ctl_propose_own(c, &event);
}

static void finish(const struct ctl *c)
{
	state_note_remove(c->state_dir, STATE_IDS_LOST);
	skip.lost_since_usec = 0;
	skip.term = skip.serial = skip.new_from_pos = 0;
	skip.next_id = 0;
	skip.follows_holds = false;
}

bool ctl_id_skip_is_due(void)
{
	if (!skip.lost_since_usec)
		skip.lost_since_usec = ctl_generation_take_reverted_usec(&skip.new_from_pos);
	return skip.lost_since_usec != 0;
}

bool ctl_id_skip_awaits_holds(const struct ctl *c)
{
	return skip.follows_holds && sch_cluster(c->st)->imports < skip.serial;
}

void ctl_id_skip_housekeeping(struct ctl *c, bool version_is_settled)
{
	bool is_applied = skip.serial && sch_cluster(c->st)->imports >= skip.serial;

	if (is_applied && skip.follows_holds)
		finish(c);
	else if (c->leader_ready && (is_applied ? version_is_settled : skip.term != c->term))
		propose(c, version_is_settled);
}

/* log/shared/state_dir.h: checks and repairs in a StateSaveLocation, for musterd and muster-history. In all
 * functions DIR is that directory. They block, and return 0 or a code. deploy/docs/internals/formats.md lists the files. */
#ifndef LOG_SHARED_STATE_DIR_H
#define LOG_SHARED_STATE_DIR_H

#include <limits.h>

#include "log/raft/log_create.h"
#include "log/raft/log_scan.h"
#include "query/store/view.h"

#define STATE_VIEW "view"
#define STATE_REPLICA "raft"
#define STATE_LOG "raft/raft"
#define STATE_ASIDE "damaged"
#define STATE_VIEW_ASIDE "damaged/view"
#define STATE_LOG_ASIDE "damaged/raft"

/* Notes: small files with a line of text. */
#define STATE_VIEW_DAMAGED "view/DAMAGED" /* found while running; the next start acts on it */
#define STATE_LOG_DAMAGED "raft/raft/DAMAGED"
#define STATE_LOG_FLOOR "raft/raft/FLOOR" /* with the previous note: the two numbers of log_replica_floor */
#define STATE_VIEW_LOST "view-lost"	  /* from setting it aside until its replacement is complete */
#define STATE_LAST_BACKUP "last-backup"	  /* the Unix time of this controller's last backup */
#define STATE_LAST_KEYS "last-key-backup" /* the same for a backup with the keys */
#define STATE_IDS_LOST \
	"raft/job-ids-lost" /* job IDs issued after this time, in microseconds, are still to be skipped */
#define STATE_LOG_LOST "raft/log-lost"
#define STATE_VIEW_FETCHED \
	"view/FETCHED" /* the position of the last snapshot fetched, which the log need not reach */

/* DIR/NAME, valid until the end of the enclosing block. */
#define STATE_PATH(dir, name) state_path((char[PATH_MAX]){0}, dir, name)
const char *state_path(char path[PATH_MAX], const char *dir, const char *name);

int state_note_write(const char *dir, const char *note, const char *text, struct mu_err *err);
/* Whether the note exists. If so, RET (may be NULL) gets its text and MU_ECORRUPT. */
bool state_note_read(const char *dir, const char *note, struct mu_err *ret);
void state_note_remove(const char *dir, const char *note);
/* Writes STATE_IDS_LOST with the time of the last entry in the view, unless it exists. */
int state_note_ids_lost(const char *dir, struct mu_err *err);

/* Move the part into STATE_ASIDE, and write its "lost" note with WHY. One copy of each part is kept there. An
 * unfinished replacement is deleted instead, because the earlier copy holds more. */
int state_set_view_aside(const char *dir, const char *why, struct mu_err *err);
int state_set_log_aside(const char *dir, const char *why, struct mu_err *err);

/* Scans the log and compares it with V (may be NULL), from which it must reach position POS. Damage is reported in
 * RET->damage, not by the result. */
int state_check_log(const char *dir, struct view *v, uint64_t pos, struct log_scan *ret, struct mu_err *err);

/* The content of a log that begins at the position of V, with the unbroken run of later entries in LOG_DIR. RET_LOST
 * (may be NULL) tells whether LOG_DIR shows that there were more. The caller frees RET->batches, also on failure. */
int state_log_after_view(const char *log_dir, struct view *v, struct log_content *ret, bool *ret_lost,
			 struct mu_err *err);

/* The view's directory holds a second copy of the identity of controller NAME, for when the first is lost. */
int state_save_identity(const char *dir, const char *name, struct mu_err *err);
int state_restore_identity(const char *dir, const char *name, struct mu_err *err);

#endif

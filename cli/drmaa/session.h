/* cli/drmaa/session.h: the process's session: its jobs, and its connections to the controllers. The public functions
 * that start, end and describe it are in session.c too.
 *
 * Any thread may call these functions. The session's lock is never held during a request. */
#ifndef CLI_DRMAA_SESSION_H
#define CLI_DRMAA_SESSION_H

#include "cli/client/cli.h"
#include "cli/drmaa/result.h"
#include "cli/drmaa/settings.h"
#include "proto/base/map.h"

/* 0, or DRMAA_ERRNO_NO_ACTIVE_SESSION. */
int dr_session_check(struct mu_err *err);

/* The settings as drmaa_init has read them. A category's options are copied to ARENA; NULL if there is no such category. */
enum dr_compatibility dr_session_compatibility(void);
const char *dr_session_category(const char *name, struct mu_arena *arena);

/* A context for this thread's next requests. Its messages go to (*ret)->result. It has an empty arena, and keeps the
 * sockets of an earlier call if there are any. */
int dr_connect(struct cli **ret, struct mu_err *err);
/* Gives it back, and returns CODE, the outcome of those requests. */
int dr_disconnect(struct cli *c, int code);

/* A job of the session is first unfinished, then has a result, and is reaped when a caller has taken that. Other jobs
 * are remembered only once they are reaped. */
enum dr_stage { DR_OTHER, DR_UNFINISHED, DR_FINISHED, DR_REAPED };

void dr_session_add(dr_id id);
/* Copies the result of an unfinished job. Ignores other jobs. */
void dr_session_finish(dr_id id, const struct dr_result *result);
/* RET_RESULT is set only with DR_FINISHED. */
enum dr_stage dr_session_stage(dr_id id, struct dr_result *ret_result);
/* False if the job was reaped before. */
bool dr_session_reap(dr_id id);
/* Reaps one finished job, and returns DR_FINISHED. Else DR_UNFINISHED if a job is still to finish, or DR_REAPED. */
enum dr_stage dr_session_reap_any(dr_id *ret_id, struct dr_result *ret_result);

/* A set of IDs is a struct mu_map with them as its keys. Clear it with mu_map_clear. */
void dr_set_add(struct mu_map *set, dr_id id);
/* The lowest member above AFTER, or 0. */
dr_id dr_set_next(const struct mu_map *set, dr_id after);
/* Adds the session's jobs of STAGE, which is DR_UNFINISHED or DR_FINISHED, to SET. */
void dr_session_list(enum dr_stage stage, struct mu_map *set);

#endif

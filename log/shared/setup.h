/* log/shared/setup.h: reading configuration and files at start, for musterd and muster-history. */
#ifndef LOG_CTLD_SETUP_H
#define LOG_CTLD_SETUP_H

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/config/conf.h"
#include "proto/schema/conf.pb-c.h"
#include "query/store/view.h"

/* OPTION, else $SLURM_CONF, else $MUSTER_CONF, else the first place that has one. Borrowed. */
const char *ctl_conf_path(const char *option);
/* The whole text of PATH in ARENA, NUL-terminated. 0, MU_ENOENT, MU_EIO, MU_EINVAL, MU_ESYNTAX. */
int ctl_read_file(const char *path, struct mu_arena *arena, const char **ret_text, struct mu_err *err);
/* Reads the configuration with its companion files for this host's own use, as mu_conf_parse_local does; remarks go to diag. */
int ctl_load_conf(const char *path, struct mu_arena *arena, Mu__Config **ret, struct mu_err *err);
/* Reads and checks all of it, to schedule by it. Remarks go to ON_NOTE, or to diag if that is NULL. */
int ctl_load_conf_with_notes(const char *path, mu_conf_note on_note, struct mu_arena *arena, Mu__Config **ret,
			     struct mu_err *err);
/* Opens the view of an archive for reading: of DIR, a StateSaveLocation; NULL: the one that the configuration (CONF_OPTION as
 * for ctl_conf_path) says for controller NAME (NULL: this host). MU_ENOENT where there is none. */
int ctl_archive_open(const char *dir, const char *conf_option, const char *name, struct mu_arena *arena, struct view **ret,
		     struct mu_err *err);
/* The directory that the configuration says for NAME (NULL: this host, else the first controller whose directory is here), in
 * ARENA. */
const char *ctl_archive_dir(const Mu__Config *conf, const char *name, struct mu_arena *arena);
int ctl_slurm_user(const Mu__Config *conf, uint32_t *ret_uid, struct mu_err *err);

#endif

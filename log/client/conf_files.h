/* log/client/conf_files.h: the configuration as a set of files, on its way from the administrator's directory
 * through the log to a host that has none. All results are allocated in the arena that is passed. */
#ifndef LOG_CLIENT_CONF_FILES_H
#define LOG_CLIENT_CONF_FILES_H

#include <stdbool.h>

#include "proto/config/conf.h"
#include "proto/schema/wire.pb-c.h"

/* The name of the main file in a set. */
#define CONF_FILES_MAIN "slurm.conf"

/* The absolute path by which a daemon and its children find the file at PATH, and the files beside it, from now on. A link
 * to the file is resolved. The links to directories in an absolute PATH are not: Kubernetes updates a ConfigMap by pointing
 * such a link to a new directory, and deletes the old one. Returns NULL and sets errno if there is no such file. */
char *conf_files_lasting_path(const char *path, struct mu_arena *arena);

/* Reads the configuration at PATH for this host's own use, as mu_conf_parse_local does. NOTE, which may be NULL,
 * receives the parser's remarks and ARG. */
int conf_files_parse(const char *path, mu_conf_note note, void *arg, struct mu_arena *arena,
		     Mu__Config **ret_config, struct mu_err *err);

/* NAME is absolute, or relative to the directory of the main file. */
typedef void (*conf_files_visit)(void *arg, const char *name, const char *path);

/* As conf_files_parse, and calls VISIT once for each file of the configuration that exists, the main file first. */
int conf_files_list(const char *path, conf_files_visit visit, void *arg, struct mu_arena *arena,
		    Mu__Config **ret_config, struct mu_err *err);

/* The size and hash of FILE, a stored file of CONFIG. NULL if CONFIG itself has the file's settings. */
const char *conf_files_summary(const Mu__Config *config, const Mu__ConfFile *file, struct mu_arena *arena);

struct conf_files_difference {
	const char *name;
	const char *active, *local; /* summaries; NULL if the file is missing or cannot be distributed */
};

/* Compares such files of ROW with those beside PATH. Returns the number that differ. */
size_t conf_files_compare(const char *path, const Mu__ConfigRow *row, struct mu_arena *arena,
			  struct conf_files_difference **ret);

/* The message about the first setting that Muster cannot honor in the files at PATH, which make CONFIG; or NULL. */
const char *conf_files_first_unsupported(const char *path, const Mu__Config *config, struct mu_arena *arena);

/* Reads and checks all of it, and makes the request that applies it. With enable_configless the request carries the files too.
 * Its unsupported settings are left to mu_conf_check_new_settings. */
int conf_files_read(const char *path, mu_conf_note note, void *arg, struct mu_arena *arena,
		    Mu__ReconfigureAsk *ret_request, struct mu_err *err);

/* Writes the files of the active configuration ROW into DIR, which is created if necessary. If ROW has no
 * slurm.conf, an equivalent one is generated, with gres.conf and cgroup.conf. Each file is replaced atomically,
 * slurm.conf last. With IS_CACHE, DIR is marked as a cache and files of the previous set are removed. */
int conf_files_write(const Mu__ConfigRow *row, const char *dir, bool is_cache, struct mu_err *err);

/* Whether the file at PATH is in a directory that conf_files_write marked as a cache. */
bool conf_files_is_cached(const char *path);

/* Whether CONFIG has SlurmctldParameters=enable_configless. */
bool conf_files_are_served(const Mu__Config *config);

#endif

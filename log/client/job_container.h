/* log/client/job_container.h: the parser of job_container.conf. Pure. TEXT comes from mu_text_clean_bytes. */
#ifndef LOG_CLIENT_JOB_CONTAINER_H
#define LOG_CLIENT_JOB_CONTAINER_H

#include "proto/base/err.h"
#include "proto/config/keys.h"

#define JOB_CONTAINER_FILE "job_container.conf"

struct job_container {
	char base[2048]; /* BasePath; "": jobs share the host's directories */
	char dirs[1024];
	bool creates_base;
	enum { CONTAINER_SHARED_DEFAULT, CONTAINER_SHARED_YES, CONTAINER_SHARED_NO } shared;
	uint64_t size_mib; /* 0: whatever BasePath has room for */
	char ignored[256]; /* the unsupported keys, each after a space */
};

/* Whether agents need the file under CONFIG. */
bool job_container_is_used(const Mu__Config *config);

/* The settings that TEXT gives NODE, with %n and %h unexpanded. */
int job_container_parse(const char *text, const char *node, struct job_container *ret, struct mu_err *err);

/* Checks every line of TEXT, and that each node of CONFIG has a BasePath. CONFIG may be folded, or NULL. */
int job_container_check(const char *text, const Mu__Config *config, struct mu_err *err);

/* The unsupported keys of all lines, each after a space. FILE is the content as it was saved. */
const char *job_container_ignored_keys(const char *file, struct mu_arena *arena);

#endif

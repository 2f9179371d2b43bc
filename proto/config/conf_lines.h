/* The lines of a file in the syntax of slurm.conf, with the position of each setting, for programs that edit such files. Pure. */
#ifndef PROTO_CONFIG_CONF_LINES_H
#define PROTO_CONFIG_CONF_LINES_H

#include <stdbool.h>

#include "proto/config/conf.h"

struct mu_conf_setting {
	const char *key, *value; /* as the parser reads them */
	size_t start, end;	 /* of KEY=VALUE in the text of the line */
};

struct mu_conf_line {
	const char *text; /* with its comment and its continuation lines, but without the last LF */
	bool is_include;  /* the lines of the included file come next */
	const struct mu_conf_setting *setting;
	size_t count; /* of the settings before the first syntax error, if the line has one */
};

/* LINE and its array last for the call, and the strings are in the arena. */
typedef void (*mu_conf_line_visitor)(void *arg, const struct mu_conf_line *line);

struct mu_conf_walk {
	const char *cluster_name; /* for %c in Include lines */
	mu_conf_reader reader;
	mu_conf_line_visitor visit;
	void *arg; /* of both functions */
};

/* Visits every line of TEXT and of the files that it includes, as mu_text_clean_bytes gives them. Keys and values are not checked.
 * Fails only if a file cannot be read, or the files are too long or nested too deeply. Messages call TEXT by the name FILE. */
int mu_conf_walk_lines(const struct mu_conf_walk *walk, const char *file, const char *text,
		       struct mu_arena *arena, struct mu_err *err);

#endif

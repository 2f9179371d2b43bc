/* Reads the text files that users name to a command. Results are in ARENA. Errors are those of cli_read_file, and MU_ESYNTAX. */
#ifndef CLI_CLIENT_READ_TEXT_H
#define CLI_CLIENT_READ_TEXT_H

#include "proto/base/arena.h"
#include "proto/base/err.h"

/* The file of at most MAX bytes, as mu_text_clean gives it. */
int cli_read_text(const char *path, size_t max, struct mu_arena *arena, char **ret_text, struct mu_err *err);

/* A file for mu_conf_parse, which hashes the bytes as they are and then cleans them itself. */
int cli_read_conf(const char *path, struct mu_arena *arena, const char **ret_text, struct mu_err *err);

/* The same as an mu_conf_reader. A relative NAME is in the directory of the file MAIN_PATH. */
int cli_read_conf_beside(void *main_path, const char *name, struct mu_arena *arena, const char **ret_text,
			 struct mu_err *err);

#endif

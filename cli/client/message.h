/* cli/client/message.h: interface of message.c. */
#ifndef CLI_CLIENT_MESSAGE_H
#define CLI_CLIENT_MESSAGE_H

#include "cli/client/cli.h"

/* As fprintf to standard error: no prefix or newline is added. */
void cli_message(const struct cli *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
void cli_vmessage(const struct cli *c, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));

/* --quiet hides these in sbatch, salloc, srun and sattach. */
void cli_say(const struct cli *c, const char *format, ...)
    __attribute__((format(printf, 2, 3))); /* "NAME: ..." */
void cli_warning(const struct cli *c, const char *format, ...)
    __attribute__((format(printf, 2, 3))); /* "NAME: warning: ..." */
void cli_error(const struct cli *c, const char *format, ...)
    __attribute__((format(printf, 2, 3))); /* "NAME: error: ..." */
void cli_fatal(const struct cli *c, const char *format, ...)
    __attribute__((format(printf, 2, 3))); /* "NAME: fatal: ..."; returns */

#endif

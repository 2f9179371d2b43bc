/* cli/args/help.h: interface of help.c. */
#ifndef CLI_ARGS_HELP_H
#define CLI_ARGS_HELP_H

#include "cli/client/cli.h"

void cli_help(const struct cli *c, FILE *out);
/* Prints one option or command of a help text: NAME and ARGS, then TEXT in a second column, word-wrapped. */
void cli_help_entry(FILE *out, const char *name, const char *args, const char *text);
void cli_help_option(const struct mu_option *o, FILE *out);
void cli_usage(const struct cli *c, FILE *out);
/* Two words, because tools split the line. */
void cli_version(FILE *out);
/* The same with Muster's own version. */
void cli_muster_version(FILE *out);
/* Writes a manual page. The generated sections go before the EXAMPLES section of PROSE. */
void cli_man(unsigned command, const char *prose, FILE *out);
/* Whether one of OF_PLUGINS (see struct cli_plugin_args) takes the place of the built-in option O. */
bool cli_option_replaced(const struct mu_option *o, const struct mu_option *of_plugins);

#endif

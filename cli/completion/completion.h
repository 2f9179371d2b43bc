/* cli/completion/completion.h: completion for bash.
 *
 * The script hands each command line to "muster completion line", so it has no lists of its own. Options come from
 * proto/value/options.def, the syntax of muster's commands from muster(1), and names from the controllers. */
#ifndef CLI_COMPLETION_COMPLETION_H
#define CLI_COMPLETION_COMPLETION_H

#include "cli/client/cli.h"

void cli_completion_script(FILE *out);

/* LINE is the command up to the cursor, and TAIL its end that the shell will replace. Prints "files" if file names fit
 * there and otherwise an empty line, and then the quoted replacements, one on each line. Exits without output if the
 * controllers do not answer in time. VERB gives the name of muster's command I, or NULL after the last. */
int cli_complete_line(struct cli *c, const char *(*verb)(size_t i), const char *line, const char *tail);

#endif

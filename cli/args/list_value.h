/* cli/args/list_value.h: the loose ways in which Slurm lets users write a list in an option. Pure. */
#ifndef CLI_ARGS_LIST_VALUE_H
#define CLI_ARGS_LIST_VALUE_H

#include "cli/args/option.h"

/* Returns VALUE without empty items, and with the one separator that the parser of OPTION knows. The result is in
 * ARENA, or is VALUE itself if OPTION takes no such list or VALUE has no item. VALUE may be NULL. */
const char *cli_list_value(const struct mu_option *option, const char *value, struct mu_arena *arena);

/* Programs that build their own arguments write "-n 2" as one word, and Slurm accepts such blanks before a number. */
const char *cli_skip_blanks(const char *text);

#endif

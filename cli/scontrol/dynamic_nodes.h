/* cli/scontrol/dynamic_nodes.h: scontrol create NodeName= and scontrol delete NodeName=. Both return the exit code. */
#ifndef CLI_SCONTROL_DYNAMIC_NODES_H
#define CLI_SCONTROL_DYNAMIC_NODES_H

#include "cli/client/cli.h"

/* WORDS are KEY=VALUE pairs; WORDS[NAME_AT] is the one with the names. */
int scontrol_create_nodes(struct cli *c, char **words, size_t count, size_t name_at);
/* WORDS are "NodeName=LIST" or "node", "LIST". */
int scontrol_delete_nodes(struct cli *c, char **words, size_t count);

#endif

/* log/client/node_line.h: parses a NodeName line that is not in slurm.conf, for a dynamic node. */
#ifndef LOG_CLIENT_NODE_LINE_H
#define LOG_CLIENT_NODE_LINE_H

#include "proto/config/conf.h"

/* Parses LINE with the GresTypes and SlurmdPort of CONFIG, and joins it with the gres.conf beside CONF_PATH, which
 * may be NULL. NodeName=DEFAULT lines do not apply. The result has the nodes, one by one, in ARENA. A GRES that is
 * not in GresTypes is an error. Reads files. */
int node_line_parse(const char *line, const Mu__Config *config, const char *conf_path, struct mu_arena *arena,
		    Mu__Config **ret, struct mu_err *err);

#endif

/* cli/web/views/nodes.h: the list of nodes. */
#ifndef CLI_WEB_VIEWS_NODES_H
#define CLI_WEB_VIEWS_NODES_H

#include "cli/web/core/request.h"
#include "cli/web/views/gpu_use.h"
#include "proto/value/json.h"

/* Writes NODE as the object NAME. */
void view_node_json(struct mu_json *j, const char *name, const Mu__NodeRow *node,
		    const struct view_gpu_use *use);

int view_nodes(struct web_request *r);

#endif

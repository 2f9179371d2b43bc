/* cli/web/views/nodes.h: the list of nodes. */
#ifndef CLI_WEB_VIEWS_NODES_H
#define CLI_WEB_VIEWS_NODES_H

#include "cli/web/core/request.h"
#include "cli/web/views/gpu_use.h"
#include "proto/base/map.h"
#include "proto/value/json.h"

/* By node name, the indexes of the GPUs in the active reservations that the caller may see, as in "0-1". Clear it after use. */
struct mu_map view_reserved_gpus(struct web_request *r);

/* Writes NODE as the object NAME. */
void view_node_json(struct mu_json *j, const char *name, const Mu__NodeRow *node,
		    const struct view_gpu_use *use, const struct mu_map *reserved);

int view_nodes(struct web_request *r);

#endif

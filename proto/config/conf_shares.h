/* proto/config/conf_shares.h: divides a node's shards and MPS units among its GPUs, as Slurm's GRES guide describes.
 *
 * The result is one GresConf for each name and GPU type, with the count on each GPU in gpu_shares. */
#ifndef PROTO_CONFIG_CONF_SHARES_H
#define PROTO_CONFIG_CONF_SHARES_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/schema/conf.pb-c.h"

enum { MU_SHARED_GPUS_MAX = 256 }; /* on a node with more GPUs, shares are only counted */

/* Takes from *LEFT the count of the next of GPUS GPUs. The last ones get the remainder. */
static inline uint32_t mu_shares_take_even(uint32_t *left, uint32_t gpus)
{
	uint32_t count = *left / gpus;
	*left -= count;
	return count;
}

/* Whether NAME, which may be NULL, is shard or mps. */
bool mu_gres_is_share(const char *name);

/* ---- for the parser ---- */

struct conf;

/* A line of gres.conf with Name=shard or Name=mps. */
struct conf__share_line {
	char *const *file;
	size_t file_count;
	uint64_t count;
	const char *source; /* the file and line that it is written in */
	int line;
};

/* Replaces the entries NAME of NODE, whose GPUs are known. ALL_SHARING is 1, 0 for one_sharing, or -1 if neither
 * flag is given. Returns 0 or MU_EINVAL. */
int conf__divide_shares(struct conf *c, Mu__NodeConf *node, const char *name,
			const struct conf__share_line *lines, size_t line_count, int all_sharing);

/* Appends the lines of gres.conf that reproduce SHARES, an entry of NODE. */
void conf__print_shares(const Mu__NodeConf *node, const Mu__GresConf *shares, struct mu_buf *out);

#endif

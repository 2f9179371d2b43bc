/* log/tools/archive/fork.h: `muster fork`: a cluster as it was at a moment, as a sandbox with a controller of its own and
 * played nodes.
 *
 * fork_main.c: the verb, where the history comes from, the daemons. fork_state.c: what becomes of State and
 * history. */
#ifndef LOG_CTLD_FORK_H
#define LOG_CTLD_FORK_H

#include "proto/config/sandbox.h"
#include "query/store/view.h"

/* The verb. ARGV[0] is "fork". */
int fork_main(int argc, char **argv);

enum { FORK_SEED = 32, FORK_DIR_MAX = 70 /* a Unix socket lies below it, whose path has 107 bytes */ };

/* One fork being made. */
struct fork_plan {
	const char *dir;   /* the sandbox */
	struct view *from; /* the original's history, open for reading */
	/* Instead of FROM: a new cluster's State. It keeps its name and its times. */
	const struct sch_state *empty;
	uint64_t pos;	   /* the position whose State it is */
	uint32_t port, peer_port;
	uint8_t secret[64], public_key[32],
	    seed[FORK_SEED]; /* of the cluster; out of which the nodes' keys follow */
	/* Filled on the way: */
	char name[48];		    /* the cluster's */
	int64_t shift_usec;	    /* added to every moment, so that the original's then is the fork's now */
	uint64_t jobs, runs, nodes; /* alive; whose real end is known; played */
	struct mu_arena arena;
};
/* Writes DIR's configuration, view, log and what the played nodes need: keys must be there. 0 or a code: then
 * DIR is good for nothing. */
int fork_make(struct fork_plan *f, struct mu_err *err);

#endif

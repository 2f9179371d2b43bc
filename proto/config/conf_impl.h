/* proto/config/conf_impl.h: what the parts of the configuration parser share. Only proto/conf*.c may include this.
 */
#ifndef PROTO_CONF_IMPL_H
#define PROTO_CONF_IMPL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bits.h"
#include "proto/base/buf.h"
#include "proto/base/hash.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/config/conf_lines.h"

enum {
	CONF__MAX_PAIRS = 128,	     /* in one line */
	CONF__MAX_FILES = 64,	     /* the main one, includes and companions */
	CONF__MAX_DEPTH = 4,	     /* of includes */
	CONF__MAX_LINES = 200000,    /* of all files */
	CONF__MAX_NODES = 100000,    /* as SCH_NODES_MAX */
	CONF__MAX_PARTITIONS = 1000, /* squeue and sinfo list them all */
	CONF__MAX_CONTROLLERS = 9,
	CONF__MAX_PROGRAMS = 64,
	CONF__MAX_ERRORS = 200,
	CONF__MAX_SWITCHES = 20000,
	CONF__MAX_TOPOLOGIES = 64,
	CONF__MAX_FILES_GRES = 256, /* devices in one File= */
};

struct conf__pair {
	const char *key, *value;
};

/* A logical line: continuation joined, comment removed. */
struct conf__line {
	const char *file;
	int number; /* of its first physical line */
	struct conf__pair *pair;
	int count;
	struct conf__line *next;
};

struct conf__lines {
	struct conf__line *first, **end;
	size_t count;
};

static inline void conf__append_line(struct conf__lines *lines, struct conf__line *line)
{
	*lines->end = line;
	lines->end = &line->next;
	lines->count++;
}

struct records;

struct conf__host { /* one controller as it was written */
	const char *name, *addr, *file;
	int line, port, peer_port;
};

struct conf {
	const char *cluster_name; /* as read so far, for Include; NULL: none */
	mu_conf_reader reader;
	mu_conf_line_visitor visit; /* set by mu_conf_walk_lines, which builds no configuration */
	mu_conf_note note;
	mu_conf_report report; /* set when checking: errors do not end the parse */
	bool is_argument; /* the main text comes from a command line */
	bool is_local; /* see mu_conf_parse_local */
	bool has_gang; /* a PreemptMode has that word */
	Mu__KeyList *unsupported; /* set by mu_conf_unsupported */
	int errors;
	void *arg;
	struct mu_arena *arena;
	struct mu_err *err;
	Mu__Config *config;
	const char *main; /* the main file's name */
	const char *file; /* where we are, for messages */
	int line;
	int files, lines;
	struct mu_hasher hash;
	struct conf__lines nodes, partitions, sets, downs, switches;
	const char **value;	 /* by row of confkeys.def; NULL: not written */
	const char *unused_value[MU_CONF_KEYS]; /* of the GONE keys */
	struct mu_map notes;	 /* sentences given already */
	struct mu_map node_at;	 /* name to index + 1 */
	struct mu_map switch_at; /* name to its Mu__SwitchConf */
	struct mu_map set_at;	 /* node set's name to its conf__line */
	struct mu_buf idle;	 /* keys that act on nothing */
	struct conf__host host[CONF__MAX_CONTROLLERS], control, backup;
	int hosts;
	Mu__KeyValue **program; /* earlier lines of Prolog and its kin, at most CONF__MAX_PROGRAMS */
	size_t programs;
	struct records *gres; /* of conf_gres.c, while gres.conf is read */
};

/* ---- conf_text.c ---- */
/* Fails with "FILE line N: " before the sentence. */
int conf__fail(struct conf *c, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Gives the sentence "FILE line N: KEY: NOTE" once for each KEY and NOTE. */
void conf__note(struct conf *c, const char *key, const char *note);
/* The same for something that users will notice. */
void conf__differs(struct conf *c, const char *setting, const char *effect);
/* The same for a finding of any KIND. */
void conf__tell(struct conf *c, enum mu_conf_finding kind, const char *key, const char *note);
/* Adds SETTING to the list of what has no effect. */
void conf__ignored(struct conf *c, const char *setting);
/* Returns RC, except that a check reports the error and gets 0, to go on with. */
int conf__recover(struct conf *c, int rc);
/* Whether the comma list has the name at WORD, in any letter case. Names end at a comma or equals sign. */
bool conf__list_has(const char *list, const char *word);
/* Expands the host list VALUE to at most MAX names. An error begins with WHAT. */
int conf__expand(struct conf *c, const char *what, const char *value, size_t max, char ***ret, size_t *ret_count);
/* Reads a number that Slurm stores in 16 or 32 bits. One above HIGH becomes HIGH, with a note. */
int conf__number(struct conf *c, const char *name, const char *text, int64_t high, int64_t *ret);
/* PreemptMode's VALUE without the words that mean nothing here; empty if none is left. */
int conf__preempt_mode(struct conf *c, const char *value, const char **ret);
/* Hands every line of TEXT to TAKE, and follows Include lines. */
int conf__read(struct conf *c, const char *file, const char *text, int (*take)(struct conf *, struct conf__line *));
/* Reads a companion file through the reader; MU_ENOENT when there is none. */
int conf__companion(struct conf *c, const char *name, int (*take)(struct conf *, struct conf__line *));
/* The same for a file with another syntax, which the caller parses. */
int conf__companion_text(struct conf *c, const char *name, const char **ret_text);
/* Of COUNT names the one that is fewest edits away from WORD, or NULL when none is near. */
const char *conf__nearest(const char *word, const char *const *names, size_t count);
bool conf__yes(const char *text, bool *ret);

/* ---- conf_key.c ---- */
int conf__take_keys(struct conf *c, struct conf__line *line);	/* a line of general keys */
int conf__take_cgroup(struct conf *c, struct conf__line *line); /* a line of cgroup.conf */
int conf__finish_keys(struct conf *c);
/* Lines for the keys of CONFIG that are not as they are by themselves: of cgroup.conf, or of the main file.
 */
void conf__print_keys(const Mu__Config *config, bool cgroup, struct mu_buf *out);
const char *conf__value(const struct conf *c, enum mu_conf_key key); /* as shown, default included */
/* True if nodes without a NodeName line may exist, which the companion files can then name. */
bool conf__allows_dynamic_nodes(const struct conf *c);

/* ---- conf_node.c ---- */
/* The node's place in the configuration, or -1. */
int conf__node_index(const struct conf *c, const char *name);
int conf__finish_nodes(struct conf *c);
int conf__finish_partitions(struct conf *c);

/* The words of a NodeName or PartitionName line that the table knows how to write. */
void conf__print_node(const Mu__NodeConf *node, struct mu_buf *out);
void conf__print_partition(const Mu__PartitionConf *part, struct mu_buf *out);
/* ---- conf_print.c ---- */
void conf__print_pair(struct mu_buf *out, const char *key,
		      const char *value); /* " KEY=VALUE", in quotes where it needs them */

/* ---- conf_topology.c ---- */
bool conf__is_topology(const char *key); /* a line of the main file that begins so belongs there */
int conf__take_topology(struct conf *c, struct conf__line *line);
int conf__finish_topology(struct conf *c); /* after nodes and keys */

/* ---- conf_gres.c ---- */
int conf__node_gres(struct conf *c, const char *value, Mu__NodeConf *node); /* Gres= of a NodeName line */
int conf__finish_gres(struct conf *c); /* joins gres.conf with what the nodes say */

#endif

/* proto/config/conf.h: slurm.conf and gres.conf syntax to Mu__Config. Pure: the caller reads files, this reads text.
 * Source of the syntax: the public manual pages slurm.conf(5) and gres.conf(5). */
#ifndef PROTO_CONF_H
#define PROTO_CONF_H

#include <stddef.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/config/keys.h"
#include "proto/schema/conf.pb-c.h"
#include "proto/schema/event.pb-c.h"

/* GresConf.env: which variables tell a job of its GPUs, Flags= of gres.conf. Numbers in the log. */
enum mu_gpu_env {
	MU_GPU_ENV_NVIDIA = 1, /* CUDA_VISIBLE_DEVICES */
	MU_GPU_ENV_AMD = 2,    /* ROCR_VISIBLE_DEVICES */
	MU_GPU_ENV_INTEL = 4,  /* ZE_AFFINITY_MASK */
	MU_GPU_ENV_OPENCL = 8, /* GPU_DEVICE_ORDINAL */
	MU_GPU_ENV_ALL = 15
};

/* Gives the text of an included or companion file (gres.conf, topology.conf, cgroup.conf), relative to the main file, in the
 * arena; 0, or MU_ENOENT when there is none. */
typedef int (*mu_conf_reader)(void *arg, const char *name, struct mu_arena *arena, const char **ret_text, struct mu_err *err);

/* A remark that is no error, naming file and line: an obsolete key mapped or unused, keys that are kept and shown but act on
 * nothing. Each is given once. May be NULL. */
typedef void (*mu_conf_note)(void *arg, const char *sentence);

/* Parses TEXT (named FILE in messages) into a configuration allocated in ARENA with every default filled in: all keys of
 * slurm.conf(5) and our own in Config.key, canonical spelling and alphabetical, in the form in which scontrol shows them
 * ("300 sec", "(null)"); after them those keys of cgroup.conf that were written. READER may be NULL: then there are no other
 * files. Text that borrows from the file is copied.
 * Errors name file, line, value and cure: a misspelt key with the nearest name, an unexpanded $(...), a node named twice, a
 * partition of unknown nodes. 0, MU_ESYNTAX or MU_EINVAL. */
int mu_conf_parse(const char *file, const char *text, mu_conf_reader reader, mu_conf_note note, void *arg, struct mu_arena *arena,
		  Mu__Config **ret_config, struct mu_err *err);

/* The same for a host's own use, which what earlier releases ignored must not stop. An invalid topology is left out, and an invalid
 * memory value of cgroup.conf gets its default. Then local_error has the message, and the result must not be activated. */
int mu_conf_parse_local(const char *file, const char *text, mu_conf_reader reader, mu_conf_note note, void *arg,
			struct mu_arena *arena, Mu__Config **ret_config, struct mu_err *err);
/* For a message about local_error, which is its argument. */
#define MU_CONF_LOCAL_WARNING "%s. The daemon goes on without this; correct it before the next scontrol reconfigure."

/* As mu_conf_parse, for TEXT that is made from a command line: errors name no line, and a resource that is not in GresTypes is one. */
int mu_conf_parse_argument(const char *name, const char *text, mu_conf_reader reader, void *arg, struct mu_arena *arena,
			   Mu__Config **ret_config, struct mu_err *err);

enum mu_conf_finding {
	MU_CONF_ERROR,	    /* the daemons refuse the configuration */
	MU_CONF_UNSUPPORTED, /* a rule of the site that Muster would lose: see ignored.def */
	MU_CONF_DIFFERENCE, /* users will notice that it does not act as under Slurm */
	MU_CONF_WARNING,    /* a slip that was corrected, or an obsolete key */
	MU_CONF_IGNORED	    /* a KEY or KEY=WORD that has no effect and that users will not miss */
};
typedef void (*mu_conf_report)(void *arg, enum mu_conf_finding kind, const char *text);

/* Like mu_conf_parse, but goes on after errors and gives REPORT every finding. Returns the configuration without
 * the faulty parts, or NULL if an error ended the check. */
Mu__Config *mu_conf_check(const char *file, const char *text, mu_conf_reader reader, mu_conf_report report, void *arg,
			  struct mu_arena *arena);

/* The findings of kind MU_CONF_UNSUPPORTED: each key is a setting, such as MCSPlugin=mcs/user, and its value the message. */
Mu__KeyList mu_conf_unsupported(const char *file, const char *text, mu_conf_reader reader, void *arg, struct mu_arena *arena);

/* The INDEX-th program of Prolog, Epilog, PrologSlurmctld or EpilogSlurmctld, each of which may be written several
 * times; NULL after the last. The last is stored under KEY, which is all that version 0.1.0 reads, and the others under
 * KEY[0], KEY[1] and so on. Borrowed. */
const char *mu_conf_program(const Mu__Config *config, enum mu_conf_key key, size_t index);

/* Reads one word of a PartitionName line, as scontrol update and create take it, into UPDATE: its conf gets the value, its clear
 * the numbers of fields that the value makes absent (ALL, UNLIMITED, none). "" takes a word back. Nodes stays text. NOTE gets
 * the remark about a word that acts on nothing; may be NULL. All memory is ARENA's. 0, or MU_EINVAL with what may be given. */
int mu_conf_partition_word(const char *key, const char *value, mu_conf_note note, void *arg, struct mu_arena *arena,
			   Mu__PartitionUpdate *update, struct mu_err *err);

/* PreemptMode's words, of the cluster, a partition or a QOS: one of OFF, CANCEL, REQUEUE and SUSPEND at most; GANG with SUSPEND
 * only (time is not sliced), WITHIN with any. 0 or MU_EINVAL with a sentence. Pure. */
int mu_preempt_mode_check(const char *words, struct mu_err *err);

/* The node of CONFIG whose name is most like that of HOST, which has no NodeName line; failing that, all nodes as a
 * list, which may be cut. CONFIG may be folded. The result is in ARENA, and "" if there are no nodes. */
const char *mu_conf_nearest_nodes(const Mu__Config *config, const char *host, struct mu_arena *arena);

/* Replaces %n in TEMPLATE by NAME (a controller's or node's), %% by a percent sign; other letters stay. In ARENA. */
char *mu_conf_path(const char *template_text, const char *name, struct mu_arena *arena);

#endif

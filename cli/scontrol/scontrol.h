/* cli/scontrol/scontrol.h: the parts of scontrol. */
#ifndef CLI_SCONTROL_H
#define CLI_SCONTROL_H

#include "cli/client/cli.h"
#include "cli/args/option.h"
#include "cli/client/people.h"

struct scontrol {
	bool cluster_unknown; /* the last cluster command failed */
	struct cli *cli;
	const struct cli_args *args;
	const char *verb; /* the one under way, spelt out */
	bool oneline, details, json, all, history, trail;
};

/* Words of Slurm that are refused by name: is WORD one of LIST? Then that was said, with VERB before it. */
struct scontrol_absent {
	const char *name, *why;
};
bool scontrol_is_absent(struct scontrol *s, const char *verb, const struct scontrol_absent *list,
			size_t count, const char *word);

/* With -v, prints the time of the answer and its COUNT records. */
void scontrol_say_loaded(const struct scontrol *s, size_t count);

/* For shell completion: these append a line with the syntax of each command, or of each form of show. */
void scontrol_syntax(struct mu_buf *out);
void scontrol_show_syntax(struct mu_buf *out);

/* "show ENTITY [NAME...]": exit code. */
int scontrol_show(struct scontrol *s, char **words, size_t count);
/* One line per controller; 1 when none answers. */
int scontrol_ping(struct scontrol *s, FILE *out);
int scontrol_show_config(struct scontrol *s);
/* "completing": jobs whose nodes have not all said that nothing of them is left, a line each. */
int scontrol_completing(struct scontrol *s);
/* "errnumstr NUMBER": the sentence of Slurm's number, ours (negative) or the system's. */
int scontrol_errnumstr(struct scontrol *s, const char *word);
/* "update", "create", "delete" with KEY=VALUE words. */
int scontrol_update(struct scontrol *s, char **words, size_t count);
int scontrol_create(struct scontrol *s, char **words, size_t count);
int scontrol_delete(struct scontrol *s, char **words, size_t count);
/* A word of those, split at its first "=" (or "+=" and "-="). VALUE is NULL where there is none. */
enum { SCONTROL_KEYS_MAX = 128 };
struct scontrol_pair {
	const char *key, *value;
	char sign; /* 0, '+', '-' */
};
/* Does KEY name NAME? Its first letters will do, at least LEAST of them. */
bool scontrol_is_key(const char *key, const char *name, size_t least);
int scontrol_update_jobs(struct scontrol *s, const struct scontrol_pair *pairs, size_t count);
/* "update StepId=...": gives the exit code. */
int scontrol_update_step(struct scontrol *s, const struct scontrol_pair *pairs, size_t count);
/* Where ID runs, after its nodes were changed: writes slurm_job_N_resize.sh and .csh into the working directory and
 * says so (cli/scontrol/resize.c). Exit code. */
int scontrol_resized(struct scontrol *s, const struct cli_job_id *id);
/* hold, uhold, release, requeue, requeuehold, suspend, resume, top on job lists. */
int scontrol_jobs(struct scontrol *s, char **words, size_t count);
int scontrol_write(struct scontrol *s, char **words, size_t count);
/* "wait_job JOB": 0 once it runs. */
int scontrol_wait_job(struct scontrol *s, char **words, size_t count);
/* "listpids [JOB[.STEP] [NODE]]": processes of jobs as the agents have them. */
int scontrol_listpids(struct scontrol *s, char **words, size_t count);
int scontrol_pidinfo(struct scontrol *s, char **words, size_t count);
int scontrol_notify(struct scontrol *s, char **words, size_t count);
/* The text of ERR, but Slurm's "Invalid user id" for a caller who may not do this at all. */
const char *scontrol_refusal(const struct mu_err *err);
/* As cli_message, but silent with --quiet. That hides failures which the exit code tells. */
void scontrol_complain(const struct scontrol *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The request that applies this host's files, or those of the first controller if this host has none of its own. */
int scontrol_read_config(struct cli *c, Mu__ReconfigureAsk *ret, struct mu_err *err);
int scontrol_reconfigure(struct scontrol *s);

/* Ids of "1,2_3 4" in words; 0 or a sentence. */
int scontrol_ids(struct scontrol *s, char **words, size_t count, struct cli_job_id **ret, size_t *ret_count,
		 struct mu_err *err);
/* Fetches the job rows of IDS. */
int scontrol_load_jobs(struct scontrol *s, const struct cli_job_id *id, size_t ids, bool with_starts, Mu__JobRow ***ret,
		       size_t *ret_count, struct mu_err *err);

int cli_scontrol(struct cli *c, int argc, char **argv);

/* "+n[3-4],-n1", where each item has a sign. Appends the items to the lists *MORE and *LESS, which may be NULL. */
int scontrol_split_signed_nodes(struct mu_arena *arena, const char *list, char **more, char **less, struct mu_err *err);

#endif

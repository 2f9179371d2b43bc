/* cli/history/life.h: moments of the past in words. */
#ifndef CLI_LIFE_H
#define CLI_LIFE_H

#include "cli/client/cli.h"
#include "cli/client/people.h"
#include "proto/schema/why.pb-c.h"

/* Appends what brought MOMENT about: "decided in pass 7, @120", "job_hold by root on host c1, @121". */
void life_cause(const Mu__Moment *moment, struct mu_buf *out);
/* The state of NODE in its history, into 128 bytes. The history does not follow allocations, so it has IN_SERVICE or
 * only the flags where sinfo would have idle, mixed or allocated. */
void life_node_state(const Mu__NodeRow *node, char *out);
/* The job meant by WORD: "42", or "42_3", a task of an array. One that waits with others has their row,
 * unless it must stand ALONE. 0, or 1 with a sentence printed. */
int life_id(struct cli *c, const char *word, bool alone, uint32_t *ret);
/* The same of one that has been read already. */
int life_task(struct cli *c, const struct cli_job_id *id, bool alone, uint32_t *ret);
/* The moments (Mu__Moment) of JOB in C's arena; those of a task of an array begin with the time in which it
 * waited with the others. 0, or 1 with a sentence printed. */
int life_moments(struct cli *c, uint32_t job, void ***ret, size_t *ret_count);
/* scontrol show job N --history, show node X --history: lines, or one JSON object each. Exit code. */
int life_job(struct cli *c, uint32_t job, bool json, FILE *out);
int life_node(struct cli *c, const char *node, bool json, FILE *out);
/* scontrol show job N --trail (cli/history/trail.c): what was done to its processes, by whom, and how they ended.
 * With JSON into the list that cli_model_list_end prints. */
int life_trail(struct cli *c, uint32_t job, bool json, FILE *out);

/* Appends the line of audit acts for a row of WHAT_ACTS, as text or as JSON, version 2. */
void life_describe_act(struct cli *c, const Mu__Moment *act, bool json, struct mu_buf *out);
/* audit acts: what people did to the cluster. */
int muster_acts(struct cli *c, size_t count, char **words);
/* What CONFIG would change in the live queue (cli/history/life.c). Exit code. */
int scontrol_plan(struct cli *c, Mu__Config *config, bool model);

#endif

/* cli/format/model.h: rows as JSON or YAML, in the versions of cli/args/model_versions.def. */
#ifndef CLI_MODEL_H
#define CLI_MODEL_H

#include "cli/client/cli.h"
#include "proto/value/json.h"

/* The outermost object with its meta part; ends with errors and warnings. Writes to c->out or c->result and returns the
 * exit code. A long answer goes there in parts while it is written, so the structure must not move. */
struct cli_model {
	const struct mu_err *failure; /* for the list of errors, or NULL */
	struct mu_buf out;
	struct mu_json json;
	const struct cli *cli;
	size_t meta_end; /* where the moment goes that the rows are of: known when they are there */
	struct mu_json meta; /* the writer at that place */
	bool has_delivered;  /* the first part, which has the meta part */
};
/* Reads --json=MODEL and --yaml=MODEL into C. 0, MU_EINVAL, or 1 for "list": what there is has been printed.
 */
struct cli_args;
void cli_model_begin(struct cli *c, struct cli_model *m);
/* The same for an answer whose members depend on the version: SCHEMA is its shape in cli/web/schemas.json. */
void cli_model_begin_as(struct cli *c, struct cli_model *m, const char *schema);
int cli_model_end(struct cli_model *m);
/* An answer that is the one array NAME. The first call opens it, later ones go on with it, also for another
 * cluster. The writer is borrowed until cli_model_list_end, which prints the answer where the exit code CODE
 * is 0, or where it has members; it does nothing where none is open, and returns CODE. */
struct mu_json *cli_model_list(struct cli *c, const char *name);
struct mu_json *cli_model_list_as(struct cli *c, const char *name, const char *schema);
int cli_model_list_end(struct cli *c, int code);
/* Such an answer of COUNT messages, field by field. Returns 0. */
int cli_model_messages(struct cli *c, const char *name, void *const *message, size_t count);
/* The columns of FORMAT as members of the open object, under their names in lower case. Those that NUMBERS
 * lists, so written and between commas, are numbers; the others are text. */
struct cli_format;
struct cli_cell;
void cli_model_columns(struct mu_json *j, const struct cli_format *format, const struct cli_cell *cell,
		       const char *numbers);

/* Closes the array of records, and notes whether it is empty. */
void cli_model_records_end(struct cli_model *m);
/* The member that answers about jobs, nodes, partitions, reservations and licenses must have. */
void cli_model_last_update(struct cli_model *m);
/* Prints the whole answer for JOBS, whose derived fields it fills in (cli/format/derived.h). Returns 0. */
int cli_model_jobs(struct cli *c, Mu__JobRow **jobs, size_t count);
/* The same in batches, or with ONLY_STATES the answer of cli_model_job_states. A batch's rows, and the ARENA that gets
 * their derived fields, are needed only during the call. Freeing a listing that has not ended leaves its answer cut off. */
struct cli_job_listing;
struct cli_job_listing *cli_job_listing_new(struct cli *c, bool only_states);
void cli_job_listing_add(struct cli_job_listing *l, Mu__JobRow **jobs, size_t count, struct mu_arena *arena);
void cli_job_listing_end(struct cli_job_listing *l);
/* Ends a listing that has begun with ERR as its error, because YAML that is cut off would pass for a shorter queue. */
void cli_job_listing_fail(struct cli_job_listing *l, const struct mu_err *err);
void cli_job_listing_free(struct cli_job_listing *l);
void cli_model_job(struct mu_json *j, const struct cli *c, const Mu__JobRow *job);
/* The whole answers of squeue --only-job-state and --steps. They return 0. */
int cli_model_job_states(struct cli *c, Mu__JobRow **jobs, size_t count);
struct cli_step;
int cli_model_running_steps(struct cli *c, const struct cli_step *steps, size_t count);
void cli_model_node(struct mu_json *j, const struct cli *c, const Mu__NodeRow *node,
		    const char *const *partitions, size_t count);
void cli_model_partition(struct mu_json *j, const struct cli *c, const Mu__PartitionRow *partition,
			 const char *tres);
/* What sinfo has of GROUP, nodes that it shows in one line. */
struct cli_group;
void cli_model_group(struct mu_json *j, const struct cli *c, const struct cli_group *group,
		     const char *partition_tres);
void cli_model_step(struct mu_json *j, const Mu__JobRow *job, const Mu__StepRow *step, bool gathers_energy);
void cli_model_history(struct mu_json *j, struct cli *c, const Mu__HistRow *row);

#endif

/* cli/format/model_parts.h: members that many kinds of rows have in the data model. Private to cli/model*.c and
 * those that write rows of their own. */
#ifndef CLI_MODEL_PARTS_H
#define CLI_MODEL_PARTS_H

#include "cli/client/people.h"
#include "cli/format/model.h"
#include "proto/value/states.h"

/* The words of a comma-separated LIST, as an array. */
void cli_model_words(struct mu_json *j, const char *name, const char *list);
/* The array "select_type" for a value of SelectTypeParameters. */
void cli_model_select_type(struct mu_json *j, const struct cli *c, const char *parameters);

/* As cli_model_words, for an enumeration, in the spelling of C's version of the model. */
void cli_model_enum(struct mu_json *j, const struct cli *c, const char *name, const char *list);

/* Opens and closes nested objects. The members of one object must be written together. */
struct model_path {
	struct mu_json *json;
	const char *open; /* the last path */
};
/* For "a.b.c", enters the object b of a and returns "c". A PATH without a dot closes all. PATH is borrowed. */
const char *cli_model_path(struct model_path *p, const char *path);

/* The built-in TRES, then those of AccountingStorageTRES. The first call asks a controller. */
char **cli_model_tres_names(struct cli *c, size_t *ret_count);
const char *cli_model_tracked_tres(struct cli *c); /* cli_tracked_tres, asked once */
/* The ID of the TRES at INDEX of such a list. */
int64_t cli_model_tres_id(size_t index);
/* The members of the resource NAME, such as "gres/gpu". It has an ID if it is built in, or if C is given and tracks it. */
void cli_model_tres(struct mu_json *j, struct cli *c, const char *name, int64_t count);

/* Members that running steps share with their accounting records. */
void cli_model_step_name(struct mu_json *j, const Mu__StepRow *step);
void cli_model_step_state(struct mu_json *j, const Mu__StepRow *step);
void cli_model_step_times(struct mu_json *j, const Mu__StepRow *step, int64_t now_usec);
void cli_model_step_frequency(struct mu_json *j, const Mu__StepRow *step);
void cli_model_step_tres(struct mu_json *j, struct cli *c, const Mu__StepRow *step);

static inline void some(struct mu_json *j, const char *name, int64_t value)
{
	json_triple(j, name, value != 0, false, value);
}

static inline void when(struct mu_json *j, const char *name, int64_t usec)
{
	json_triple(j, name, true, false, usec / 1000000);
}

static inline void exit_code(struct mu_json *j, const char *name, int32_t code, int32_t signal)
{
	json_object(j, name);
	json_array(j, "status");
	json_text(j, NULL, signal ? "SIGNALED" : code ? "ERROR" : "SUCCESS");
	json_array_end(j);
	json_triple(j, "return_code", !signal, false, signal ? 0 : code);
	json_object(j, "signal");
	json_triple(j, "id", signal != 0, false, signal);
	json_text(j, "name", signal ? cli_signal_name(signal) : "");
	json_object_end(j);
	json_object_end(j);
}

static inline void state(struct mu_json *j, const char *name, uint32_t value)
{
	json_array(j, name);
	json_text(j, NULL, mu_job_state_long(value));
	json_array_end(j);
}

static inline void with(struct mu_json *j, const char *name, const struct mu_buf *text)
{
	json_bytes(j, name, text->data, text->len);
}

static inline void texts(struct mu_json *j, const char *name, char *const *list, size_t count)
{
	json_array(j, name);
	for (size_t i = 0; i < count; i++)
		json_text(j, NULL, list[i]);
	json_array_end(j);
}

#endif

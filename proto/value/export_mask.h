/* proto/value/export_mask.h: removes the values of --export from the texts about a job. Pure.
 *
 * The values are often secrets. A job gets them through its environment, which is private and is purged. Everywhere
 * else, the list keeps only its names: "ALL,TOKEN=x" becomes "ALL,TOKEN". Masking twice changes nothing. */
#ifndef PROTO_VALUE_EXPORT_MASK_H
#define PROTO_VALUE_EXPORT_MASK_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

/* Stands for the rest of a command line in which the end of a value is unknown. */
#define MU_EXPORT_CUT " ..."

enum mu_export_form {
	MU_EXPORT_LIST,	  /* the option's argument alone */
	MU_EXPORT_LINE,	  /* words that were joined without quotes. It is cut off after a list with values */
	MU_EXPORT_SCRIPT, /* text with the shell's quotes, including #SBATCH and #PBS lines */
	MU_EXPORT_TABLE,  /* the same for scrontab. Each line stays one line */
};

/* Appends TEXT without the values to OUT. Returns whether it had any. */
bool mu_export_mask(struct mu_view text, enum mu_export_form form, struct mu_buf *out);

/* The same for a string: TEXT itself, which may be NULL, or a copy in ARENA. */
char *mu_export_mask_text(const char *text, enum mu_export_form form, struct mu_arena *arena);
/* The same for each of the WORDS that follow COMMAND, which may be empty. The array is in ARENA. */
char **mu_export_mask_words(const char *command, size_t count, char *const *words, struct mu_arena *arena);
/* The same for all jobs, steps and scrontab events in MESSAGE, at any depth. */
void mu_export_mask_message(ProtobufCMessage *message, struct mu_arena *arena);

/* False if the packed message BYTES certainly has no values. This is much quicker than decoding it. */
bool mu_export_may_have_values(struct mu_view bytes);

#endif

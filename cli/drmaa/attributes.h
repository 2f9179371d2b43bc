/* cli/drmaa/attributes.h: the attributes of a job template, and the values that each accepts. */
#ifndef CLI_DRMAA_ATTRIBUTES_H
#define CLI_DRMAA_ATTRIBUTES_H

#include <stdbool.h>

#include "proto/base/err.h"

enum dr_attribute {
	DR_BLOCK_EMAIL,
	DR_DEADLINE_TIME,
	DR_DURATION_HLIMIT,
	DR_DURATION_SLIMIT,
	DR_ERROR_PATH,
	DR_INPUT_PATH,
	DR_JOB_CATEGORY,
	DR_JOB_NAME,
	DR_JOIN_FILES,
	DR_JS_STATE,
	DR_NATIVE_SPECIFICATION,
	DR_OUTPUT_PATH,
	DR_REMOTE_COMMAND,
	DR_START_TIME,
	DR_TRANSFER_FILES,
	DR_WCT_HLIMIT,
	DR_WCT_SLIMIT,
	DR_WD,
	DR_V_ARGV,
	DR_V_EMAIL,
	DR_V_ENV,
	DR_ATTRIBUTES
};

struct dr_attribute_row {
	const char *name;
	int (*check)(const char *value, struct mu_err *err); /* NULL: any text */
	bool is_vector;
	bool is_unsupported; /* optional in the standard, and left out of the lists of names */
};

extern const struct dr_attribute_row dr_attributes[DR_ATTRIBUTES];

int dr_attribute_find(const char *name, bool is_vector, enum dr_attribute *ret, struct mu_err *err);
/* Checks a scalar's value, or one of a vector's. */
int dr_attribute_check(enum dr_attribute attribute, const char *value, struct mu_err *err);

/* The content of a template at one moment. Each list is terminated by NULL. */
struct dr_values {
	char **list[DR_ATTRIBUTES];
};

/* A scalar's value; NULL if it is unset or empty. */
const char *dr_scalar(const struct dr_values *values, enum dr_attribute attribute);

#endif

/* cli/drmaa/attributes.c: see attributes.h. */
#include "cli/drmaa/attributes.h"

#include <string.h>
#include <time.h>

#include "cli/drmaa/date.h"
#include "cli/drmaa/drmaa.h"

static int check_choice(const char *value, const char *one, const char *other, struct mu_err *err)
{
	if (!*value || strcmp(value, one) == 0 || strcmp(value, other) == 0)
		return 0;
	return mu_fail(err, DRMAA_ERRNO_INVALID_ATTRIBUTE_VALUE, "give %s or %s", one, other);
}

static int check_block_email(const char *value, struct mu_err *err)
{
	return check_choice(value, "0", "1", err);
}

static int check_join_files(const char *value, struct mu_err *err)
{
	return check_choice(value, "y", "n", err);
}

static int check_state(const char *value, struct mu_err *err)
{
	return check_choice(value, DRMAA_SUBMISSION_STATE_ACTIVE, DRMAA_SUBMISSION_STATE_HOLD, err);
}

static int check_date(const char *value, struct mu_err *err)
{
	int64_t sec = 0;

	if (!*value || dr_date_parse(value, time(NULL), &sec))
		return 0;
	return mu_fail(err, DRMAA_ERRNO_INVALID_ATTRIBUTE_FORMAT,
		       "give a date as [[[[CC]YY/]MM/]DD] hh:mm[:ss] [{-|+}UU:uu]");
}

/* An empty limit is an error, because that is what Python's binding makes of a number. */
static int check_limit(const char *value, struct mu_err *err)
{
	int64_t sec = 0;

	if (!dr_duration_parse(value, &sec))
		return mu_fail(err, DRMAA_ERRNO_INVALID_ATTRIBUTE_FORMAT,
			       "give [[hours:]minutes:]seconds; in Python, as bytes such as b\"1:30:00\"");
	return sec ? 0 : mu_fail(err, DRMAA_ERRNO_INVALID_ATTRIBUTE_VALUE, "give at least one second");
}

static int check_variable(const char *value, struct mu_err *err)
{
	if (*value != '=' && strchr(value, '='))
		return 0;
	return mu_fail(err, DRMAA_ERRNO_INVALID_ATTRIBUTE_FORMAT, "give NAME=VALUE");
}

static int refuse_estimate(const char *value, struct mu_err *err)
{
	return mu_fail(err, DRMAA_ERRNO_INVALID_ATTRIBUTE_VALUE,
		       "Muster does not use estimates of run time; set " DRMAA_WCT_HLIMIT " instead");
}

static int refuse_transfer(const char *value, struct mu_err *err)
{
	if (!*value)
		return 0;
	return mu_fail(err, DRMAA_ERRNO_INVALID_ATTRIBUTE_VALUE,
		       "Muster does not copy files between hosts; use a shared file system");
}

const struct dr_attribute_row dr_attributes[DR_ATTRIBUTES] = {
    [DR_BLOCK_EMAIL] = {.name = DRMAA_BLOCK_EMAIL, .check = check_block_email},
    [DR_DEADLINE_TIME] = {.name = DRMAA_DEADLINE_TIME, .check = check_date},
    [DR_DURATION_HLIMIT] = {.name = DRMAA_DURATION_HLIMIT, .check = check_limit},
    [DR_DURATION_SLIMIT] = {.name = DRMAA_DURATION_SLIMIT, .check = refuse_estimate, .is_unsupported = true},
    [DR_ERROR_PATH] = {.name = DRMAA_ERROR_PATH},
    [DR_INPUT_PATH] = {.name = DRMAA_INPUT_PATH},
    [DR_JOB_CATEGORY] = {.name = DRMAA_JOB_CATEGORY},
    [DR_JOB_NAME] = {.name = DRMAA_JOB_NAME},
    [DR_JOIN_FILES] = {.name = DRMAA_JOIN_FILES, .check = check_join_files},
    [DR_JS_STATE] = {.name = DRMAA_JS_STATE, .check = check_state},
    [DR_NATIVE_SPECIFICATION] = {.name = DRMAA_NATIVE_SPECIFICATION},
    [DR_OUTPUT_PATH] = {.name = DRMAA_OUTPUT_PATH},
    [DR_REMOTE_COMMAND] = {.name = DRMAA_REMOTE_COMMAND},
    [DR_START_TIME] = {.name = DRMAA_START_TIME, .check = check_date},
    [DR_TRANSFER_FILES] = {.name = DRMAA_TRANSFER_FILES, .check = refuse_transfer, .is_unsupported = true},
    [DR_WCT_HLIMIT] = {.name = DRMAA_WCT_HLIMIT, .check = check_limit},
    [DR_WCT_SLIMIT] = {.name = DRMAA_WCT_SLIMIT, .check = refuse_estimate, .is_unsupported = true},
    [DR_WD] = {.name = DRMAA_WD},
    [DR_V_ARGV] = {.name = DRMAA_V_ARGV, .is_vector = true},
    [DR_V_EMAIL] = {.name = DRMAA_V_EMAIL, .is_vector = true},
    [DR_V_ENV] = {.name = DRMAA_V_ENV, .check = check_variable, .is_vector = true},
};

int dr_attribute_find(const char *name, bool is_vector, enum dr_attribute *ret, struct mu_err *err)
{
	for (enum dr_attribute attribute = 0; attribute < DR_ATTRIBUTES; attribute++) {
		if (dr_attributes[attribute].is_vector == is_vector &&
		    strcmp(dr_attributes[attribute].name, name) == 0) {
			*ret = attribute;
			return 0;
		}
	}
	return mu_fail(err, DRMAA_ERRNO_INVALID_ARGUMENT, "There is no %s attribute \"%.100s\"",
		       is_vector ? "vector" : "scalar", name);
}

int dr_attribute_check(enum dr_attribute attribute, const char *value, struct mu_err *err)
{
	const struct dr_attribute_row *row = &dr_attributes[attribute];

	if (!row->check || !row->check(value, err))
		return 0;
	return mu_wrap(err, "Cannot set %s to \"%.100s\"", row->name, value);
}

const char *dr_scalar(const struct dr_values *values, enum dr_attribute attribute)
{
	const char *value = values->list[attribute][0];

	return value && *value ? value : NULL;
}

/* base/err.h: error codes and the sentence that a person will read.
 * Owns: the enumeration made from errors.def, struct mu_err. Leaves to others: printing. */
#ifndef PROTO_BASE_ERR_H
#define PROTO_BASE_ERR_H

#include <stdarg.h>

/* Every fallible function returns zero or one of these, negated already. */
enum mu_code {
#define MU_ERROR(name, number, ...) MU_##name = (number),
#include "proto/base/errors.def"
#undef MU_ERROR
};

/* Tells errors of one code apart, where a caller acts on the difference. Replies carry these numbers, so add new
 * causes at the end. */
enum mu_cause {
	MU_CAUSE_NONE,
	MU_CAUSE_UNKNOWN_OPTION,
	MU_CAUSE_OPTION_CONFLICT, /* two options exclude each other */
	MU_CAUSE_OPTION_NUMBER,	  /* an option's value is not a number in its range */
	MU_CAUSE_OPTION_VALUE,	  /* another invalid value; the text names the option */
	MU_CAUSE_DIRECTIVE,	  /* an #SBATCH line has a word that is not an option */
	MU_CAUSE_NO_PROGRAM,	  /* the command to run is missing or not executable */
	MU_CAUSE_SACCTMGR_USAGE,  /* sacctmgr prints the text without a prefix */
	MU_CAUSE_ACTIVE_JOBS,	  /* unfinished jobs use what was to be removed */
	MU_CAUSE_UNKNOWN_CHANGE,  /* the feature version lacks this kind of accounting change */
	MU_CAUSE_MUNGE_TIME,	  /* the credential has expired or is from the future */
	MU_CAUSE_MUNGE_KEY,	  /* it was made with another key */
	MU_CAUSE_MUNGE_DOWN,	  /* its receiver cannot reach munged */
	MU_CAUSE_SENDER_UID,	  /* the controller runs as neither root nor SlurmUser */
	MU_CAUSE_CLUSTER_KEY,	  /* the cluster key is missing, invalid or another cluster's */
	MU_CAUSE_ARRAY_SYNTAX,	  /* the text is not a list of indexes and ranges */
	MU_CAUSE_KEY_TAKEN,	  /* the name of a stateless node belongs to an agent with another key */
	MU_CAUSE_OUTDATED_BASIS,  /* the state changed after the leader had added an outcome; it tries again */
};

enum { MU_ERR_TEXT = 512 };

/* One clear sentence naming the thing, the value and what is allowed. Zeroed means "no error". Plain data. */
struct mu_err {
	int code;
	enum mu_cause cause;
	char text[MU_ERR_TEXT];
};

/* Stores CODE and the formatted sentence in ERR (which may be NULL) and returns CODE, so that a
 * caller writes `return mu_fail(err, MU_EINVAL, "...")`. Too long a text is cut. Pure but for ERR. */
int mu_fail(struct mu_err *err, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));
int mu_vfail(struct mu_err *err, int code, const char *format, va_list args);
/* As mu_fail, which sets no cause. mu_wrap keeps it. */
int mu_fail_cause(struct mu_err *err, int code, enum mu_cause cause, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Puts "what we were doing: " before the sentence in ERR and returns ERR's code (MU_EINTERNAL when ERR is NULL). */
int mu_wrap(struct mu_err *err, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Slurm's fixed text for CODE where scripts grep for it, else ours. Never NULL; static. Pure. */
const char *mu_strerror(int code);

/* The registry's name of CODE ("EINVAL"), or "?" for a number that is no row. Static. Pure. */
const char *mu_errname(int code);

/* The HTTP status and Slurm's error number of CODE. */
unsigned mu_error_http_status(int code);
int mu_error_slurm_number(int code);

/* What TEXT adds to the fixed text of CODE, so that the two can be printed without repetition: NULL if nothing, the
 * rest of "FIXED TEXT: rest", or else TEXT. TEXT may be NULL. */
const char *mu_error_detail(int code, const char *text);

#endif

/* cli/submit/request_part.h: the parts of a job's options that advice on a refusal may change.
 *
 * A part is an option's value, or one item of its list. It has a name, an amount, or both: "gpu:a100:2" in --gres has
 * the name "gpu:a100" and the amount 2. */
#ifndef CLI_SUBMIT_REQUEST_PART_H
#define CLI_SUBMIT_REQUEST_PART_H

#include "cli/args/option.h"
#include "cli/format/names.h"

enum { REQUEST_PARTS_MAX = 48 };

enum request_unit {
	REQUEST_NO_AMOUNT,
	REQUEST_COUNT,
	REQUEST_MIB,
	REQUEST_MINUTES,
	REQUEST_LAST_INDEX, /* of an array; the name is the text before it */
	REQUEST_SWITCH,	    /* no amount, and kept as it is or omitted */
};

struct request_rule {
	int option;
	enum request_unit unit;
	enum cli_name_kind names;
	bool is_list;
	bool may_add; /* if the request lacks it */
};

struct request_part {
	const struct request_rule *rule;
	bool present;
	const char *text; /* as the user wrote it; NULL once it is changed */
	const char *name; /* "" if there is none */
	int64_t amount;	  /* 0 if there is none */
	const char *rest; /* of the text behind the amount */
};

struct request {
	struct request_part part[REQUEST_PARTS_MAX]; /* those of one option are adjacent */
	size_t count;
};

/* The parts of ARGS, and an absent one for each option that may be added. What users can change most easily is last. */
struct request request_read(const struct cli_args *args, struct mu_arena *arena);
/* Whether R has OPTION; then *RET_VALUE is its value. */
bool request_value(const struct request *r, int option, struct mu_arena *arena, const char **ret_value);
/* Whether A and B give OPTION the same value, or both omit it. */
bool request_agrees(const struct request *a, const struct request *b, int option, struct mu_arena *arena);
/* ARGS, from which ORIGINAL was read, with the options of CHANGED. */
struct cli_args request_apply(const struct cli_args *args, const struct request *original,
			      const struct request *changed, struct mu_arena *arena);

/* Other names for PART, with those most like its own first. In C's arena. */
struct cli_names request_other_names(struct cli *c, const struct request_part *part);

#endif

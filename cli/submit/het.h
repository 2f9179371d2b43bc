/* cli/submit/het.h: the components of a heterogeneous job on the command line: options of one after the other, with
 * lone colons between them. */
#ifndef CLI_HET_H
#define CLI_HET_H

#include "cli/client/cli.h"
#include "cli/args/option.h"
#include "proto/value/het.h"
#include "proto/schema/spec.pb-c.h"

/* One component. */
struct cli_part {
	struct cli_args args;
	Mu__JobSpec spec;
};

/* FIRST has been read up to its words: splits off the components behind it, each with what the environment
 * says. ANYWHERE: a colon may stand behind a command, as srun's do; else only before it. RET has at least
 * one, in the order written, FIRST's words without what became others'; it has room for MU_HET_MAX, which
 * cli_parts_add initializes. 0 or a sentence. */
int cli_parts_split(struct cli *c, const struct cli_args *first, bool anywhere, struct cli_part **ret,
		    size_t *ret_count, struct mu_err *err);
/* Another component, with what the environment says. */
int cli_parts_add(struct cli *c, struct cli_part *parts, size_t *count, struct mu_err *err);
/* Gives each component the options of the one before that Slurm carries over, such as --time and --output. */
void cli_parts_inherit(struct cli *c, struct cli_part *parts, size_t count);
/* Options to specs, after cli_parts_inherit. 0 or a sentence. */
int cli_parts_specs(struct cli *c, struct cli_part *parts, size_t count, struct mu_err *err);
/* Gives the first component's name, which may be a default, to those without one. */
void cli_parts_carry(struct cli_part *parts, size_t count);
/* The specs behind the first, as requests take them. In C's arena. */
Mu__JobSpec **cli_parts_others(struct cli *c, struct cli_part *parts, size_t count);

/* What a component's row says of it for the variables of processes. In ARENA. */
Mu__HetComponent *cli_het_component(const Mu__JobRow *row, struct mu_arena *arena);

#endif

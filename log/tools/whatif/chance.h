/* log/tools/whatif/chance.h: whether two sets of replays differ by more than chance. Pure.
 *
 * A busy queue is chaotic: one start that moves by a minute changes hundreds of later ones. So a figure is measured in
 * several perturbed replays with a change and several without it, and the two means are compared by Student's
 * two-sample t-test at the 1 % level. Where several figures are searched for an effect, they share that 1 %
 * (Bonferroni's correction). */
#ifndef LOG_TOOLS_WHATIF_CHANCE_H
#define LOG_TOOLS_WHATIF_CHANCE_H

#include <stddef.h>

#include "proto/value/json.h"

/* One figure in several replays. Zero-initialize. */
struct chance_sample {
	unsigned count;
	double mean, min, max;
	double squares; /* the sum of the squared deviations from the mean */
};

struct chance_comparison {
	struct chance_sample without, with;
	double difference; /* of the means; positive if the figure is greater with the change */
	double margin;	   /* differences from -margin to margin are put down to chance */
	bool is_judged;	   /* false if there are too few values; then the margin is unknown */
	bool is_effect;
};

/* A recorded figure beside the same figure in perturbed replays without any change. */
struct chance_baseline {
	double recorded;
	struct chance_sample replays;
	double least_margin;
};

/* Five replays miss a record that is like them one time in three. So more are made while they do, up to this many times
 * their number. */
enum { CHANCE_BASELINE_FACTOR = 4 };

/* True if the record lies outside the range of the replays, and further from their mean than both a tenth of that and the
 * least margin. False without replays. */
bool chance_misses_record(const struct chance_baseline *b);
/* Writes object NAME if B has replays. */
void chance_baseline_json(struct mu_json *j, const char *name, const struct chance_baseline *b);

void chance_add(struct chance_sample *sample, double value);
/* Fills in the rest of C from its two samples. FIGURES is the number of figures that are searched together. The margin
 * is at least LEAST_MARGIN, and at least a hundredth of the greater mean. */
void chance_judge(struct chance_comparison *c, size_t figures, double least_margin);
/* Writes object NAME if C is judged. */
void chance_json(struct mu_json *j, const char *name, const struct chance_comparison *c);

#endif

/* log/tools/whatif/chance.c: see chance.h. */
#include "log/tools/whatif/chance.h"

#include <assert.h>
#include <math.h>

static const double false_alarm_rate = 0.01;
static const double least_relative_margin = 0.01;
static const double baseline_tolerance = 0.1;

/* Welford's update. */
void chance_add(struct chance_sample *sample, double value)
{
	double deviation = value - sample->mean;

	sample->min = sample->count ? fmin(sample->min, value) : value;
	sample->max = sample->count ? fmax(sample->max, value) : value;
	sample->count++;
	sample->mean += deviation / sample->count;
	sample->squares += deviation * (value - sample->mean);
}

/* The probability that Student's |t| is below sqrt(FREEDOM) * tan(ANGLE). For whole degrees of freedom it is a finite
 * series in the cosine. */
static double probability_within(double angle, unsigned freedom)
{
	bool is_odd = freedom % 2 != 0;
	double cosine = cos(angle);
	double term = is_odd ? cosine : 1;
	double sum = 0;

	for (unsigned power = freedom % 2; power + 2 <= freedom; power += 2) {
		sum += term;
		term *= cosine * cosine * (power + 1) / (power + 2);
	}
	return is_odd ? (angle + sin(angle) * sum) / M_PI_2 : sin(angle) * sum;
}

/* The value that Student's |t| exceeds with probability TAIL. */
static double critical_value(double tail, unsigned freedom)
{
	enum { HALVINGS = 50 };
	double low = 0;
	double high = M_PI_2;

	for (int i = 0; i < HALVINGS; i++) {
		double middle = (low + high) / 2;

		if (probability_within(middle, freedom) < 1 - tail)
			low = middle;
		else
			high = middle;
	}
	return sqrt(freedom) * tan(low);
}

void chance_judge(struct chance_comparison *c, size_t figures, double least_margin)
{
	unsigned values = c->without.count + c->with.count;

	assert(figures > 0);
	c->is_judged = c->without.count && c->with.count && values > 2;
	if (!c->is_judged)
		return;
	unsigned freedom = values - 2;
	double variance = (c->without.squares + c->with.squares) / freedom;
	double error = sqrt(variance / c->without.count + variance / c->with.count);

	least_margin = fmax(least_margin, least_relative_margin * fmax(c->without.mean, c->with.mean));
	c->margin = fmax(least_margin, critical_value(false_alarm_rate / (double)figures, freedom) * error);
	c->difference = c->with.mean - c->without.mean;
	c->is_effect = fabs(c->difference) > c->margin;
}

bool chance_misses_record(const struct chance_baseline *b)
{
	const struct chance_sample *replays = &b->replays;
	bool is_in_range = replays->min <= b->recorded && b->recorded <= replays->max;
	double margin = fmax(b->least_margin, baseline_tolerance * replays->mean);

	return replays->count && !is_in_range && fabs(b->recorded - replays->mean) > margin;
}

static void sample_json(struct mu_json *j, const char *name, const struct chance_sample *sample)
{
	json_object(j, name);
	json_fixed(j, "mean", sample->mean, 6);
	json_fixed(j, "min", sample->min, 6);
	json_fixed(j, "max", sample->max, 6);
	json_object_end(j);
}

void chance_json(struct mu_json *j, const char *name, const struct chance_comparison *c)
{
	if (!c->is_judged)
		return;
	json_object(j, name);
	sample_json(j, "without", &c->without);
	sample_json(j, "with", &c->with);
	json_fixed(j, "difference", c->difference, 6);
	json_fixed(j, "margin", c->margin, 6);
	json_bool(j, "effect", c->is_effect);
	json_object_end(j);
}

void chance_baseline_json(struct mu_json *j, const char *name, const struct chance_baseline *b)
{
	if (!b->replays.count)
		return;
	json_object(j, name);
	json_fixed(j, "recorded", b->recorded, 6);
	sample_json(j, "unchanged", &b->replays);
	json_unsigned(j, "replays", b->replays.count);
	json_bool(j, "reproduced", !chance_misses_record(b));
	json_object_end(j);
}

/* log/tools/whatif/whatif_picture.c: whatif --svg: CPUs in use over time, and wait times by percentile. */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "log/tools/whatif/whatif.h"
#include "proto/base/compare.h"
#include "proto/base/printable.h"

enum {
	WIDTH = 1000,
	HEIGHT = 220,
	LEFT = 70,
	TOP = 90,
	GAP = 80,
	BOTTOM = TOP + HEIGHT + GAP,
	TIME_TICKS = 5
};

static const char *const COLORS[] = {"#777", "#26c"}, *const SIDES[] = {"recorded", "what-if"};

struct picture {
	const struct whatif_run *run;
	FILE *out;
	double cpus[2][WIDTH]; /* mean of each column */
	struct mu_buf waits[2];
};

static void add_job(struct picture *p, const struct sch_whatif_job *j, int side)
{
	const struct sch_whatif_life *l = side ? &j->other : &j->real;
	double width = (double)(p->run->to_usec - p->run->from_usec) / WIDTH;
	double wait = whatif_wait_sec(p->run, l);

	if (whatif_compares(j))
		mu_buf_add(&p->waits[side], &wait, sizeof wait);
	for (const struct sch_whatif_phase *phase = l->phases.first; phase && width > 0;
	     phase = phase->next) {
		int64_t until_usec = phase->next ? phase->next->from_usec : p->run->to_usec;
		double from = (double)(phase->from_usec - p->run->from_usec) / width;
		double to = (double)(until_usec - p->run->from_usec) / width;

		for (int c = (int)fmin(fmax(from, 0), WIDTH); phase->cpus && c < WIDTH && c < to; c++)
			p->cpus[side][c] += (fmin(c + 1, to) - fmax(c, from)) * phase->cpus;
	}
}

static void put_escaped(FILE *out, char *text)
{
	for (text = mu_mask_string(text); *text; text++)
		if (strchr("<>&\"", *text))
			fprintf(out, "&#%d;", *text);
		else
			fputc(*text, out);
}

static void put_head(struct picture *p)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf changes = {0};

	whatif_changes(p->run, &changes);
	fprintf(p->out,
		"<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%d\" height=\"%d\" "
		"font-family=\"sans-serif\" font-size=\"12\">\n"
		"<rect width=\"100%%\" height=\"100%%\" fill=\"white\"/>\n<text x=\"%d\" y=\"26\" "
		"font-size=\"17\">What-if, changed:",
		LEFT + WIDTH + 60, BOTTOM + HEIGHT + 50, LEFT);
	put_escaped(p->out, (char *)changes.data);
	fputs("</text>\n", p->out);
	for (int side = 0; side < 2; side++)
		fprintf(p->out,
			"<rect x=\"%d\" y=\"45\" width=\"24\" height=\"3\" fill=\"%s\"/><text x=\"%d\" "
			"y=\"51\">%s</text>\n",
			LEFT + 110 * side, COLORS[side], LEFT + 110 * side + 30, SIDES[side]);
}

static void put_panel(FILE *out, int top, const char *title)
{
	fprintf(out,
		"<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"%d\" fill=\"#f6f6f6\"/><text x=\"%d\" "
		"y=\"%d\" font-weight=\"bold\">%s</text>\n",
		LEFT, top, WIDTH, HEIGHT, LEFT, top - 10, title);
}

/* X and Y below are fractions of a panel, from its lower left corner. */
static void put_x_tick(FILE *out, int top, double x, const char *label)
{
	fprintf(out,
		"<path d=\"M%.1f %d v%d\" stroke=\"#ddd\"/><text x=\"%.1f\" y=\"%d\" "
		"text-anchor=\"middle\">%s</text>\n",
		LEFT + x * WIDTH, top, HEIGHT + 4, LEFT + x * WIDTH, top + HEIGHT + 18, label);
}

static void put_y_tick(FILE *out, int top, double y, const char *label)
{
	fprintf(out,
		"<path d=\"M%d %.1f h%d\" stroke=\"#ddd\"/><text x=\"%d\" y=\"%.1f\" "
		"text-anchor=\"end\">%s</text>\n",
		LEFT - 4, top + (1 - y) * HEIGHT, WIDTH + 4, LEFT - 8, top + (1 - y) * HEIGHT + 4, label);
}

static void put_curve(FILE *out, int top, const double y[WIDTH], int side)
{
	fprintf(out, "<polyline fill=\"none\" stroke=\"%s\" stroke-width=\"%s\" points=\"", COLORS[side],
		side ? "1.5" : "3");
	for (int x = 0; x < WIDTH; x++)
		fprintf(out, "%d,%.1f ", LEFT + x, top + (1 - y[x]) * HEIGHT);
	fputs("\"/>\n", out);
}

static void put_cpus(struct picture *p)
{
	const struct whatif_run *r = p->run;
	struct sch_counts counts[2];
	double most = 1, step = 1;
	char label[64];

	sch_counts(sch_whatif_real(r->w), &counts[0]);
	sch_counts(sch_whatif_other(r->w), &counts[1]);
	for (int side = 0; side < 2; side++)
		for (int x = 0; x < WIDTH; x++)
			most = fmax(most, 1.1 * fmax(p->cpus[side][x], (double)counts[side].cpus_total));
	for (int i = 0; most / step > 6; i++)
		step *= i % 3 == 1 ? 2.5 : 2;
	put_panel(p->out, TOP, "CPUs in use by the jobs of the period");
	for (int i = 0; i * step <= most; i++) {
		snprintf(label, sizeof label, "%.0f", i * step);
		put_y_tick(p->out, TOP, i * step / most, label);
	}
	for (int i = 0; i <= TIME_TICKS; i++) {
		time_t sec =
		    (time_t)((r->from_usec + (r->to_usec - r->from_usec) / TIME_TICKS * i) / 1000000);
		struct tm tm;

		strftime(label, sizeof label, r->to_usec - r->from_usec < 3600000000 ? "%m-%d %T" : "%F %R",
			 localtime_r(&sec, &tm));
		put_x_tick(p->out, TOP, (double)i / TIME_TICKS, label);
	}
	for (int side = 0; side < 2; side++) {
		double y = TOP + (1 - (double)counts[side].cpus_total / most) * HEIGHT;

		if (!side || counts[1].cpus_total != counts[0].cpus_total)
			fprintf(p->out,
				"<path d=\"M%d %.1f h%d\" stroke=\"%s\" stroke-dasharray=\"6 4\"/>"
				"<text x=\"%d\" y=\"%.1f\" fill=\"%s\">capacity: %llu CPUs</text>\n",
				LEFT, y, WIDTH, COLORS[side], LEFT + 6 + 160 * side, y - 4, COLORS[side],
				(unsigned long long)counts[side].cpus_total);
		for (int x = 0; x < WIDTH; x++)
			p->cpus[side][x] /= most;
		put_curve(p->out, TOP, p->cpus[side], side);
	}
}

/* The smallest wait that SHARE of the jobs did not exceed. */
static double wait_at(const struct mu_buf *sorted, double share)
{
	size_t count = sorted->len / sizeof(double), rank = (size_t)ceil(share * (double)count - 1e-9);

	return count ? ((const double *)sorted->data)[rank ? rank - 1 : 0] : 0;
}

/* Most waits are short and a few are very long, so the axis is logarithmic. */
static void put_waits(struct picture *p)
{
	static const struct {
		double sec;
		const char *label;
	} ticks[] = {{0, "0"},	    {1, "1 s"},	    {10, "10 s"},     {60, "1 min"},	 {600, "10 min"},
		     {3600, "1 h"}, {21600, "6 h"}, {86400, "1 day"}, {604800, "1 week"}};
	static const int percentiles[] = {0, 25, 50, 75, 90, 99};
	double y[WIDTH], most = log1p(10);
	char label[16];

	for (int side = 0; side < 2; side++) {
		if (p->waits[side].len)
			qsort(p->waits[side].data, p->waits[side].len / sizeof(double), sizeof(double),
			      mu_compare_doubles);
		most = fmax(most, 1.05 * log1p(wait_at(&p->waits[side], 1)));
	}
	put_panel(p->out, BOTTOM, "Wait time by percentile of the jobs");
	for (size_t i = 0; i < sizeof ticks / sizeof *ticks && log1p(ticks[i].sec) <= most; i++)
		put_y_tick(p->out, BOTTOM, log1p(ticks[i].sec) / most, ticks[i].label);
	for (size_t i = 0; i < sizeof percentiles / sizeof *percentiles; i++) {
		snprintf(label, sizeof label, "%d%%", percentiles[i]);
		put_x_tick(p->out, BOTTOM, percentiles[i] / 100.0, label);
	}
	for (int side = 0; side < 2; side++) {
		const struct mu_buf *waits = &p->waits[side];

		for (int x = 0; x < WIDTH; x++)
			y[x] = log1p(wait_at(waits, (x + 1.0) / WIDTH)) / most;
		put_curve(p->out, BOTTOM, y, side);
		fprintf(p->out,
			"<text x=\"%d\" y=\"%d\" fill=\"%s\">%s: median %.0f s, 90%% %.0f s, 99%% %.0f "
			"s</text>\n",
			LEFT + 330 + 340 * side, BOTTOM - 10, COLORS[side], SIDES[side], wait_at(waits, .5),
			wait_at(waits, .9), wait_at(waits, .99));
	}
}

int whatif_picture(const struct whatif_run *r, const char *path, struct mu_err *err)
{
	struct picture p = {.run = r, .out = fopen(path, "we")};
	size_t at = 0;

	if (!p.out)
		return mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno));
	for (const struct sch_whatif_job *j = whatif_next_job(r, &at); j; j = whatif_next_job(r, &at)) {
		add_job(&p, j, 0);
		add_job(&p, j, 1);
	}
	put_head(&p);
	put_cpus(&p);
	put_waits(&p);
	fputs("</svg>\n", p.out);
	mu_buf_free(&p.waits[0]);
	mu_buf_free(&p.waits[1]);
	bool failed = fflush(p.out) || ferror(p.out);
	(void)fclose(p.out);
	return failed ? mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno)) : 0;
}

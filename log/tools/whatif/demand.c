/* log/tools/whatif/demand.c: see demand.h. */
#include "log/tools/whatif/demand.h"

#include <math.h>

#include "proto/value/states.h"

enum { HALF_JOBS_MIN = 10 };
static const double notable_growth = 1.2;
static const double hour_usec = 3.6e9;

static bool has_finished(const struct sch_whatif_life *life)
{
	return life->starts && life->end_usec >= life->last_usec;
}

static double mean_run_hours(struct sch_whatif *w)
{
	const struct sch_whatif_job *job;
	double sum_usec = 0;
	uint32_t count = 0;

	for (size_t i = 0; (job = sch_whatif_job(w, i)); i++) {
		if (has_finished(&job->real)) {
			sum_usec += (double)(job->real.end_usec - job->real.last_usec);
			count++;
		}
	}
	return count ? sum_usec / count / hour_usec : 0;
}

static double run_hours(const struct sch_whatif_job *job, double mean_hours)
{
	if (has_finished(&job->real))
		return (double)(job->real.end_usec - job->real.last_usec) / hour_usec;
	if (mu_job_state_ended(job->real.state) || !job->real.ready_usec)
		return 0; /* It was cancelled before its start, or is not eligible. */
	return job->limit_sec > 0 ? fmin(mean_hours, (double)job->limit_sec / 3600) : mean_hours;
}

static void add_job(struct demand_window *window, const struct sch_whatif_job *job, double hours)
{
	if (job->submit_usec < window->from_usec || job->submit_usec >= window->to_usec)
		return;
	window->jobs++;
	window->cpu_hours += hours * job->cpus;
	window->gpu_hours += hours * job->gpus;
}

/* 0 if there was nothing to grow from. */
static double growth(double earlier, double later)
{
	return earlier > 0 ? later / earlier : 0;
}

void demand_compare(struct sch_whatif *w, struct demand *d)
{
	double mean_hours = mean_run_hours(w);
	const struct sch_whatif_job *job;

	for (size_t i = 0; (job = sch_whatif_job(w, i)); i++) {
		add_job(&d->earlier, job, run_hours(job, mean_hours));
		add_job(&d->later, job, run_hours(job, mean_hours));
	}
	d->grew = growth(d->earlier.cpu_hours, d->later.cpu_hours) >= notable_growth ||
		  growth(d->earlier.gpu_hours, d->later.gpu_hours) >= notable_growth;
}

struct demand demand_of_halves(struct sch_whatif *w)
{
	const struct sch_whatif_job *job;
	int64_t first_usec = 0;
	int64_t last_usec = 0;

	for (size_t i = 0; (job = sch_whatif_job(w, i)); i++) {
		if (!first_usec || job->submit_usec < first_usec)
			first_usec = job->submit_usec;
		if (job->submit_usec > last_usec)
			last_usec = job->submit_usec;
	}
	int64_t middle_usec = first_usec + (last_usec - first_usec) / 2;
	struct demand d = {.earlier = {first_usec, middle_usec}, .later = {middle_usec, last_usec + 1}};

	demand_compare(w, &d);
	if (d.earlier.jobs < HALF_JOBS_MIN || d.later.jobs < HALF_JOBS_MIN)
		d.grew = false;
	return d;
}

void demand_describe(const struct demand *d, struct mu_buf *out)
{
	double gpu_growth = growth(d->earlier.gpu_hours, d->later.gpu_hours);
	double cpu_growth = growth(d->earlier.cpu_hours, d->later.cpu_hours);
	bool only_cpus_grew = cpu_growth >= notable_growth && gpu_growth < notable_growth;
	bool in_gpus = d->earlier.gpu_hours > 0 && !only_cpus_grew;
	double earlier = in_gpus ? d->earlier.gpu_hours : d->earlier.cpu_hours;
	double later = in_gpus ? d->later.gpu_hours : d->later.cpu_hours;
	int decimals = earlier < 10 ? 2 : 0;

	mu_buf_printf(out, "from %.*f to %.*f %s-hours", decimals, earlier, decimals, later,
		      in_gpus ? "GPU" : "CPU");
	if (earlier > 0)
		mu_buf_printf(out, " (%+.0f %%)", 100 * (later / earlier - 1));
}

static void window_json(struct mu_json *j, const char *name, const struct demand_window *window)
{
	json_object(j, name);
	json_unsigned(j, "jobs", window->jobs);
	json_fixed(j, "cpu_hours", window->cpu_hours, 6);
	json_fixed(j, "gpu_hours", window->gpu_hours, 6);
	json_object_end(j);
}

void demand_json(struct mu_json *j, const struct demand *d)
{
	json_object(j, "demand");
	window_json(j, "earlier", &d->earlier);
	window_json(j, "later", &d->later);
	json_bool(j, "grew", d->grew);
	json_object_end(j);
}

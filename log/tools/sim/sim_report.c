/* log/tools/sim/sim_report.c: what a simulation comes to, for people and as JSON. */
#include "log/tools/sim/sim.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proto/base/alloc.h"
#include "proto/base/printable.h"
#include "proto/value/states.h"
#include "proto/value/json.h"

/* Waits are compared by bounded slowdown: jobs under ten seconds do not count as shorter than that. */
enum { BOUND_SEC = 10 };

struct tally {
	const char *name;
	uint64_t jobs;
	double wait, response, slowdown, wait_max, work;
	double useful_gpu_sec, lost_gpu_sec;
	uint64_t preemptions;
};

/* The work that a job loses counts as waiting. */
static void add(struct tally *t, const struct sch_sim_job *j, uint32_t gpus)
{
	bool ends_preempted = j->state == JOB_PREEMPTED || j->was_idle;
	int64_t earlier_usec = ends_preempted ? j->saved_usec - j->checkpoint_usec : j->saved_usec;
	double wait = (double)(j->start_usec - j->submit_usec - earlier_usec) / 1e6;
	double run = (double)(j->end_usec - j->start_usec + earlier_usec) / 1e6;
	double slow = (wait + run) / (run > BOUND_SEC ? run : BOUND_SEC);
	double kept = ends_preempted ? (double)j->saved_usec / 1e6 : run - (double)j->delay_usec / 1e6;
	double idle = MIN(MAX(kept - (double)j->idle_after_usec / 1e6, 0), (double)j->idle_usec / 1e6);

	t->jobs++;
	t->wait += wait;
	t->response += wait + run;
	t->slowdown += slow > 1 ? slow : 1;
	t->wait_max = wait > t->wait_max ? wait : t->wait_max;
	t->work += run * (gpus ? gpus * MAX(j->spec->cpus_per_gpu, j->spec->cpus_per_task) : j->spec->ntasks);
	t->useful_gpu_sec += gpus * (kept - idle);
	t->lost_gpu_sec += gpus * (double)j->lost_usec / 1e6;
	t->preemptions += j->interruptions;
}

static bool finished(const struct sch_sim_job *j)
{
	return j->start_usec && j->end_usec;
}

/* Classes: by processors and by the time asked, as people speak of jobs. */
static const struct {
	const char *name;
	uint32_t procs_to;
	int64_t sec_to;
} CLASSES[] = {{"serial short", 1, 3600},      {"serial long", 1, INT64_MAX},    {"narrow short", 8, 3600},	  {"narrow long", 8, INT64_MAX},
	       {"wide short", 64, 3600},       {"wide long", 64, INT64_MAX},     {"huge short", UINT32_MAX, 3600}, {"huge long", UINT32_MAX, INT64_MAX}};
enum { CLASS_COUNT = sizeof CLASSES / sizeof CLASSES[0] };

static size_t class_of(const struct sch_sim_job *j)
{
	size_t c = 0;

	while (c + 1 < CLASS_COUNT && (j->spec->ntasks > CLASSES[c].procs_to || j->spec->time_limit_sec > CLASSES[c].sec_to))
		c++;
	return c;
}

struct groups {
	struct tally *v;
	size_t count, cap;
	struct mu_map by_name;
};

struct sums {
	struct tally all, class[CLASS_COUNT];
	struct groups users, teams;
};

static struct tally *group_of(struct groups *g, const char *name)
{
	size_t at = (size_t)mu_map_get_str(&g->by_name, name);

	if (at)
		return &g->v[at - 1];
	g->v = mu_array_room(g->v, g->count, &g->cap, sizeof g->v[0]);
	g->v[g->count++] = (struct tally){.name = name};
	mu_map_put_str(&g->by_name, name, (void *)g->count);
	return &g->v[g->count - 1];
}

static int by_work(const void *a, const void *b)
{
	const struct tally *x = a, *y = b;

	if (x->work != y->work)
		return x->work > y->work ? -1 : 1;
	return strcmp(x->name, y->name);
}

static void sum_up(const struct sim_report *r, struct sums *s)
{
	s->all.name = "all";
	for (size_t c = 0; c < CLASS_COUNT; c++)
		s->class[c].name = CLASSES[c].name;
	for (uint32_t i = 0; i < r->w->count; i++) {
		const struct sch_sim_job *j = &r->w->job[i];
		if (!finished(j))
			continue;
		uint32_t gpus = r->w->gpus ? r->w->gpus[i] : 0;
		add(&s->all, j, gpus);
		add(gpus ? group_of(&s->teams, j->spec->account) : &s->class[class_of(j)], j, gpus);
		add(group_of(&s->users, j->author->user), j, gpus);
	}
	if (s->users.count)
		qsort(s->users.v, s->users.count, sizeof s->users.v[0], by_work);
	if (s->teams.count)
		qsort(s->teams.v, s->teams.count, sizeof s->teams.v[0], by_work);
}

static void done(struct sums *s)
{
	free(s->users.v);
	free(s->teams.v);
	mu_map_clear(&s->users.by_name);
	mu_map_clear(&s->teams.by_name);
}

static double utilisation(const struct sch_sim_figures *f)
{
	double span = (double)(f->end_usec - f->begin_usec) * (double)f->cpus;

	return span > 0 ? (double)f->busy_cpu_usec / span : 0;
}

/* ---- for people ---- */

static void line(FILE *out, const struct tally *t)
{
	double n = t->jobs ? (double)t->jobs : 1;

	fprintf(out, "%-16s %8llu %12.1f %12.1f %12.2f %12.0f %14.0f\n", t->name, (unsigned long long)t->jobs, t->wait / n, t->response / n,
		t->slowdown / n, t->wait_max, t->work / 3600);
}

static void print_classes(const struct sums *s, FILE *out)
{
	fprintf(out, "%-16s %8s %12s %12s %12s %12s %14s\n", "class", "jobs", "wait s", "response s", "slowdown", "longest wait", "CPU hours");
	line(out, &s->all);
	for (size_t c = 0; c < CLASS_COUNT; c++)
		if (s->class[c].jobs)
			line(out, &s->class[c]);
	fprintf(out, "\n%-16s\n", "user");
	for (size_t i = 0; i < s->users.count && i < 10; i++)
		line(out, &s->users.v[i]);
	if (s->users.count > 10)
		fprintf(out, "(%zu more in --report)\n", s->users.count - 10);
}

static void team_line(FILE *out, const struct tally *t)
{
	char name[SCH_KEY_MAX];

	(void)snprintf(name, sizeof name, "%s", t->name);
	fprintf(out, "%-16s %8llu %12.1f %12.0f %16.1f %14.1f %11llu\n", mu_mask_string(name), (unsigned long long)t->jobs,
		t->jobs ? t->wait / (double)t->jobs : 0, t->wait_max, t->useful_gpu_sec / 3600, t->lost_gpu_sec / 3600,
		(unsigned long long)t->preemptions);
}

static void print_teams(const struct sim_report *r, const struct sums *s, FILE *out)
{
	fprintf(out, "%-16s %8s %12s %12s %16s %14s %11s\n", "team", "jobs", "wait s", "longest wait", "useful GPU-hours",
		"lost GPU-hours", "preemptions");
	team_line(out, &s->all);
	for (size_t i = 0; i < s->teams.count; i++)
		team_line(out, &s->teams.v[i]);
	fprintf(out, "\ncolumns: %s\n", r->columns);
}

void sim_report_print(const struct sim_report *r, FILE *out)
{
	const struct sch_sim_figures *f = r->f;
	struct sums s = {0};

	sum_up(r, &s);
	fprintf(out, "%s, policy %s: %u jobs, %u dropped, %u refused, %u never started, on %llu CPUs over %.1f days\n", r->source, r->policy, r->w->count,
		r->w->dropped, f->refused, f->never, (unsigned long long)f->cpus, (double)(f->end_usec - f->begin_usec) / 86400e6);
	fprintf(out, "utilisation %.2f %%, at most %u jobs pending\n\n", 100 * utilisation(f),
		f->waiting_max);
	if (r->columns)
		print_teams(r, &s, out);
	else
		print_classes(&s, out);
	fprintf(out,
		"\n%llu events, %llu scheduling cycles of %.0f steps (longest slice %llu), %llu planned "
		"starts; %.2f s, %.0f events/s\n",
		(unsigned long long)f->events, (unsigned long long)f->passes,
		f->passes ? (double)f->steps / (double)f->passes : 0, (unsigned long long)f->steps_max,
		(unsigned long long)f->planned, r->seconds,
		r->seconds > 0 ? (double)f->events / r->seconds : 0);
	if (f->acts)
		fprintf(out, "%llu other actions, %llu of them rejected\n", (unsigned long long)f->acts,
			(unsigned long long)f->acts_void);
	done(&s);
}

/* ---- JSON ---- */

static void object(struct mu_json *j, const char *name, const struct tally *t)
{
	double n = t->jobs ? (double)t->jobs : 1;

	json_object(j, name);
	json_text(j, "name", t->name);
	json_unsigned(j, "jobs", t->jobs);
	json_fixed(j, "mean_wait", t->wait / n, 3);
	json_fixed(j, "mean_response", t->response / n, 3);
	json_fixed(j, "mean_bounded_slowdown", t->slowdown / n, 6);
	json_fixed(j, "max_wait", t->wait_max, 0);
	json_fixed(j, "cpu_seconds", t->work, 0);
	json_unsigned(j, "preemptions", t->preemptions);
	if (t->useful_gpu_sec + t->lost_gpu_sec > 0) {
		json_fixed(j, "useful_gpu_hours", t->useful_gpu_sec / 3600, 6);
		json_fixed(j, "lost_gpu_hours", t->lost_gpu_sec / 3600, 6);
	}
	json_object_end(j);
}

int sim_report_write(const struct sim_report *r, const char *path, struct mu_err *err)
{
	const struct sch_sim_figures *f = r->f;
	struct sums s = {0};
	FILE *out = fopen(path, "we");

	if (!out)
		return mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno));
	sum_up(r, &s);
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	struct mu_json j = json_line(&line);

	json_text(&j, "source", r->source);
	json_text(&j, "policy", r->policy);
	json_unsigned(&j, "jobs", r->w->count);
	json_unsigned(&j, "dropped", r->w->dropped);
	json_unsigned(&j, "refused", f->refused);
	json_unsigned(&j, "never_started", f->never);
	json_unsigned(&j, "cpus", f->cpus);
	json_fixed(&j, "span_seconds", (double)(f->end_usec - f->begin_usec) / 1e6, 0);
	json_fixed(&j, "utilisation", utilisation(f), 6);
	json_unsigned(&j, "waiting_max", f->waiting_max);
	json_unsigned(&j, "events", f->events);
	json_unsigned(&j, "passes", f->passes);
	json_unsigned(&j, "slices", f->decided);
	json_unsigned(&j, "steps", f->steps);
	json_unsigned(&j, "steps_max", f->steps_max);
	json_unsigned(&j, "planned", f->planned);
	json_unsigned(&j, "state_bytes_max", f->state_bytes_max);
	json_fixed(&j, "seconds", r->seconds, 3);
	object(&j, "all", &s.all);
	json_array(&j, "classes");
	for (size_t i = 0; i < CLASS_COUNT; i++)
		object(&j, NULL, &s.class[i]);
	json_array_end(&j);
	json_array(&j, "users");
	for (size_t i = 0; i < s.users.count; i++)
		object(&j, NULL, &s.users.v[i]);
	json_array_end(&j);
	json_array(&j, "teams");
	for (size_t i = 0; i < s.teams.count; i++)
		object(&j, NULL, &s.teams.v[i]);
	json_array_end(&j);
	fputs(json_line_end(&j), out);
	done(&s);
	bool bad = fflush(out) || ferror(out);
	(void)fclose(out);
	return bad ? mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno)) : 0;
}

/* log/ctld/runtime/health.c: see health.h. */
#include "log/ctld/runtime/health.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "log/os/clock.h"
#include "log/os/diag.h"

enum severity { WARNING, FAULT, UNAVAILABLE };
enum { TEXT_BYTES = 400, CORE_STALL_USEC = 4000000 };

static const struct {
	const char *name;
	enum severity severity;
	const char *remedy;
} table[] = {
#define MU_HEALTH(NAME, name, severity, remedy) {name, severity, remedy},
#include "log/ctld/runtime/health.def"
#undef MU_HEALTH
};

static pthread_mutex_t text_lock = PTHREAD_MUTEX_INITIALIZER;
static char texts[MU_HEALTH_COUNT][TEXT_BYTES] = {[MU_HEALTH_THREAD_STALLED] =
						      "the main thread is stalled, or waits for the disk"};
static atomic_bool raised[MU_HEALTH_COUNT];
static _Atomic int64_t core_ran_usec;

__attribute__((format(printf, 3, 0))) static void raise_condition(enum ctl_health condition, bool is_error,
								  const char *format, va_list args)
{
	char text[TEXT_BYTES];

	(void)vsnprintf(text, sizeof text, format, args);
	pthread_mutex_lock(&text_lock);
	memcpy(texts[condition], text, strlen(text) + 1);
	pthread_mutex_unlock(&text_lock);
	if (!atomic_exchange(&raised[condition], true))
		diag(is_error ? DIAG_ERROR : DIAG_INFO, "Condition %s: %s. To fix it: %s.",
		     table[condition].name, text, table[condition].remedy);
}

void ctl_health_raise(enum ctl_health condition, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	raise_condition(condition, ctl_health_is_fault(condition), format, args);
	va_end(args);
}

void ctl_health_raise_expected(enum ctl_health condition, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	raise_condition(condition, false, format, args);
	va_end(args);
}

void ctl_health_clear(enum ctl_health condition)
{
	if (atomic_exchange(&raised[condition], false))
		diag_info("Condition %s has ended.", table[condition].name);
}

void ctl_health_core_runs(void)
{
	int64_t now_usec = clock_mono_usec();
	int64_t last_usec = atomic_exchange(&core_ran_usec, now_usec);

	if (last_usec && now_usec - last_usec > CORE_STALL_USEC)
		diag_info("The main thread did not run for %lld s.",
			  (long long)((now_usec - last_usec) / 1000000));
}

bool ctl_health_is_raised(enum ctl_health condition)
{
	if (condition != MU_HEALTH_THREAD_STALLED)
		return atomic_load(&raised[condition]);
	int64_t last_usec = atomic_load(&core_ran_usec);

	return last_usec && clock_mono_usec() - last_usec > CORE_STALL_USEC;
}

const char *ctl_health_name(enum ctl_health condition)
{
	return table[condition].name;
}

bool ctl_health_is_fault(enum ctl_health condition)
{
	return table[condition].severity != WARNING;
}

static char *copy_text(enum ctl_health condition, struct mu_arena *arena)
{
	pthread_mutex_lock(&text_lock);
	char *text = mu_arena_strdup(arena, texts[condition]);

	pthread_mutex_unlock(&text_lock);
	return text;
}

/* MU_HEALTH_COUNT if there is none. */
static enum ctl_health first_unavailable(void)
{
	enum ctl_health i = 0;

	while (i < MU_HEALTH_COUNT && !(table[i].severity == UNAVAILABLE && ctl_health_is_raised(i)))
		i++;
	return i;
}

bool ctl_health_available(void)
{
	return first_unavailable() == MU_HEALTH_COUNT;
}

const char *ctl_health_why_unavailable(struct mu_arena *arena)
{
	enum ctl_health first = first_unavailable();

	return first == MU_HEALTH_COUNT ? NULL : copy_text(first, arena);
}

size_t ctl_health_list(const char *controller, struct mu_arena *arena,
		       Mu__HealthProblem *ret[MU_HEALTH_COUNT])
{
	size_t count = 0;

	for (enum ctl_health i = 0; i < MU_HEALTH_COUNT; i++) {
		if (!ctl_health_is_raised(i) ||
		    (i == MU_HEALTH_NO_LEADER && ctl_health_is_raised(MU_HEALTH_NO_QUORUM)))
			continue;
		Mu__HealthProblem *problem = mu_arena_alloc(arena, sizeof *problem);

		mu__health_problem__init(problem);
		problem->controller = (char *)controller;
		problem->condition = (char *)table[i].name;
		problem->text = copy_text(i, arena);
		problem->remedy = (char *)table[i].remedy;
		problem->has_fault = true;
		problem->fault = ctl_health_is_fault(i);
		ret[count++] = problem;
	}
	return count;
}

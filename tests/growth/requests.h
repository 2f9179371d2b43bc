/* tests/growth/requests.h: builds the requests that the site and several rows need, in the site's arena. */
#ifndef TESTS_GROWTH_REQUESTS_H
#define TESTS_GROWTH_REQUESTS_H

#include "proto/value/states.h"
#include "tests/growth/site.h"
#include "tests/sched/make.h"

#define TEXT(s, ...) mu_arena_printf(&(s)->arena, __VA_ARGS__)

/* Appends VALUE to the repeated field FIELD of MESSAGE. */
#define APPEND(s, message, field, value)                                       \
	do {                                                                   \
		(message)->field = (__typeof__((message)->field))request_grow( \
		    (s), (void *)(message)->field, (message)->n_##field,       \
		    sizeof(__typeof__(*(message)->field)));                    \
		(message)->field[(message)->n_##field++] = (value);            \
	} while (0)
/* LIST with room behind its COUNT elements, each of SIZE bytes. */
void *request_grow(struct site *s, void *list, size_t count, size_t size);

Mu__Author *by_root(struct site *s);
Mu__Author *by_leader(struct site *s);
Mu__Author *by_user(struct site *s, uint32_t user);
Mu__Author *by_node(struct site *s, uint32_t node);

/* An event whose body is empty. */
Mu__Event *request_new(struct site *s, Mu__Event__KindCase kind, Mu__Author *author);
/* The site's configuration, with further LINES. */
Mu__Config *request_config(struct site *s, const char *lines);
Mu__Event *request_found(struct site *s);
Mu__Event *request_register(struct site *s, uint32_t node);
Mu__Event *request_enroll(struct site *s, uint32_t node);
/* A summary that names every node. */
Mu__Event *request_heard(struct site *s);
/* A batch job of one CPU. */
Mu__Event *request_submit(struct site *s, uint32_t user, const char *partition);
/* A dependency on all of the site's parents. */
char *request_after_parents(struct site *s);
/* The decision to start JOB with one CPU, number CPU, on each of COUNT nodes. */
Mu__Event *request_start(struct site *s, uint32_t job, uint32_t first_node, uint32_t count, uint32_t cpu);
/* A decision that decides nothing yet. */
Mu__Event *request_decision(struct site *s);
Mu__Event *request_end(struct site *s, uint32_t job, uint32_t node);
Mu__Event *request_step(struct site *s, uint32_t job, uint32_t node, uint32_t step);
Mu__Event *request_cancel(struct site *s, uint32_t first_job, uint32_t count);
/* A reservation of an hour that has no nodes yet. */
Mu__Event *request_reserve(struct site *s, const char *name, int64_t start_usec);
/* JOB may be 0. */
Mu__Event *request_trigger(struct site *s, uint32_t types, uint32_t job);
Mu__Event *request_crontab(struct site *s, uint32_t user);
/* Adds a change of KIND to an AccountsChanged, and returns its empty message. */
void *request_add_change(struct site *s, Mu__Event *event, Mu__AccountsChange__KindCase kind);
/* Adds the two changes that create USER in ACCOUNT. */
void request_add_user(struct site *s, Mu__Event *event, uint32_t user, uint32_t account);

#endif

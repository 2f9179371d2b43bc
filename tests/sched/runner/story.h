/* tests/sched/runner/story.h: what the parts of the scenario runner share. */
#ifndef TESTS_SCHED_STORY_H
#define TESTS_SCHED_STORY_H

#include "proto/base/map.h"
#include "tests/sched/harness.h"
#include "tests/sched/make.h"

enum { WORDS = 64 };
enum { STORY_ANY_VERDICT = INT32_MAX }; /* as story.refused */
struct story {
	struct harness h; /* first, so that its hooks find the story */
	struct mu_arena arena;
	struct mu_buf conf, gres; /* the configuration, and its gres.conf */
	unsigned nodes, line;
	const char *file;
	bool founded, show;
	int refused; /* expected code of this line */
	int64_t start_usec;
	Mu__Event *last;
	const Mu__Event *sliced; /* the last request that was not finished in its own event */
	bool accepted;		/* the last request */
	int64_t admission_nsec; /* CPU time, of the request that is being applied */
	struct labels *labels;	/* these three are NULL until a line needs them */
	struct agents *agents;
	struct checks *checks;
	struct node_test *node_tests; /* by the number of the node; may be NULL */
	struct mu_view delayed;	      /* a packed report that has its outcome and is not yet applied */
	bool shows_ends;
	uint32_t tested_job; /* these two: the last answer to would=-1, for `answers` */
	int64_t tested_usec;
};

/* Notes the first broken expectation; false. */
bool wrong(struct story *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Runs one command of N words, at most WORDS. */
bool story_run_words(struct story *s, char *const *given, size_t n);
/* sbatch's option words among WORD; NULL when one is unknown. */
Mu__JobSpec *spec(struct story *s, char **word);
/* expect ... and show ... (looks.c). */
bool act_expect(struct story *s, char **word);
bool act_show(struct story *s, char **word);

/* Shared by the acts: KEY= among words, who asks, a fresh event, admission and fold. */
const char *story_value(char **word, const char *key);
Mu__Author *story_author(struct story *s, char **word);
Mu__Event *story_event(struct story *s, Mu__Event__KindCase kind);
bool story_ask(struct story *s, Mu__Event *e);
uint32_t story_job(struct story *s, const char *name); /* 12, or of 12_3 the id of its own; 0: none */
/* race_words.c */
bool act_race(struct story *s, char **word);
bool story_delay_report(struct story *s, Mu__Event *e);
bool act_commit(struct story *s, char **word);
/* work_words.c */
bool act_slices(struct story *s, char **word);
/* As story_ask. The event must have the same effect on a controller that has just restarted. */
bool story_ask_with_reload(struct story *s, Mu__Event *e);
/* account_words.c */
bool act_account(struct story *s, char **word);
bool act_user(struct story *s, char **word);
bool act_qos(struct story *s, char **word);
bool act_mark(struct story *s, char **word);
bool act_remove(struct story *s, char **word);
/* dynamic_words.c */
bool act_dynamic(struct story *s, char **word);
bool act_delivered(struct story *s, char **word);

/* enroll_words.c */
bool act_enroll(struct story *s, char **word);
/* import_words.c */
bool act_import(struct story *s, char **word);
/* node_devices.c */
Mu__GresHave **story_devices(struct story *s, const Mu__NodeRow *row, char **word);
/* Leaves COUNT devices of the first gres of NODE. */
void story_keep_last_gpus(Mu__NodeConf *node, uint64_t count);
/* power_words.c */
bool act_power(struct story *s, char **word);
void story_power_update(struct story *s, Mu__NodeUpdate *u, char **word);
/* recorded.c */
/* The next decision can be captured, and the capture has none of the texts in WORD. */
bool expect_capture(struct story *s, char **word);
bool story_record(const struct harness *h, const char *path);
bool story_replay(const char *path); /* a stream to its digest, or a capture; says how it went */
/* resv_words.c */
bool act_resv(struct story *s, char **word);
bool expect_resv(struct story *s, char **word);
bool expect_share(struct story *s, char **word);
bool expect_sprio(struct story *s, char **word);

const char *story_errand(uint32_t errand); /* the word of enum Errand */

#endif

/* log/tools/whatif/whatif.h: `muster whatif` and `muster bisect`: an archive told again under other rules
 * (sched/sim/whatif.h).
 *
 * Owns: the archive's entries on their way into the two histories, changes of a configuration, the figures of
 * both and their words. Leaves to others: what is decided (the core), what is kept of an attempt (sched/sim).
 */
#ifndef LOG_CTLD_WHATIF_H
#define LOG_CTLD_WHATIF_H

#include <stdio.h>

#include "log/tools/whatif/chance.h"
#include "log/tools/whatif/demand.h"
#include "log/tools/whatif/entry_cache.h"
#include "proto/base/arena.h"
#include "proto/config/conf.h"
#include "query/read/rights.h"
#include "query/store/view.h"
#include "sched/sim/whatif.h"

/* What is to be otherwise. */
struct whatif_rules {
	const char **set; /* KEY=VALUE */
	size_t set_count;
	const char *conf; /* file; NULL: the recorded one */
	const char **add; /* LIST=LIKE: nodes, like another */
	size_t add_count;
	const char **drop; /* reservations */
	size_t drop_count;
	uint64_t skip_pos; /* an event that did not happen; 0: none */
	uint32_t skip_n;
	const struct query_rights *coordinator; /* only the jobs of this user's accounts are reported; NULL: all */
	const char *alive; /* a node that never falls silent */
	uint32_t checkpoint_sec; /* see sch_whatif_change */
	bool with_imported; /* a period with imported jobs is simulated: see whatif_imported.h */
	uint64_t seed;	    /* of a perturbed replay, which prints no warnings; 0: the replay is exact */
	const Mu__Config *parsed_conf; /* CONF, if an earlier replay has read it */
	int64_t present_usec;	       /* see whatif_present */
	unsigned step, steps;	       /* for the progress line: this is replay STEP, from 0, of STEPS */
};
struct whatif_run {
	struct whatif_rules rules;
	struct sch_whatif_change change;
	struct sch_whatif *w;
	struct sch_whatif_ahead look;
	struct view *view;
	struct entry_cache entries;
	struct sch_state *ahead; /* of the history that is shown ahead of the telling */
	struct sch_changes changes;
	struct mu_arena arena;
	const Mu__Config *conf; /* of rules.conf */
	bool conf_given;
	uint64_t from, to; /* first position; last of the period */
	uint64_t last_of_period; /* what TO will be */
	int64_t from_usec, to_usec;
	int64_t asked_from_usec, asked_to_usec; /* before they were narrowed to the imported jobs */
	int64_t slurm_queue_usec; /* of the last entry if this is a sandbox with Slurm's queue; otherwise 0 */
	const struct sch_whatif *slurm_queue; /* the change, made at that time; may be NULL */
	struct mu_err why;
	struct {
		bool is_set;
		uint32_t never_started, adapted; /* jobs: see imported_workload.h and imported_cluster.h */
		/* With a change: the same simulation without it, and how many starts the change moves. */
		bool has_baseline;
		double baseline_wait_sec;
		uint32_t sooner, later;
	} imported;
};

/* A time as people write it, or @POS, to microseconds of V's history. 0, MU_ESYNTAX, MU_ENOENT. */
int whatif_moment(struct view *v, const char *text, int64_t *ret_usec, struct mu_err *err);
extern const struct mu_zone whatif_zone; /* this process's time zone */
/* Tells V's history from FROM_USEC on again, by RULES (borrowed until whatif_done), up to TO_USEC and as long
 * as jobs of that time wait (sch_whatif_over). It begins with the State of then and reads no further than that, and
 * to the end of attempts that were moved: what it costs goes by the period, not by the archive. 0, or what a view, a
 * configuration or the core says. */
int whatif_tell(struct view *v, const struct whatif_rules *rules, int64_t from_usec, int64_t to_usec,
		struct whatif_run *ret, struct mu_err *err);
void whatif_done(struct whatif_run *r);
/* The time up to which pending jobs count: now for a controller's own database. It is 0, which means the last entry, if
 * the user has named a DIR, because that may be an old copy. */
int64_t whatif_present(const char *dir);
/* Shows that DONE of TOTAL of this replay is done. */
void whatif_progress(const struct whatif_run *r, uint64_t done, uint64_t total);

/* ---- figures ---- */
/* The reported job from index *AT on, or NULL. Moves *AT behind it. */
const struct sch_whatif_job *whatif_next_job(const struct whatif_run *r, size_t *at);
/* Every figure is of the jobs that both histories accept, started or not. */
bool whatif_compares(const struct sch_whatif_job *j);
/* From when the job became eligible to its first start, its cancellation or the end of the replay. */
double whatif_wait_sec(const struct whatif_run *r, const struct sch_whatif_life *l);

struct whatif_tally {
	uint32_t jobs, started, waiting; /* submitted; that began; that still waited at the end */
	double p50, p90, p99, mean,
	    slowdown; /* of the waits in seconds; mean bounded slowdown of those that ended */
	/* Within the period. A run that is preempted or reclaimed is lost, from its last assumed checkpoint on. */
	double useful_gpu_hours, lost_gpu_hours;
	uint32_t preemptions;
	struct mu_resume_times resumed; /* after those */
};
struct whatif_group {
	const char *name;
	struct whatif_tally real, other;
	uint32_t sooner, later;
	bool unnamed; /* NAME is only a label */
	struct chance_comparison wait_range; /* of the mean wait: see replays.h */
};
struct whatif_groups {
	struct whatif_group all, *account, *user, *shape;
	size_t accounts, users, shapes;
	uint32_t same, sooner, later; /* jobs by their first start, beside the real one */
	unsigned replays;	      /* perturbed ones with the change; 0: no range is judged */
	struct chance_baseline baseline; /* of the mean wait; if it misses the record, no difference is an effect */
	struct demand demand;
};
enum { WHATIF_SHAPE_BYTES = 64 };
/* The name of J's job size. */
void whatif_shape(const struct sch_whatif_job *j, char *out, size_t cap);
/* Whether the change moves the start of any job. */
bool whatif_moves_starts(const struct whatif_run *r, const struct whatif_groups *g);
void whatif_sum(struct whatif_run *r, struct mu_arena *arena, struct whatif_groups *ret);
void whatif_print(const struct whatif_run *r, const struct whatif_groups *g, FILE *out);
/* WITH_JOBS adds each job's recorded and simulated run. */
void whatif_json(const struct whatif_run *r, const struct whatif_groups *g, bool with_jobs, FILE *out);
/* Appends what was changed, in words. */
void whatif_changes(const struct whatif_run *r, struct mu_buf *out);
int whatif_picture(const struct whatif_run *r, const char *path, struct mu_err *err);

/* A figure of the jobs of ACCOUNT (NULL: all) submitted from FROM_USEC up to TO_USEC. */
struct whatif_metric {
	const char *word; /* "wait:p50", wait:p90, wait:p99, wait:mean, slowdown */
	const char *account;
	int64_t from_usec, to_usec;
};
bool whatif_metric_known(const char *word);
struct whatif_measured {
	double real, other;
	uint32_t jobs, dropped; /* submitted; how many fewer start in the other history */
};
struct whatif_measured whatif_measure(struct whatif_run *r, const struct whatif_metric *m);

/* The verbs. ARGV[0] is the verb. */
int bisect_main(int argc, char **argv);
int whatif_main(int argc, char **argv);

#endif

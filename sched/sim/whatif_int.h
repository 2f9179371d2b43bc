/* sched/sim/whatif_int.h: the inside of whatif.h. */
#ifndef SCHED_SIM_WHATIF_INT_H
#define SCHED_SIM_WHATIF_INT_H

#include "proto/base/credential.h"
#include "sched/sim/sim_int.h"
#include "sched/sim/whatif.h"
#include "sched/record/state.h"

/* A recorded slice or tick so near is waited for. */
enum { WHATIF_NEAR_USEC = 1000000 };
/* No slice is committed so long after its basis. */
#define WHATIF_COMMIT_USEC (60 * SCH_USEC)
#define WHATIF_PATIENCE_USEC (INT64_C(7) * 86400 * SCH_USEC)
/* What was said of an attempt: by its nodes, or to it. */
struct whatif_said {
	struct whatif_said *next;
	int64_t offset_usec; /* from its start, as long as it was not suspended */
	uint32_t node;	     /* which of its nodes spoke; UINT32_MAX: a person */
	uint64_t pos;
	uint32_t n, len;
	uint8_t bytes[];
};
enum whatif_told { WHATIF_NOT_YET, WHATIF_SAME, WHATIF_MOVED };
/* How far a job has come: see whatif_work.h. */
struct whatif_progress {
	uint32_t stage;
	int64_t saved_usec; /* of the work of that stage */
};
struct whatif_checkpoint {
	struct whatif_checkpoint *earlier;
	struct whatif_progress at;
};
struct whatif_attempt {
	struct whatif_attempt *next;
	struct whatif_progress from;
	int64_t checkpoint_usec; /* how long it had run at its last checkpoint */
	uint32_t stored_state;	 /* in which the controllers have ended it; 0: its nodes have */
	bool timed_out;
	uint32_t number, node_count;
	int64_t start_usec, run_usec; /* run: as far as it was not cut short; 0: unknown */
	const char **node;
	struct whatif_said *said, **said_tail;
	enum whatif_told told; /* in the other history */
};
struct whatif_tale {
	struct sch_whatif_job job;
	struct whatif_attempt *attempt, **tail;
	uint32_t run_base; /* of the real job */
	bool in_period;
	bool whole; /* stands for the tasks of an array that wait, not for a job */
	/* Where it stands, in both: the attempt that runs (0: none), its CPUs. */
	struct whatif_now {
		uint32_t attempt, cpus;
		int64_t since_usec;
		uint64_t ran_before_usec; /* the life's ran_usec when the attempt began */
		bool waits, still;	  /* still: suspended */
		bool was_preempted;	  /* its last run, and none has begun since */
	} real, other;
	struct whatif_checkpoint *checkpoint; /* the last that is recorded */
	bool saves_when_preempted;
	struct whatif_progress progress; /* in the other history, at the start of its present or next run */
	bool has_own_progress;		 /* its last run there was not as recorded */
	uint32_t generation;		 /* of what is planned for the other's attempt */
	struct whatif_tale *next_paused; /* valid while it is PAUSED */
	bool paused;
};
struct whatif_slice {
	uint64_t basis, pos;
	int64_t basis_usec;
	uint32_t n, budget;
	bool foreign, bare; /* bare: recorded before budgets were */
};
struct whatif_due {
	int64_t usec;
	uint64_t serial;
	struct whatif_tale *tale;
	struct whatif_attempt *of;
	const struct whatif_said *said; /* NULL: it ends, all of it */
	uint32_t generation, attempt, cause;
	uint32_t checkpoint_sec; /* if not 0, it only reports this checkpoint */
};
struct sch_whatif {
	const struct sch_whatif_change *change;
	int64_t from_usec, to_usec, last_usec; /* last: nobody waits for who still waits then */
	struct sch_state *a, *b;
	const struct sch_whatif_ahead *ahead; /* NULL: all was shown */
	const struct sch_state *shown;	      /* as far as it was */
	uint64_t shown_pos;
	int64_t shown_usec;
	int ahead_code;
	struct mu_err ahead_err;
	struct sch_changes changes;
	struct mu_arena keep, entry, event, slice, hear;
	uint8_t walk[8]; /* the last job that was asked for */
	struct mu_buf buf, decided;
	bool decided_ready, altered, seeded, config_new, limits_due;
	bool lockstep;	     /* see whatif_lockstep.h */
	uint64_t adopt_basis; /* if not 0, the next recorded slice holds for the other history too, with this basis */
	size_t decided_for;  /* slice */
	struct mu_map tales; /* by job (or array) and task */
	struct mu_map reals; /* real id -> tale of a job that ran */
	struct mu_map said;  /* be64 pos, be32 n, be32 job -> attempt that a person spoke to */
	struct mu_map
	    ids; /* of a submission: real id -> 1 + the one in the other history, where they differ */
	struct mu_map backs; /* and back, with the real job's id_offset in the upper half */
	struct mu_map offsets; /* UINT64_MAX - recorded position -> how far the other history is ahead from there on */
	struct mu_map names; /* texts that jobs share */
	struct whatif_slice *slices;
	size_t slice_count, slice_cap, slice_at;
	struct whatif_due *heap;
	size_t heap_count, heap_cap;
	uint64_t serial;
	int64_t now_usec, cpus_from_usec;
	uint64_t cpus_a, cpus_b;
	bool counted;	  /* use and capacity are summed up: what comes later is not of the period */
	uint32_t waiting; /* jobs of the period that wait, in both */
	const struct whatif_due *firing;
	struct whatif_tale *paused; /* suspended or resumed in the entry at hand, in either */
	uint32_t budget;
	struct sch_whatif_figures f;
};

/* whatif.c */
struct whatif_tale *whatif__tale(struct sch_whatif *w, const struct sch_job *j, bool other);
/* Of the tasks that wait of J's array. */
/* The ID in the other history of the array or job REAL. 0: it has none. */
uint32_t whatif__family_of(const struct sch_whatif *w, uint32_t real);
struct whatif_tale *whatif__whole(struct sch_whatif *w, const struct sch_job *j, bool other);
struct whatif_attempt *whatif__attempt(struct whatif_tale *t, uint32_t number);
Mu__Event *whatif__open(const void *bytes, size_t len, struct mu_arena *arena);
/* Folds COUNT events as an entry of the other history's own, now, and decides where that is due. */
int whatif__own_entry(struct sch_whatif *w, Mu__Event *const *e, size_t count, struct mu_err *err);
/* Something is not as it was: before that, every moment is a recorded one. */
static inline bool whatif__different(const struct sch_whatif *w)
{
	return w->altered || w->f.different;
}

/* whatif_learn.c */
/* Has the history shown up to POS at USEC, and all slices whose basis is that. */
void whatif__hear(struct sch_whatif *w, uint64_t pos, int64_t usec);
/* Until T's job has ended: then its run time is known. */
void whatif__hear_out(struct sch_whatif *w, const struct whatif_tale *t);
/* The attempt that a person spoke to with event (POS, N); NULL: none, it counts as of its moment. */
struct whatif_attempt *whatif__spoken_to(struct sch_whatif *w, uint64_t pos, uint32_t n, uint32_t job);

/* whatif_tell.c */
/* Makes of an event of the real history what the other one has instead, in the arena of the event. False: it
 * is left out. *RET_CHANGED: it must be packed anew. */
bool whatif__translate(struct sch_whatif *w, Mu__Event *e, uint64_t pos, uint32_t n,
		       const struct sch_verdict *real, bool *ret_changed, struct mu_err *err);
/* Nodes that only the other history has say that they are there. */
int whatif__register(struct sch_whatif *w, struct mu_err *err);

/* whatif_moved.c */
/* What the other history has to come up to USEC: what was said of attempts that were moved, and ticks. */
int whatif__fire_until(struct sch_whatif *w, int64_t usec, struct mu_err *err);
int whatif__fire_next(struct sch_whatif *w, int64_t until_usec, bool *ret_fired, struct mu_err *err);
/* An entry was folded: what became of jobs, in the real history or the other. */
void whatif__observe(struct sch_whatif *w, bool other);
void whatif__after_pauses(struct sch_whatif *w); /* both have folded it: who stands still in one only? */
void whatif__first_sight(struct sch_whatif *w, const struct sch_job *j); /* at the beginning, in both */
/* Attempts that only the other history sees through get an end. */
void whatif__under_way(struct sch_whatif *w);
void whatif__capacity(struct sch_whatif *w); /* CPUs there, up to now; anew from now on */
/* The period, or what is recorded of it, is over: what still runs counts up to here, in both. Idempotent. */
void whatif__count_up(struct sch_whatif *w);

int whatif__fold(struct sch_whatif *w, struct sch_state *st, uint32_t n, struct mu_view bytes,
		struct sch_verdict *ret, struct mu_err *err);
void whatif__close_entry(struct sch_whatif *w, bool other);
struct mu_view whatif__packed(struct sch_whatif *w, const Mu__Event *e);

/* As sch_decide on the other history, whose running jobs first get the checkpoints that the change assumes. */
int whatif__decide(struct sch_whatif *w, uint32_t budget, Mu__Event **ret);
/* How long J had run at its last assumed checkpoint before UNTIL_USEC; 0: there is none. */
uint32_t whatif__checkpoint_sec(const struct sch_whatif *w, const struct sch_job *j, int64_t until_usec);

/* Passes at moments of its own: where State wants one and none was recorded that soon. */
int whatif__own_passes(struct sch_whatif *w, struct mu_err *err);

#endif

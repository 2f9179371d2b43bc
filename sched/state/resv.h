/* sched/state/resv.h: reservations in State: what is kept, for whom, when. Room-internal.
 *
 * A reservation never takes a node's resources by itself: it forbids nodes (or some of their CPUs and GPUs) to jobs
 * that are not of it, for every span of time in which it holds. Rules are questions about a job and a span,
 * so that decide, evolve and the timeline ask the same ones. */
#ifndef SCHED_RESV_H
#define SCHED_RESV_H

#include "proto/schema/reservation.pb-c.h"
#include "sched/record/state.h"

/* Reservations of a cluster; occurrences of a repeating one that are looked at: beyond a year nothing is
 * planned. */
enum { SCH_RESVS_MAX = 1000, SCH_RESV_TIMES_MAX = 400, SCH_RESV_LINE_TIMES = 8 };

/* Of one node. GPUs are numbered as in sched/gres/gpu_index.h. */
struct sch_resv_units {
	struct mu_bits cpu, gpu;
};
void sch__resv_units_add(struct sch_resv_units *to, const struct sch_resv_units *more);
void sch__resv_units_free(struct sch_resv_units *units);

struct sch_resv_part { /* CPUs and GPUs of one node */
	struct sch_node *node;
	struct sch_resv_units units;
};
struct sch_resv {
	struct sch_rec rec;
	Mu__ReservationRow *row;
	struct mu_bits nodes; /* by rank; derived */
	struct sch_resv_part *part;
	uint32_t part_count; /* 0: nodes are kept whole */
	uint32_t jobs;	     /* running in it, or ending */
	uint32_t refs;	     /* jobs that wait for it or are in it */
};

struct sch_resv *sch__resv(const struct sch_state *st, const char *name);
struct sch_resv *sch__resv_next(const struct sch_state *st,
				const struct sch_resv *after);			       /* in order of names */
int sch__resv_load(struct sch_state *st, Mu__ReservationRow *row, struct mu_err *err); /* takes ROW */
struct sch_resv *sch__resv_build(struct sch_state *st, Mu__ReservationRow *row);
void sch__resv_free(struct sch_state *st, struct sch_resv *r);
void sch__resvs_derive(struct sch_state *st); /* after ranks or partitions changed */
void sch__resv_derive(struct sch_state *st, struct sch_resv *r);
void sch__resv_node_flags(struct sch_state *st); /* MAINT and RESERVED on nodes */
bool sch__resv_flag(const struct sch_resv *r, uint64_t flag);

/* Whether R has Nodes=ALL without a count or features, and so follows the nodes of the cluster. */
bool sch__resv_has_every_node(const struct sch_state *st, const struct sch_resv *r);
/* Whether R repeats at a time of day, which is local time. */
bool sch__resv_follows_zone(const struct sch_state *st, const struct sch_resv *r);
/* Stores the offset that ZONE, which may be NULL, has at the start of such a reservation. */
void sch__resv_set_zone(struct sch_state *st, struct sch_resv *r, const Mu__TimeZone *zone);

/* Who may use it. */
struct sch_resv_asker {
	const char *user;
	const char *account;
	uint32_t assoc, gid, group_count;
	const uint32_t *groups;
};
void sch__resv_asker(const struct sch_job *j, struct sch_resv_asker *ret);
bool sch__resv_lists(const struct sch_state *st, const struct sch_resv *r, const struct sch_resv_asker *a);
/* Those that it lists, root and SlurmUser. */
bool sch__resv_open_to(const struct sch_state *st, const struct sch_resv *r, const struct sch_resv_asker *a);
/* Does J's --reservation name R? */
bool sch__resv_wanted_by(const struct sch_resv *r, const struct sch_job *j);
/* Checks the names of a request: 0, MU_ERESERVATION, MU_ERESVACCESS (MU_EPERM at earlier levels). */
int sch__resv_check(const struct sch_state *st, const char *names, const struct sch_resv_asker *a,
		    struct mu_err *err);

/* When: the occurrence number K as seen at NOW. False when there is none. */
bool sch__resv_time(const struct sch_resv *r, int64_t now, uint32_t k, int64_t *ret_from, int64_t *ret_until);
bool sch__resv_meets(const struct sch_resv *r, int64_t now, int64_t from, int64_t until);

/* Must a job in IN (may be NULL) keep to its nodes and cores? */
bool sch__resv_confines(const struct sch_state *st, const struct sch_resv *in);
/* May a job that runs in IN (NULL: in none) for the span use what R keeps? */
bool sch__resv_bars(const struct sch_resv *r, const struct sch_resv *in, int64_t now, int64_t from,
		    int64_t until);
/* Takes from NODES (by rank) those that reservations keep from a job in IN for the span. True when one went.
 */
bool sch__resv_mask(const struct sch_state *st, const struct sch_resv *in, int64_t from, int64_t until,
		    struct mu_bits *nodes);
/* Some reservation keeps parts of nodes. */
bool sch__resv_parts(const struct sch_state *st);
bool sch__resv_has_drained_gpu(const struct sch_resv *r, const struct sch_node *n); /* among its single GPUs on N */
/* Adds to RET what is kept of N from a job in IN for the span. */
void sch__kept_units(const struct sch_state *st, const struct sch_resv *in, const struct sch_node *n,
		     int64_t from, int64_t until, struct sch_resv_units *ret);
/* Adjusts KEPT, which other reservations keep of a node, for a job in IN, which has OWN there. */
void sch__resv_own_units(const struct sch_state *st, const struct sch_resv *in, const struct sch_resv_part *own,
			 struct sch_resv_units *kept);
/* Whether a job in IN, which may be NULL, can use only its single GPUs and its cores. */
bool sch__resv_confines_gpus(const struct sch_state *st, const struct sch_resv *in);
/* Does a job with --reservation=NAMES start although its time limit outlasts the reservation, and end with it?
 * Not if it has a choice of reservations or a minimum time. */
bool sch__resv_cuts_short(const struct sch_state *st, const char *names, int64_t time_min_sec);
/* Why J cannot start in IN now with this length (REASON_None: it can, if there is room). */
uint32_t sch__resv_reason(const struct sch_state *st, const struct sch_job *j, const struct sch_resv *in,
			  int64_t now, int64_t length);
/* Reservations that J may run in, in the order in which they are tried; the last may be NULL: in none. RET
 * has one place more than there are reservations. */
uint32_t sch__resv_choices(const struct sch_state *st, const struct sch_job *j, const struct sch_resv **ret);
/* All that evolve asks again before a start. */
bool sch__resv_permits(const struct sch_state *st, const struct sch_job *j, const struct sch_resv *in,
		       const struct sch_alloc *a, uint32_t count, int64_t from, int64_t length);
/* LENGTH, or what is left until a job that starts in IN now is ended with it. */
int64_t sch__resv_length(const struct sch_state *st, const struct sch_resv *in, int64_t now, int64_t length);
int64_t sch__resv_job_end(const struct sch_state *st, const struct sch_resv *in); /* 0: no end of its own */

/* Counters: J's state changes; J's wish changes. */
void sch__resv_count(struct sch_state *st, const struct sch_job *j, int sign);
void sch__resv_ref(struct sch_state *st, const struct sch_job *j, int sign);
/* The first job above ID that has not ended and asks for reservation NAME, which need not exist; or NULL. */
struct sch_job *sch__resv_job_after(const struct sch_state *st, const char *name, uint32_t id);

#endif

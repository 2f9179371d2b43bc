/* sched/record/state.h: what State is made of. Internal to the room.
 *
 * Every row of State is one record that begins with struct sch_rec. A change goes: sch__touch(record), write,
 * and at the end of the event or entry sch__flush packs each touched record once, moves the digest and notes
 * the change. Everything else here is derived from rows: queues, bit sets, classes, counters. sch_load_done
 * must be able to rebuild all of it. */
#ifndef SCHED_STATE_H
#define SCHED_STATE_H

#include <string.h>

#include "proto/base/bits.h"
#include "proto/base/map.h"
#include "proto/base/pool.h"
#include "proto/value/depend.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/schema/version.h"
#include "sched/bounds.h"
#include "sched/sched.h"
#include "sched/record/account_types.h"
#include "sched/record/answer_table.h"
#include "sched/record/job_class_types.h"
#include "sched/record/job_types.h"
#include "sched/record/need_types.h"
#include "sched/record/node_types.h"
#include "sched/record/packed_map.h"
#include "sched/record/record_types.h"
struct sch_key_rec {
	struct sch_rec rec;
	Mu__NodeKeyRow *row;
};
struct sch_config_rec {
	struct sch_rec rec;
	Mu__ConfigRow *row;
	bool by_core, by_socket, memory, lln, one_task_per_core, near; /* SelectTypeParameters */
	bool fill_sockets;					       /* CR_CORE_DEFAULT_DIST_BLOCK */
	bool spec_usage;					       /* AllowSpecResourcesUsage */
	enum { SCH_ENFORCE_NO, SCH_ENFORCE_ANY, SCH_ENFORCE_ALL } enforce;
	bool shares_span_gpus, shares_least_loaded, one_task_per_gpu; /* SelectTypeParameters for shard and mps */
	bool linear;		      /* SelectType */
	bool imex_channels;	      /* SwitchType: jobs get IMEX channels */
	bool backfill;		      /* SchedulerType */
	bool serial_at_end, user_top; /* SchedulerParameters: pack_serial_at_end, enable_user_top */
	bool first_fit;
	uint32_t bf_max_job, bf_max_user, bf_max_part,
	    bf_max_array; /* SchedulerParameters; 0: no bound of its own */
	uint32_t bf_min_priority, bf_part_reserve; /* bf_min_prio_reserve, bf_job_part_count_reserve */
	bool assoc_limit_stop;
	int64_t bf_window_usec, bf_resolution_usec, switch_wait_sec;
	enum { SCH_BY_NOTHING, SCH_BY_PARTITION, SCH_BY_QOS } preempt_by; /* PreemptType */
	uint32_t preempt_mode;						  /* enum sch_preempt_how */
	bool preempt_within, youngest_first, strict_order, send_user_signal;
	uint32_t min_exempt_priority, preempt_tries; /* 0: no bound of its own */
	int64_t preempt_exempt_sec;
	bool power_programs;	    /* SuspendProgram and ResumeProgram are both set */
	uint32_t max_powered_nodes; /* SlurmctldParameters; 0: no limit */
	uint32_t reg_mem_percent;   /* node_reg_mem_percent; 0: not given */
	uint64_t def_cpus_per_gpu, def_mem_gpu_mib; /* for partitions without their own; 0: not given */
};

/* See sched/state/resv_summary.h. */
struct sch_resv_summary {
	bool valid;
	int64_t first_change_usec;
	struct mu_bits chosen;	 /* by rank: nodes that are replaced if they become unusable */
	struct mu_bits replaced; /* those of them that are also replaced if they get a job */
};

/* What the orders for the nodes of each wide job have in common at one position: see sched/apply/orders.c. */
struct sch_wide_orders {
	uint64_t pos;
	struct mu_map by_job;
	struct mu_arena arena;
};

/* Caches and scratch that no answer depends on. */
struct sch_scratch {
	struct mu_arena event; /* the event being folded */
	struct mu_arena read;  /* rows given out by sch_job and sch_node, until the next evolve */
	struct mu_buf row;
	struct sch_loaded_spec {
		struct mu_arena arena;
		struct mu_view packed;
		Mu__JobSpec *decoded;
	} loaded_spec; /* of the job row that was loaded last */
	struct sch_timeline_cache *timeline;
	struct sch_homes_cache *homes;
	struct sch_resv_index *resv_index;
	struct sch_resv_summary resvs;
	struct sch_wide_orders wide_orders;
	struct sch_demand_cache *demands; /* only during a slice; see sched/state/demand.h */
	struct sch_qos *last_qos;	  /* these two: that were looked up; may be NULL */
	struct sch_assoc *last_assoc;
	uint64_t quiet_pos; /* position at which decide last had nothing to say */
	bool wakes_everything; /* see sch_wake_everything */
};

enum { SCH_NAME_KEY_BYTES = 20 }; /* be32 uid, 8 bytes of the name's hash, be32 order of arrival, be32 id */

struct sch_state {
	Mu__ClusterRow *cluster; /* its row's hash is computed when asked, not kept in the sum */
	uint32_t cluster_change;
	struct sch_config_rec config;
	struct mu_hash sum; /* of all rows but the cluster's */
	bool sum_stale;	    /* see sch_digest_on_demand */

	struct sch_part **part; /* by order */
	uint32_t part_count;
	struct mu_map part_by_name;
	struct sch_node **node;	   /* by order */
	struct sch_node **by_rank; /* by weight, then order */
	uint32_t node_count;
	struct mu_map node_by_name, node_key;
	struct mu_map classes; /* by key */
	struct mu_bits open;   /* by rank: usable nodes with something free */
	struct mu_bits usable; /* by rank */
	struct mu_bits off;    /* by rank: nodes with a flag of MU_NODE_OFF */
	struct mu_bits asleep; /* by rank: nodes that are powered down, and not asked to power up */

	struct sch_packed_map jobs;  /* be32 id */
	struct sch_packed_map named; /* jobs that have not ended, by SCH_NAME_KEY_BYTES */

	struct mu_map arrays; /* by id */
	struct mu_map tasks;  /* be32 array, be32 task, be32 id: records of arrays */
	uint32_t job_tasks;   /* jobs in State, each task of an array by itself */
	uint32_t tomb_tasks;  /* of them, those that have ended and hold nothing */
	struct mu_map steps;  /* be32 job, attempt, step */
	struct sch_answer_table answers;
	struct mu_map tokens; /* nonce -> birth of the answer that records that submission token */
	struct mu_map begins;	/* be64 eligible, be32 id: jobs that wait for their begin time */
	struct mu_map due;	/* be64 moment, be32 id: limit backstops, deadlines */
	struct mu_map running;	/* be64 end as plans count it, be32 id */
	struct mu_map licensed; /* those of them that have licenses, likewise */
	struct mu_map children; /* open dependencies: see sched/state/depend_index.h */
	struct mu_map errands;	/* node's name, 0, be32 id: jobs for which it is to do something */
	struct mu_map plans;	/* by id: waiting jobs with a planned start */
	struct mu_map plan_starts; /* be64 planned start, be32 id: the same */
	struct mu_map tombs;	   /* be64 end, be32 id: ended jobs that may be purged */
	struct mu_map silent;	   /* be64 last heard, be32 order: nodes missed by the last summary */
	struct mu_map resumes;	   /* be64 moment, be32 order: nodes that then resume, or have a review */
	uint32_t heard_count;	   /* nodes named by the last summary, whose silence counts */
	uint32_t pending, live_running, completing;
	uint32_t leaving; /* holds that are */

	struct sch_accounts accounts;
	struct mu_map resvs; /* reservations by name */
	struct mu_map lics;  /* struct sch_lic by name */
	struct mu_map numbered[8]; /* by kind, from SCH_ROW_CRONTAB on: see numbered.h */
	struct mu_map job_triggers;    /* be32 job, be32 trigger */
	struct mu_map node_conditions; /* see sched/recurring/trigger_watch.c */
	struct mu_map cluster_triggers; /* by ID: those that wait for something other than a job's time or end */
	struct mu_map trigger_counts;	/* by user, with and without a job */

	struct mu_bits auto_drained;   /* by rank: nodes with auto_drain_usec */
	struct mu_bits drain_withheld; /* by rank: nodes with drain_withheld_usec */
	struct mu_bits suspect;	       /* by rank: nodes with suspect_until_usec */
	struct mu_bits gpu_drained;    /* by rank: nodes with a GpuDrain */
	struct mu_bits recorded;       /* by rank: nodes with a NodeFailure */
	struct mu_map verdicts;	       /* be64 moment, be32 id: jobs with verdict_usec */
	struct mu_buf imex_holds;      /* uint32_t by IMEX channel: how many nodes its jobs hold */

	struct mu_map living;	     /* by id: jobs that run or are suspended */
	struct mu_map ending;	     /* by id: jobs that are COMPLETING */
	struct mu_map resv_jobs;     /* reservation's name, 0, be32 id: jobs that ask for it and have not ended */
	struct mu_map switch_jobs;   /* by id: jobs in a queue that ask for --switches */
	struct mu_map services;	     /* see sched/state/service.h */
	struct mu_map submit_groups; /* see sched/state/submit_groups.h */

	/* See sched/state/work.h. */
	struct mu_map work_lanes;	 /* be64 lane, be32 id -> id */
	struct mu_map work_requests;	 /* be64 birth, nonce, be32 id -> id */
	struct mu_map work_jobs;	 /* be32 kind, be32 job -> number of rows */
	uint64_t work_spent, work_limit; /* within the entry that is being applied */

	struct mu_map strs, specs, people, shapes;
	struct mu_bits shape_ids;
	uint32_t shape_id_cap;
	struct mu_map user_loads; /* struct sch_user_load by UID */
	struct mu_bits in_use;	  /* nodes that have jobs, by rank */
	struct sch_topology *topology; /* by the index of proto/config/topology.h */
	uint32_t topology_count;
	uint32_t block_shapes;	   /* of the shapes, those that want blocks to themselves */
	bool has_switches;	   /* some topology is not flat */
	struct mu_map exempts;	    /* be64 moment, be32 id: running jobs that may then be preempted */
	struct mu_map keepers;	    /* be64 moment, be32 id: jobs that keep their nodes until then */
	struct mu_map stopped;	    /* by id: jobs that stand still by preemption */
	struct mu_map idle_gpus;    /* by id: living jobs whose first node reports idle GPUs */
	struct mu_map switch_waits; /* be64 moment, be32 id: waiting jobs that then take any switches */
	uint32_t user_shapes;	    /* of the shapes, those that are user_only */
	struct mu_pool job_pool, rare_pool, run_pool;

	uint64_t wake_pos;   /* position of the last event that could change a pass */
	/* Cycles that only the previous cycle has woken: the last such wake_pos, and the pass that began them. */
	uint64_t self_wake_pos, self_wake_pass;
	uint64_t pass_basis; /* basis of the pass that last began */
	size_t bytes;	     /* allocated outside the pools */
	bool loading;
	bool is_excerpt; /* it may lack pending and ended jobs; see sched/why.h */
	bool imagined; /* a simulation: no node is there that could run programs */
	bool tries_policy; /* a what-if: MusterSchedulerPolicy acts at any feature version */

	struct sch_rec **touched;
	size_t touched_count, touched_cap;
	struct mu_buf deferred; /* pointers to the records that have that flag */
	struct sch_scratch *scratch;
};

/* Whether the rule that comes with LEVEL (proto/schema/level.h) holds in ST. */
static inline bool sch__since(const struct sch_state *st, uint32_t level)
{
	return st->cluster->level >= level;
}

static inline bool sch__takes_shortcuts(const struct sch_state *st)
{
	return !st->scratch->wakes_everything;
}

/* The event being folded. */
struct sch_ev {
	struct sch_state *st;
	const struct sch_at *at;
	int64_t now;
	const Mu__Event *event;
	const Mu__Author *author; /* never NULL */
	struct mu_arena *arena;
	struct mu_err err;
	uint32_t job;		 /* for the verdict */
	struct sch_job **parent; /* whose children are still to be looked at */
	uint32_t parent_count, parent_cap;
	bool parents_busy;
	struct sch_changes *changes; /* of the entry; may be NULL */
};

/* The reason of a node that was given up for its silence. */
#define SCH_NOT_RESPONDING "Not responding"

#define SCH_SET(row, field, value)                      \
	do {                                            \
		(row)->field = (value);                 \
		(row)->has_##field = (row)->field != 0; \
	} while (0)

/* Fails with Slurm's own sentence for CODE. */
static inline int sch__refuse(struct mu_err *err, int code)
{
	return mu_fail(err, code, "%s", mu_strerror(code));
}
/* It has an allocation that it may use, or will again. */
static inline bool sch__lives(const struct sch_job *j)
{
	return j->state == JOB_RUNNING || j->state == JOB_SUSPENDED;
}
/* When it would have started, had it never been suspended. */
static inline int64_t sch__run_since(const struct sch_job *j)
{
	return j->start_usec + (j->run ? j->run->suspended_usec : 0);
}
static inline const char *sch__text(const struct sch_str *s)
{
	return s ? s->text : NULL;
}
static inline bool sch__same(const char *a, const char *b)
{
	return strcmp(a ? a : "", b ? b : "") == 0;
}

/* Allocation and records */
void *sch__alloc(struct sch_state *st, size_t size); /* zeroed, counted */
void *sch__grow(struct sch_state *st, void *old, size_t old_size, size_t size);
void sch__free(struct sch_state *st, void *p, size_t size);
char *sch__copy_text(const char *text); /* for protobuf-c fields freed by __free_unpacked */
char *sch__strdup(const char *text);	/* the same; NULL for "" and NULL */
void sch__replace(char **field, const char *text);
void *sch__copy_message(const ProtobufCMessage *m); /* a copy made with malloc, unknown fields left out */
struct sch_job *sch__job(const struct sch_state *st, uint32_t id);
/* The job with the lowest ID that is at least FROM, or NULL. RET_ID may be NULL. */
struct sch_job *sch__job_from(const struct sch_state *st, uint64_t from, uint64_t *ret_id);
void sch__jobs_add(struct sch_state *st, struct sch_job *j);
void sch__jobs_remove(struct sch_state *st, const struct sch_job *j);
struct sch_node *sch__node(const struct sch_state *st, const char *name);
struct sch_part *sch__part(const struct sch_state *st, const char *name);
void sch__wake(struct sch_state *st);
/* Its two halves; see sched/state/recent_changes.h. The second asks for a cycle for the changes that are noted already. */
void sch__note_wide_change(struct sch_state *st);
void sch__wake_for_changes(struct sch_state *st);
/* The same where a job has entered the queue and nothing else has changed, so the cycle may skip the other jobs. */
void sch__wake_for_new_job(struct sch_state *st);
void sch__pair_key(uint8_t key[12], int64_t moment, uint32_t id);
const Mu__Config *sch__conf(const struct sch_state *st); /* never NULL */

static inline uint32_t sch__tpc(const struct sch_node *n)
{
	return n->row->threads_per_core ? n->row->threads_per_core : 1;
}

#endif

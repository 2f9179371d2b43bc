/* sched/needs/shape.h: interface of shape.c. */
#ifndef SCHED_NEEDS_SHAPE_H
#define SCHED_NEEDS_SHAPE_H

#include "proto/layout/request.h"
#include "sched/record/state.h"

/* A shape in ARENA, without partitions and without a key, for a job that is not in the state. */
void sch__shape_in(struct mu_arena *arena, const Mu__JobSpec *spec, const struct sch_want *w,
		   struct sch_shape *ret);
/* The key of that shape. It costs more than the shape itself, and is needed only to compare shapes. */
void sch__shape_key(const Mu__JobSpec *spec, const struct sch_want *w, struct mu_hash *ret);
/* Without the memory per CPU or node, which depends on the partition. */
struct mu_request sch__shape_request(const struct sch_shape *s);
struct sch_shape *sch__shape(struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *want);
void sch__shape_drop(struct sch_state *st, struct sch_shape **s);
void sch__shapes_parts(struct sch_state *st); /* after partitions came or went */

#endif

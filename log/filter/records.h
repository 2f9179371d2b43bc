/* log/filter/records.h: the read-only objects of a script: partitions, reservations and jobs, with Slurm's field
 * names and units. Each function returns nil for an unknown NAME. Texts belong to the row or to ARENA.
 * A partition's nodes and a job's script are fetched from musterd. */
#ifndef LOG_FILTER_RECORDS_H
#define LOG_FILTER_RECORDS_H

#include "log/filter/value.h"
#include "proto/base/arena.h"
#include "proto/schema/reservation.pb-c.h"
#include "proto/schema/rows.pb-c.h"

struct value record_partition_field(const Mu__PartitionRow *row, const char *name, struct mu_arena *arena);
struct value record_reservation_field(const Mu__ReservationRow *row, const char *name,
				      struct mu_arena *arena);
struct value record_job_field(const Mu__JobRow *job, const char *name, struct mu_arena *arena);

#endif

/* query/read/reserved_cpus.h: how many CPUs and devices of a node a reservation names. Pure. */
#ifndef QUERY_READ_RESERVED_CPUS_H
#define QUERY_READ_RESERVED_CPUS_H

#include "proto/schema/reservation.pb-c.h"

/* 0 if V names none of NODE, as when it has the whole node. */
uint64_t reserved_cpu_count(const Mu__ReservationRow *v, const char *node);
/* The most of its devices that V has on NODE. */
uint64_t reserved_device_share(const Mu__ReservationRow *v, const char *node);

#endif

/* tests/growth/meter.h: the cost of the calling thread's work, in a way that depends little on other processes. */
#ifndef TESTS_GROWTH_METER_H
#define TESTS_GROWTH_METER_H

#include <stdbool.h>
#include <stdint.h>

/* Counts instructions if the machine has a counter for them, and CPU time otherwise. A forked child calls it again. */
void meter_open(void);
/* Instructions or nanoseconds since an arbitrary moment. */
uint64_t meter_read(void);
bool meter_counts_time(void);
/* The name of a thousand units. */
const char *meter_unit(void);
/* The thread's page faults so far. */
uint64_t meter_faults(void);
/* By how many units a measurement can exceed another of the same work, if it had FAULTS more page faults. A forked
 * child has one for each page that it writes, which depends on how scattered the heap is. */
uint64_t meter_noise(uint64_t faults);

#endif

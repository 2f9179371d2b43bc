/* proto/value/sluid.h: the SLUID, which names one run of a job even where job IDs are reused. Pure. */
#ifndef PROTO_VALUE_SLUID_H
#define PROTO_VALUE_SLUID_H

#include <stdint.h>

#define MU_SLUID_DIGITS "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

struct mu_sluid {
	char text[15];
};

/* "s" and RUN << 32 | JOB in 13 digits of Crockford's base 32. RUN is the job's run_base plus its restarts. */
struct mu_sluid mu_sluid(uint32_t job, uint32_t run);

#endif

/* slurm/slurm_errno.h: result codes for SPANK plugins. The numbers are those of Slurm 24.11. */
#ifndef MUSTER_SLURM_ERRNO_H
#define MUSTER_SLURM_ERRNO_H

#include <errno.h>

#define SLURM_ERROR (-1)
#define SLURM_SUCCESS 0
#define ESPANK_SUCCESS 0

typedef enum {
	ESPANK_ERROR = 3000,
	ESPANK_BAD_ARG = 3001,
	ESPANK_NOT_TASK = 3002, /* the callback is not about one task */
	ESPANK_ENV_EXISTS = 3003,
	ESPANK_ENV_NOEXIST = 3004,
	ESPANK_NOSPACE = 3005, /* the value was truncated */
	ESPANK_NOT_REMOTE = 3006,
	ESPANK_NOEXIST = 3007,	 /* no such task on this node */
	ESPANK_NOT_EXECD = 3008, /* the tasks have no processes yet */
	ESPANK_NOT_AVAIL = 3009,
	ESPANK_NOT_LOCAL = 3010
} slurm_err_t;

#ifdef __cplusplus
extern "C" {
#endif

/* Describes one of these codes, or an errno value. */
char *slurm_strerror(int code);

#ifdef __cplusplus
}
#endif

#endif

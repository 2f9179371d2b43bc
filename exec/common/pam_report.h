/* exec/common/pam_report.h: how the step daemon, which is static and cannot load PAM modules, uses muster-pam.
 *
 * `muster-pam USER` has a socket as its standard input. It opens a session of the PAM service "slurm", sends one
 * report, and closes the session when the socket's other end is closed. */
#ifndef EXEC_COMMON_PAM_REPORT_H
#define EXEC_COMMON_PAM_REPORT_H

#include <sys/resource.h>

#define EXE_PAM_SERVICE "slurm"

struct exe_pam_report {
	char error[256]; /* "": the session is open */
	struct rlimit limit[RLIM_NLIMITS];
};

#endif

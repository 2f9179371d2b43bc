/* exec/common/plugin_report.h: how the agent runs SPANK plugins outside a step.
 *
 *     muster-spank --prolog-when-ready | --epilog | --daemon
 *
 * reads a StepOrder from standard input and writes one report to EXE_FD_REPORT. With --daemon it then waits on
 * EXE_FD_AGENT: a byte makes it call slurmd_exit, and the end of the stream makes it exit without that.
 * Its report is in a file, which it rewrites whenever the list of plugins changes. --prolog-when-ready first waits
 * for that report, whose file it gets as EXE_FD_AGENT. */
#ifndef EXEC_COMMON_PLUGIN_REPORT_H
#define EXEC_COMMON_PLUGIN_REPORT_H

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/value/failure.h"

enum { EXE_FD_REPORT = 3, EXE_FD_AGENT = 4 };

struct exe_plugin_report {
	enum mu_failure failure;
	char text[MU_ERR_TEXT];
	_Atomic bool complete;
	_Atomic bool tasks_released; /* the step's tasks may have run */
};

#endif

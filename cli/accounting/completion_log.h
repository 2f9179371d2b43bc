/* cli/accounting/completion_log.h: reads the file of jobcomp/filetxt, for sacct --completion. */
#ifndef CLI_ACCOUNTING_COMPLETION_LOG_H
#define CLI_ACCOUNTING_COMPLETION_LOG_H

#include "cli/client/cli.h"

/* The sacct fields that the file has. */
#define COMPLETION_LOG_FIELDS                                                                                \
	"Account,AllocCPUS,AllocNodes,Cluster,DerivedExitCode,Elapsed,ElapsedRaw,Eligible,End,ExitCode,GID," \
	"Group,"                                                                                             \
	"JobID,JobIDRaw,JobName,NCPUS,NNodes,NodeList,Partition,QOS,Reservation,Start,State,Submit,"         \
	"Timelimit,"                                                                                         \
	"TimelimitRaw,UID,User,WCKey,WorkDir"

/* Calls FN for each record of PATH that passes the users, partitions, accounts, QOS, names, states and times of
 * FILTER. Without PATH, it reads the active JobCompLoc. A line that is no record gets a warning. */
typedef void (*completion_log_fn)(void *arg, Mu__JobRow *job);
int completion_log_read(struct cli *c, const char *path, const Mu__Query *filter, completion_log_fn fn,
			void *arg, struct mu_err *err);

#endif

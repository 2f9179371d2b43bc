/* How qsub and bsub ask the batch host for the PBS_ and LSB_ variables that are known only when the job starts. */
#ifndef PROTO_VALUE_FOREIGN_VARIABLES_H
#define PROTO_VALUE_FOREIGN_VARIABLES_H

/* A variable of the job's environment, and its values. */
#define MU_FOREIGN_VARIABLES "MUSTER_JOB_VARIABLES"
#define MU_FOREIGN_PBS "pbs"
#define MU_FOREIGN_LSF "lsf"

#endif

/* exec/stepd/shepherd.h: the step daemon. */
#ifndef EXEC_STEPD_SHEPHERD_H
#define EXEC_STEPD_SHEPHERD_H

/* Runs the step that ARGV names, and any that follow it. Returns the process's exit code. */
int shep_main(int argc, char **argv);

#endif

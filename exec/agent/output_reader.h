/* exec/agent/output_reader.h: the process that reads one piece of a job's output, with the rights of the job's owner.
 *
 * The agent starts its own program anew for it, so the process has none of the agent's keys or descriptors. */
#ifndef EXEC_AGENT_OUTPUT_READER_H
#define EXEC_AGENT_OUTPUT_READER_H

#define OUTPUT_READER_OPTION "read-output"

/* Takes an OutputOrder from standard input, and answers on standard output, which is the client's connection. */
_Noreturn void output_reader_run(void);

#endif

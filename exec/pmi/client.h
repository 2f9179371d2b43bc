/* exec/pmi/client.h: the operations that libpmi.so and libpmi2.so share.
 *
 * Both libraries speak the PMI-2 wire protocol, because that of PMI-1 cannot carry spaces. A process without a
 * process manager is a group of one, and keeps its values itself.
 *
 * Functions return the codes of slurm/pmi2.h, and PMI2_ERR_INIT while the client is not open. They may block.
 * Calls of several threads take turns, except that opening and closing must not overlap with other calls. */
#ifndef EXEC_PMI_CLIENT_H
#define EXEC_PMI_CLIENT_H

#include <stdbool.h>
#include <stddef.h>

enum { PMI_JOB_ID_MAX_BYTES = 256 };

struct pmi_group {
	int rank, size, appnum;
	bool spawned;
	char job_id[PMI_JOB_ID_MAX_BYTES];
};

enum pmi_space { PMI_SPACE_STORE, PMI_SPACE_NODE, PMI_SPACE_JOB, PMI_SPACE_NAMES };

/* Uses PMI_FD, or else the abstract Unix socket SOCKET_NAME unless that is NULL or empty. Says on standard
 * error why it fails, since MPI libraries report only the code. Opening an open client does nothing. */
int pmi_client_open(const char *socket_name);
int pmi_client_close(void);
/* Returns NULL while the client is not open. */
const struct pmi_group *pmi_client_group(void);

/* PMI_SPACE_JOB cannot be written. */
int pmi_client_put(enum pmi_space space, const char *key, const char *value);
/* *RET_VALUE is NULL if there is no such key, and otherwise a copy that the caller frees. With WAIT, the call
 * returns only when another task has put the node attribute. */
int pmi_client_get(enum pmi_space space, const char *key, bool wait, char **ret_value);
/* Copies the value into BUFFER. Returns PMI2_ERR_INVALID_KEY if there is none, and PMI2_ERR_NOMEM if it does
 * not fit. */
int pmi_client_get_text(enum pmi_space space, const char *key, bool wait, char *buffer, int size_bytes);
/* The same for numbers that are separated by commas. */
int pmi_client_get_numbers(enum pmi_space space, const char *key, int *numbers, int capacity, int *ret_count);
int pmi_client_unpublish(const char *name);
int pmi_client_fence(void);
/* LEFT and RIGHT have SIZE_BYTES each. */
int pmi_client_ring(const char *value, char *left, char *right, int size_bytes);
/* Prints MESSAGE, has the step ended if WHOLE_STEP, and exits. */
_Noreturn void pmi_client_abort(bool whole_step, int exit_code, const char *message);

/* Returns PMI2_ERR_NOMEM and writes nothing if TEXT does not fit. */
int pmi_copy_text(const char *text, char *buffer, int size_bytes);

#endif

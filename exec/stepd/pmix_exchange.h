/* exec/stepd/pmix_exchange.h: the part of muster-pmix that crosses nodes: fences, and direct modex, by which a
 * task's values are fetched from its node on demand. Messages go through the step daemon to srun
 * (cli/step/srun_pmi.h), as EXE_PMIX_FENCE frames on the channels of log/net/pmi_stream.h. */
#ifndef EXEC_PMIX_EXCHANGE_H
#define EXEC_PMIX_EXCHANGE_H

#include <stdbool.h>
#include <stdint.h>

#include <pmix_server.h>

/* Sets MODULE's fence and direct modex functions, for the SIZE tasks of NSPACE, which is borrowed. */
void exe_pmix_exchange_init(pmix_server_module_t *module, const char *nspace, uint32_t size);

/* Handles what srun sends until the step daemon closes the connection. */
void exe_pmix_exchange_serve(void);

/* Sends one message to the step daemon. Blocks. Thread-safe. */
void exe_pmix_send(uint8_t kind, uint16_t channel, const void *data, size_t len);

#endif

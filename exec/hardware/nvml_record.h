/* exec/hardware/nvml_record.h: muster-agent --record-gpus. */
#ifndef EXEC_HARDWARE_NVML_RECORD_H
#define EXEC_HARDWARE_NVML_RECORD_H

#include <stdio.h>

#include "proto/base/err.h"

/* Writes to OUT what NVML answers about the health of all cards, and each change for SECONDS, in the format that
 * tests/exec/fake_nvml.c describes and replays. It begins with the Xids that the kernel log still has. Cards get numbers
 * in place of their UUIDs and addresses. Blocks, and keeps all cards open. 0, or MU_ENOENT without NVML. */
int exe_nvml_record(unsigned seconds, FILE *out, struct mu_err *err);

#endif

/* exec/common/pattern.h: the file names of a step's tasks. Pure. */
#ifndef EXEC_PATTERN_H
#define EXEC_PATTERN_H

#include <stdint.h>

#include "exec/common/shepherd.pb-c.h"
#include "proto/value/pattern.h"

/* PATTERN, which is not empty, for TASK of the step O. */
void exe_pattern_path(const Mu__StepOrder *o, uint32_t task, const ProtobufCBinaryData *pattern,
		      char out[4096]);

#endif

/* cli/drmaa/template.h: job templates. The public functions for them are in template.c too. */
#ifndef CLI_DRMAA_TEMPLATE_H
#define CLI_DRMAA_TEMPLATE_H

#include "cli/drmaa/attributes.h"
#include "cli/drmaa/drmaa.h"
#include "proto/base/arena.h"

/* A copy in ARENA, which other threads cannot change. */
struct dr_values dr_template_values(const drmaa_job_template_t *jt, struct mu_arena *arena);

#endif

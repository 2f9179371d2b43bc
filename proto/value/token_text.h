/* proto/value/token_text.h: keeps access tokens out of the texts about a job that other users can read. Pure. */
#ifndef PROTO_VALUE_TOKEN_TEXT_H
#define PROTO_VALUE_TOKEN_TEXT_H

#include "proto/schema/spec.pb-c.h"

/* Shortens each SLURM_JWT=TOKEN in TEXT to SLURM_JWT. TEXT may be NULL. */
void mu_text_remove_tokens(char *text);
/* The same for the command line and --export. The job's environment, which is private, keeps the token. */
void mu_spec_remove_tokens(Mu__JobSpec *spec);

#endif

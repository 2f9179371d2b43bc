/* log/previous/sealed_token.h: a token in the place of an Envelope's MUNGE credential, which is not encrypted:
 *
 *   proof  = "token:" TIME_USEC ":" HEADER "." PAYLOAD ":" HEX(HMAC(signature, TIME_USEC NUL mark))   only for HS256
 *   sealed = "token:" NUL crypto_box_seal(mark, TIME_USEC NUL, AS_USER NUL, TOKEN NUL)   to the cluster's key */
#ifndef LOG_PREVIOUS_SEALED_TOKEN_H
#define LOG_PREVIOUS_SEALED_TOKEN_H

#include "log/auth/auth.h"

#define PREVIOUS_TOKEN_PREFIX "token:"

bool previous_is_token(struct mu_view credential);
/* Appends the sealed form to OUT. 0 or MU_EAUTH. */
int previous_token_encode(const uint8_t cluster_public[32], const struct auth_bearer *bearer,
			  const struct mu_hash *mark, struct mu_buf *out, struct mu_err *err);
/* Sets the user in WHO from CREDENTIAL, which must carry MARK and be recent. 0 or MU_EAUTH. */
int previous_token_identify(const struct auth_verifier *verifier, struct mu_view credential,
			    const struct mu_hash *mark, struct auth_who *who, struct mu_err *err);

#endif

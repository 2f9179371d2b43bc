/* log/net/tls_library.h: the functions of GnuTLS that tls.c calls.
 *
 * The library is loaded at its first use, because that takes longer than a whole command on the Unix socket. */
#ifndef LOG_NET_TLS_LIBRARY_H
#define LOG_NET_TLS_LIBRARY_H

#include <gnutls/gnutls.h>

#include "proto/base/err.h"

#define TLS_LIBRARY_FUNCTIONS(X)            \
	X(alert_get)                        \
	X(alert_get_name)                   \
	X(alert_send_appropriate)           \
	X(certificate_allocate_credentials) \
	X(certificate_free_credentials)     \
	X(certificate_get_peers)            \
	X(certificate_server_set_request)   \
	X(certificate_set_rawpk_key_mem)    \
	X(certificate_type_get2)            \
	X(credentials_set)                  \
	X(deinit)                           \
	X(global_init)                      \
	X(handshake)                        \
	X(handshake_set_timeout)            \
	X(init)                             \
	X(prf_rfc5705)                      \
	X(priority_deinit)                  \
	X(priority_init)                    \
	X(priority_set)                     \
	X(record_recv)                      \
	X(record_send)                      \
	X(strerror)                         \
	X(transport_set_errno)              \
	X(transport_set_ptr)                \
	X(transport_set_pull_function)      \
	X(transport_set_push_function)

/* Each member is the function of that name with the prefix gnutls_. */
struct tls_library {
#define TLS_LIBRARY_MEMBER(name) typeof(gnutls_##name) *(name);
	TLS_LIBRARY_FUNCTIONS(TLS_LIBRARY_MEMBER)
#undef TLS_LIBRARY_MEMBER
};

/* NULL, with MU_EDISABLED in ERR, if GnuTLS cannot be loaded. Any thread. */
const struct tls_library *tls_library_load(struct mu_err *err);

#endif

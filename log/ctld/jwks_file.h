/* log/ctld/jwks_file.h: musterd --fetch-jwks and --check-jwks. */
#ifndef LOG_CTLD_JWKS_FILE_H
#define LOG_CTLD_JWKS_FILE_H

#include <stdbool.h>

#include "log/auth/jwks_status.h"

/* Compares the jwks file of the configuration at CONF_PATH with the identity provider's keys, and prints one line
 * unless they agree. With REPLACE it brings the file up to date. A failure leaves the file as it was. */
enum jwks_status ctl_jwks_file_sync(const char *conf_path, bool replace);

#endif

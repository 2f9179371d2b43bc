/* log/auth/jwks_status.h: the exit codes of musterd --check-jwks, which muster doctor runs. */
#ifndef LOG_AUTH_JWKS_STATUS_H
#define LOG_AUTH_JWKS_STATUS_H

enum jwks_status { JWKS_CURRENT, JWKS_FAILED, JWKS_OUTDATED };

#endif

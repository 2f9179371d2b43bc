/* exec/login/x11_authority.h: adds a display's cookie to an X authority file, as the calling user. */
#ifndef EXEC_LOGIN_X11_AUTHORITY_H
#define EXEC_LOGIN_X11_AUTHORITY_H

#include "exec/common/shepherd.pb-c.h"
#include "log/net/x11_link.h"

/* Writes TUNNEL's temporary file, or else replaces its display's entry in the user's own file, under the lock that
 * xauth(1) uses. May wait for that lock and for the file system. 0 or MU_EIO. */
int x11_authority_add(const Mu__X11Tunnel *tunnel, const uint8_t cookie[X11_COOKIE_BYTES],
		      struct mu_err *err);

#endif

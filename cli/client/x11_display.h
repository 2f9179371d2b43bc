/* cli/client/x11_display.h: the X11 display that $DISPLAY names on this host. */
#ifndef CLI_CLIENT_X11_DISPLAY_H
#define CLI_CLIENT_X11_DISPLAY_H

#include "log/net/x11_link.h"
#include "proto/base/arena.h"

struct x11_display {
	const char *address; /* for stream_connect */
	uint8_t cookie[X11_COOKIE_BYTES];
};

/* Parses $DISPLAY and gets its cookie from xauth(1). Does not connect. Returns 0, or MU_ESYNTAX, for which the
 * commands exit with 255 as Slurm's do. */
int x11_display_find(struct mu_arena *arena, struct x11_display *ret, struct mu_err *err);

/* An x11_connect_fn whose argument is a struct x11_display. Blocks for a few seconds at most. */
int x11_display_connect(void *display, const uint8_t start[X11_SETUP_KEPT]);

#endif

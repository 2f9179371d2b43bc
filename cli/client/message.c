/* cli/client/message.c: prints messages on standard error, or adds them to c->result. */
#include <stdarg.h>

#include "cli/client/cli.h"
#include "cli/client/message.h"
#include "proto/base/printable.h"
#include "proto/value/options.h"

enum { KEPT_BYTES_MAX = 64 << 10 };

void cli_vmessage(const struct cli *c, const char *format, va_list args)
{
	char text[2048];

	if (!c->result) {
		vfprintf(stderr, format, args);
	} else if (c->result->messages.len <= KEPT_BYTES_MAX) {
		vsnprintf(text, sizeof text, format, args);
		mu_buf_str(&c->result->messages, text);
	}
}

void cli_message(const struct cli *c, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	cli_vmessage(c, format, args);
	va_end(args);
}

static void say(const struct cli *c, const char *kind, const char *format, va_list args)
{
	char text[1024];

	vsnprintf(text, sizeof text, format, args);
	text[mu_mask_unprintable(text, strlen(text), true)] = 0;
	if (c->result) {
		cli_message(c, "%s\n", text);
		return;
	}
	fflush(c->out);
	cli_message(c, "%s: %s%s\n", c->name, kind, text);
}

void cli_say(const struct cli *c, const char *format, ...)
{
	va_list args;

	if (c->quiet && c->command & (MU_SUBMITTERS | MU_SATTACH))
		return;
	va_start(args, format);
	say(c, "", format, args);
	va_end(args);
}

void cli_warning(const struct cli *c, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	say(c, "warning: ", format, args);
	va_end(args);
}

void cli_error(const struct cli *c, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	say(c, "error: ", format, args);
	va_end(args);
}

void cli_fatal(const struct cli *c, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	say(c, "fatal: ", format, args);
	va_end(args);
}

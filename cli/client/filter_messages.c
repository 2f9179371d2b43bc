/* cli/client/filter_messages.c: see filter_messages.h. */
#include "cli/client/filter_messages.h"

#include "cli/client/message.h"
#include "proto/base/printable.h"

#define COLOR_START "\033["
#define COLOR_RESET COLOR_START "0m"

/* The length of the sequence at TEXT that sets a color or style (SGR in ECMA-48), or 0. */
static size_t color_length(const char *text)
{
	size_t len = strlen(COLOR_START);

	if (strncmp(text, COLOR_START, len) != 0)
		return 0;
	len += strspn(text + len, "0123456789;:");
	return text[len] == 'm' ? len + 1 : 0;
}

/* Appends TEXT to OUT with all control characters masked, except for its colors. COLORED follows whether one is set. */
static void mask_except_colors(const char *text, bool *colored, struct mu_buf *out)
{
	while (*text) {
		size_t len = color_length(text), start = out->len;

		if (len) {
			*colored = strspn(text, COLOR_START "0") < len - 1;
			mu_buf_add(out, text, len);
		} else {
			len = 1 + strcspn(text + 1, "\033");
			mu_buf_add(out, text, len);
			out->len = start + mu_mask_unprintable(out->data + start, len, false);
		}
		text += len;
	}
}

void cli_print_filter_messages(const struct cli *c, Mu__Reply *reply)
{
	bool colored = false;

	if (reply->bare_text)
		reply->text = reply->bare_text;
	if (c->quiet && !reply->code)
		return;
	for (size_t i = 0; i < reply->n_user_message; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};

		if (c->result) {
			cli_message(c, "%s\n", mu_mask_string(reply->user_message[i]));
			continue;
		}
		mu_buf_printf(&line, "%s: %s", c->name, reply->code ? "error: " : "");
		mask_except_colors(reply->user_message[i], &colored, &line);
		if (colored && i + 1 == reply->n_user_message)
			mu_buf_str(&line, COLOR_RESET);
		(void)fflush(c->out);
		cli_message(c, "%.*s\n", (int)line.len, (const char *)line.data);
	}
}

/* cli/client/filter_messages.c: see filter_messages.h. */
#include "cli/client/filter_messages.h"

#include "cli/client/message.h"
#include "proto/base/printable.h"

void cli_print_filter_messages(const struct cli *c, Mu__Reply *reply)
{
	for (size_t i = 0; i < reply->n_user_message; i++) {
		if (reply->code)
			cli_error(c, "%s", mu_mask_string(reply->user_message[i]));
		else if (!c->quiet)
			cli_say(c, "%s", mu_mask_string(reply->user_message[i]));
	}
	if (reply->bare_text)
		reply->text = reply->bare_text;
}

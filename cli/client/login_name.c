/* cli/client/login_name.c: see login_name.h. */
#include "cli/client/login_name.h"

#include <string.h>

#include "cli/client/people.h"

static bool is_number(const char *text)
{
	return !text[strspn(text, "0123456789")];
}

const char *cli_login_name(struct mu_arena *arena, const char *name)
{
	uint32_t uid;

	if (is_number(name) || cli_user_id(name, &uid, NULL))
		return NULL;
	const char *login = cli_user_name(arena, uid);

	/* The look-up of the UID can fail by itself. */
	return strcmp(login, mu_arena_printf(arena, "%u", uid)) == 0 ? name : login;
}

const char *cli_with_login_names(struct mu_arena *arena, const char *list)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf more = {0};
	size_t count = 0;
	char **names = list ? cli_split(arena, list, &count) : NULL;

	for (size_t i = 0; i < count; i++) {
		const char *login = cli_login_name(arena, names[i]);

		if (login && strcmp(login, names[i]) != 0)
			mu_buf_printf(&more, ",%s", login);
	}
	return more.len ? mu_arena_printf(arena, "%s%s", list, (const char *)more.data) : list;
}

/* log/ctld/rpc/peer_release.c: see peer_release.h. */
#include "log/ctld/rpc/peer_release.h"

#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#include "proto/schema/version.h"

enum { VERSION_BYTES_MAX = 32 };

char *ctl_peer_version(const Mu__Request *request, struct mu_arena *arena)
{
	const char *space = request->client ? strrchr(request->client, ' ') : NULL;

	if (!space || !isdigit((unsigned char)space[1]))
		return NULL;
	const char *version = space + 1;
	size_t len = strspn(version, "0123456789abcdefghijklmnopqrstuvwxyz.+-~");

	return mu_arena_printf(arena, "%.*s", (int)MIN(len, (size_t)VERSION_BYTES_MAX), version);
}

char *ctl_peer_release_refusal(const Mu__Request *request, const char *place, struct mu_arena *arena)
{
	if (request->has_release && request->release >= MU_PREVIOUS_LEVEL)
		return NULL;
	const char *version = ctl_peer_version(request, arena);

	if (!request->has_release && (!version || strverscmp(version, MU_PREVIOUS_VERSION) >= 0))
		return NULL;
	if (!version)
		version = mu_arena_printf(arena, "of feature version %u", request->release);
	return mu_arena_printf(arena,
			       "Muster %s is too old: this cluster serves " MU_PREVIOUS_VERSION
			       " and later; upgrade Muster on %s",
			       version, place);
}

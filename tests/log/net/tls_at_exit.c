/* A daemon's threads go on using TLS while its main thread exits. exit() flushes the streams after it has run the
 * libraries' destructors, so a stream's write function stands in for the last moment of such a thread. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "log/net/tls.h"

static bool can_use_key(void)
{
	uint8_t public_key[32], secret[64];
	struct tls_server *server = NULL;

	crypto_sign_keypair(public_key, secret);
	if (tls_server_new(secret, false, &server, NULL))
		return false;
	tls_server_free(server);
	return true;
}

static ssize_t finish(void *cookie, const char *data, size_t size)
{
	_exit(can_use_key() ? EXIT_SUCCESS : EXIT_FAILURE);
}

int main(void)
{
	FILE *stream = fopencookie(NULL, "w", (cookie_io_functions_t){.write = finish});

	if (stream && sodium_init() >= 0 && can_use_key())
		(void)fputc('x', stream);
	return EXIT_FAILURE; /* unless finish() runs */
}

/* proto/config/conf_net.c: see conf_net.h. */
#include "proto/config/conf_net.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/config/conf.h"
#include "proto/value/units.h"

#define DIGITS "0123456789"
#define HEX_DIGITS DIGITS "abcdefABCDEF"
#define NAME_CHARS DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ._-"

enum { HOST_BYTES = 256, IPV6_GROUPS = 8, IPV6_GROUP_DIGITS = 4 };

enum mu_families mu_conf_families(const Mu__Config *config)
{
	bool ipv6 = mu_conf_CommunicationParameters_EnableIPv6(config);

	if (mu_conf_CommunicationParameters_DisableIPv4(config))
		return MU_IPV6;
	for (size_t i = 0; i < config->n_controller; i++)
		ipv6 = ipv6 || (config->controller[i]->addr && strchr(config->controller[i]->addr, ':'));
	return ipv6 ? MU_IP_BOTH : MU_IPV4;
}

bool mu_host_is_loopback(const char *host)
{
	if (strchr(host, ':'))
		return strcmp(host + strspn(host, "0:"), "1") == 0;
	return strcasecmp(host, "localhost") == 0 ||
	       (strncmp(host, "127.", 4) == 0 && !host[strspn(host, DIGITS ".")]);
}

const char *mu_conf_listen_host(const Mu__Config *config, const char *addr, enum mu_conf_word bind_word)
{
	enum mu_families families = mu_conf_families(config);

	if (mu_host_is_loopback(addr) || mu_conf_word_given(config, bind_word))
		return addr;
	if (families == MU_IPV6)
		return "*6";
	return families == MU_IP_BOTH || strchr(addr, ':') ? "*" : "0.0.0.0";
}

/* RFC 4291, section 2.2, without the dotted form: eight groups, or fewer around one "::". */
static bool is_ipv6(const char *text)
{
	const char *gap = strstr(text, "::"), *p = text == gap ? text + 2 : text;
	unsigned groups = 0;

	while (*p) {
		size_t len = strspn(p, HEX_DIGITS);

		if (!len || len > IPV6_GROUP_DIGITS)
			return false;
		groups++;
		p += len;
		if (p == gap)
			p += 2;
		else if (*p == ':' && p[1])
			p++;
		else if (*p)
			return false;
	}
	return gap ? groups && groups < IPV6_GROUPS : groups == IPV6_GROUPS;
}

/* "", ":PORT" or ":PORT:PEERPORT". Modifies TEXT. */
static bool parse_ports(char *text, int64_t ret[2])
{
	char *rest = text;

	if (*strsep(&rest, ":"))
		return false;
	for (int i = 0; i < 2 && rest; i++)
		if (mu_number_parse("the port", strsep(&rest, ":"), 1, UINT16_MAX, &ret[i], NULL))
			return false;
	return !rest;
}

bool mu_controller_address_parse(const char *text, size_t len, struct mu_arena *arena,
				 Mu__ControllerConf *ret)
{
	char *rest = mu_arena_printf(arena, "%.*s", (int)len, text), *host;
	bool bracket = *rest == '[';
	size_t host_len = bracket	  ? strcspn(rest + 1, "]")
			  : is_ipv6(rest) ? strlen(rest)
					  : strspn(rest, NAME_CHARS);
	int64_t port[2] = {0, 0};

	if (!host_len || host_len >= HOST_BYTES || (bracket && !rest[host_len + 1]))
		return false;
	host = mu_arena_printf(arena, "%.*s", (int)host_len, rest + bracket);
	if ((bracket && !is_ipv6(host)) || !parse_ports(rest + host_len + (bracket ? 2 : 0), port))
		return false;
	ret->addr = host;
	ret->port = (uint32_t)port[0];
	ret->peer_port = (uint32_t)port[1];
	return true;
}

void mu_controller_line(const Mu__ControllerConf *controller, struct mu_buf *out)
{
	const char *addr = controller->addr ? controller->addr : controller->name;
	bool ipv6 = strchr(addr, ':') != NULL;

	mu_buf_printf(out, "SlurmctldHost=%s(%s%s%s:%u:%u)\n", controller->name, ipv6 ? "[" : "", addr,
		      ipv6 ? "]" : "", controller->port, controller->peer_port);
}

const Mu__ControllerConf *mu_conf_controller(const Mu__Config *config, const char *name)
{
	for (size_t i = 0; config && i < config->n_controller; i++)
		if (config->controller[i]->name && strcmp(config->controller[i]->name, name) == 0)
			return config->controller[i];
	return NULL;
}

bool mu_port_range_parse(const char *text, unsigned *ret_first, unsigned *ret_last)
{
	enum { UNPRIVILEGED = 1024 };
	char *end = NULL;
	unsigned long first = strtoul(text ? text : "", &end, 10);
	unsigned long last = *end == '-' ? strtoul(end + 1, &end, 10) : 0;

	if (*end || first < UNPRIVILEGED || last < first || last > UINT16_MAX)
		return false;
	*ret_first = (unsigned)first;
	*ret_last = (unsigned)last;
	return true;
}

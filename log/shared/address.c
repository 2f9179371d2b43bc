/* log/shared/address.c: see address.h. */
#include "log/shared/address.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "proto/config/conf_net.h"

static const char *host_of(const Mu__ControllerConf *controller)
{
	return controller->addr && *controller->addr ? controller->addr : controller->name;
}

/* False if it does not fit. */
static bool print_address(const char *host, uint32_t port, char ret[CTL_ADDRESS_BYTES])
{
	bool ipv6 = strchr(host, ':') != NULL;

	return snprintf(ret, CTL_ADDRESS_BYTES, "%s%s%s:%u", ipv6 ? "[" : "", host, ipv6 ? "]" : "", port) <
	       CTL_ADDRESS_BYTES;
}

int ctl_address_family(const Mu__Config *config)
{
	enum mu_families families = mu_conf_families(config);

	return families == MU_IPV4 ? AF_INET : families == MU_IPV6 ? AF_INET6 : AF_UNSPEC;
}

static int resolve(const Mu__Config *config, const Mu__ControllerConf *controller, uint32_t port,
		   char ret[CTL_ADDRESS_BYTES], struct mu_err *err)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST}, *found = NULL;
	char ip[INET6_ADDRSTRLEN];
	int rc = getaddrinfo(host_of(controller), NULL, &hints, &found);

	if (rc) {
		hints =
		    (struct addrinfo){.ai_family = ctl_address_family(config), .ai_socktype = SOCK_STREAM};
		rc = getaddrinfo(host_of(controller), NULL, &hints, &found);
	}
	if (!rc) {
		rc = getnameinfo(found->ai_addr, found->ai_addrlen, ip, sizeof ip, NULL, 0, NI_NUMERICHOST);
		freeaddrinfo(found);
	}
	if (rc)
		return mu_fail(
		    err, MU_EINVAL,
		    "Cannot resolve address %s of controller %s: %s; add it to DNS or /etc/hosts, or "
		    "write SlurmctldHost=%s(IP).",
		    host_of(controller), controller->name, gai_strerror(rc), controller->name);
	(void)print_address(ip, port, ret);
	return 0;
}

int ctl_peer_address(const Mu__Config *config, const Mu__ControllerConf *controller,
		     char ret[CTL_ADDRESS_BYTES], struct mu_err *err)
{
	if (print_address(host_of(controller), controller->peer_port, ret))
		return 0;
	return resolve(config, controller, controller->peer_port, ret, err);
}

int ctl_listen_address(const Mu__Config *config, const Mu__ControllerConf *self, uint32_t port,
		       char ret[CTL_ADDRESS_BYTES], struct mu_err *err)
{
	const char *host =
	    mu_conf_listen_host(config, host_of(self), MU_WORD_CommunicationParameters_NoCtldInAddrAny);

	if (host == host_of(self))
		return resolve(config, self, port, ret, err);
	(void)print_address(host, port, ret);
	return 0;
}

bool ctl_replace_loopback(const Mu__Config *config, const char *name, char address[CTL_ADDRESS_BYTES])
{
	const Mu__ControllerConf *listed = mu_conf_controller(config, name);
	const char *colon = strrchr(address, ':');
	char text[CTL_ADDRESS_BYTES];
	int bracket = *address == '[';

	if (!listed || !colon || mu_host_is_loopback(host_of(listed)))
		return false;
	(void)snprintf(text, sizeof text, "%.*s", (int)(colon - address) - 2 * bracket, address + bracket);
	if (!mu_host_is_loopback(text) || !print_address(host_of(listed), listed->peer_port, text))
		return false;
	memcpy(address, text, sizeof text);
	return true;
}

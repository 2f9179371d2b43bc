/* proto/value/sharing.c: see sharing.h. */
#include "proto/value/sharing.h"

const char *mu_exclusive_name(const Mu__JobSpec *spec, bool whole_nodes)
{
	if (spec->exclusive_topo)
		return "TOPO";
	if (spec->exclusive || whole_nodes)
		return "NODE";
	return spec->exclusive_user ? "USER" : "NO";
}

const char *mu_oversubscribe_name(const Mu__JobSpec *spec, bool whole_nodes)
{
	if (spec->exclusive || whole_nodes)
		return "NO";
	if (spec->exclusive_user)
		return "USER";
	return spec->oversubscribe ? "YES" : "OK";
}

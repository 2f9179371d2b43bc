/* log/client/feature_version.h: reads the cluster's feature version from the replies of a controller of any release. */
#ifndef LOG_CLIENT_FEATURE_VERSION_H
#define LOG_CLIENT_FEATURE_VERSION_H

#include "proto/schema/wire.pb-c.h"

/* 0 if REPLY does not tell it. A controller of 0.4.0 or earlier tells it only in the reply to a ping. There it gives its
 * own feature version, which is the cluster's until all controllers are upgraded. */
static inline uint32_t feature_version_of_reply(const Mu__Reply *reply)
{
	if (reply->has_feature_version || reply->answer_case != MU__REPLY__ANSWER_PING)
		return reply->feature_version;
	for (size_t i = 0; i < reply->ping->n_controller; i++)
		if (reply->ping->controller[i]->replica == reply->ping->self)
			return reply->ping->controller[i]->level;
	return 0;
}

#endif

/* proto/schema/reply.c: see reply.h. */
#include "proto/schema/reply.h"

#include "proto/schema/released_text.h"

void mu_reply_set_error(Mu__Reply *reply, int code, enum mu_cause cause, const char *text)
{
	reply->has_code = true;
	reply->code = code;
	reply->has_cause = cause != MU_CAUSE_NONE;
	reply->cause = cause;
	reply->text = *text ? (char *)text : NULL;
}

int mu_reply_error(const Mu__Reply *reply, struct mu_err *err)
{
	if (!reply->code)
		return 0;
	return mu_fail_cause(err, reply->code,
			     reply->has_cause ? reply->cause : mu_released_cause(reply->code, reply->text),
			     "%s", reply->text && *reply->text ? reply->text : mu_strerror(reply->code));
}

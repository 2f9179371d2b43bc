/* log/ctld/view/test_only.h: finds the start for --test-only on a reader thread. */
#ifndef LOG_CTLD_VIEW_TEST_ONLY_H
#define LOG_CTLD_VIEW_TEST_ONLY_H

#include "log/ctld/runtime/req.h"

/* Core thread. Takes REQ, whose EVENT has passed all checks, and answers it. EVENT is copied. */
void ctl_test_only(struct ctl *c, struct ctl_req *req, const Mu__Event *event);

#endif

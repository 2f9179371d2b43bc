/* log/net/pmi_stream.h: the two channels of STREAM_PMI, between srun and the step daemons. Pure. */
#ifndef LOG_PMI_STREAM_H
#define LOG_PMI_STREAM_H

#include "log/net/stream.h"

enum pmi_channel {
	PMI_CHANNEL_FENCE = 0,	 /* a fence of all tasks: the node's data; in the reply, that of all nodes */
	PMI_CHANNEL_MESSAGE = 1, /* Mu__PmiMessage */
	PMI_CHANNELS
};

enum { PMI_DATA_MAX_MIB = 256, PMI_DATA_MAX = PMI_DATA_MAX_MIB << 20 /* of one message or fence */ };

/* Like stream_join, with the limit PMI_DATA_MAX. WHOLE has one buffer for each channel. 1 if
 * WHOLE[frame->channel] is complete, 0, MU_ELIMIT or MU_EPROTO. */
static inline int pmi_stream_join(struct mu_buf whole[PMI_CHANNELS], const struct stream_frame *frame)
{
	if (frame->channel >= PMI_CHANNELS)
		return MU_EPROTO;
	if (whole[frame->channel].len + frame->payload.len > PMI_DATA_MAX)
		return MU_ELIMIT;
	mu_buf_add(&whole[frame->channel], frame->payload.data, frame->payload.len);
	return !(frame->flags & STREAM_FLAG_MORE);
}

#endif

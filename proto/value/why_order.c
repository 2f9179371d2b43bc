/* proto/value/why_order.c: see why_order.h. */
#include "proto/value/why_order.h"

void why_print_order(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (!o->order)
		return;
	if (o->n_job && o->job[0]->job == o->order->first) {
		mu_buf_str(out, " Job ");
		why_print_id(o->job[0], out);
		mu_buf_str(out, " is ahead ");
	} else {
		mu_buf_str(out, o->job_count == 1 ? " That job is ahead " : " The first of them is ahead ");
	}
	why_print_because(o->order, out);
	mu_buf_str(out, ".");
}

void why_print_queued(const Mu__Obstacle *o, struct mu_buf *out)
{
	enum { NAMED_MAX = 2 };
	size_t named = o->n_queued < NAMED_MAX ? o->n_queued : NAMED_MAX;

	if (!o->queued_count)
		return;
	if (o->may_have_more)
		mu_buf_str(out, " At least");
	mu_buf_printf(out, " %u pending %s ahead of it ", o->queued_count,
		      o->queued_count == 1 ? "job is" : "jobs are");
	if (o->item)
		mu_buf_str(out, "with the same name");
	else if (o->limit)
		mu_buf_str(out, "under the same limit");
	else
		mu_buf_str(out, "under the same quota");
	for (size_t i = 0; i < named; i++) {
		mu_buf_str(out, i ? ", " : ": ");
		why_print_id(o->queued[i], out);
	}
	mu_buf_str(out, o->n_queued > named ? " and more." : ".");
}

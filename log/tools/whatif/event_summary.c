/* log/tools/whatif/event_summary.c: see event_summary.h. */
#include "log/tools/whatif/event_summary.h"

#include <stdbool.h>

#include "proto/value/hostlist.h"

static void put_action(bool create, bool remove, const char *object, const char *name, struct mu_buf *out)
{
	const char *verb = create ? "create" : "update";

	mu_buf_printf(out, "%s %s %s", remove ? "delete" : verb, object, name ? name : "");
}

static void put_node_update(const Mu__NodeUpdate *u, struct mu_buf *out)
{
	mu_buf_str(out, "update node ");
	mu_hostlist_fold_sorted((const char **)u->node, u->n_node, out);
	if (u->state)
		mu_buf_printf(out, " state=%s", u->state);
	if (u->has_weight)
		mu_buf_printf(out, " weight=%u", u->weight);
	if (u->reason)
		mu_buf_printf(out, " reason=\"%s\"", u->reason);
}

void event_summary(const Mu__Event *e, struct mu_buf *out)
{
	if (e->kind_case == MU__EVENT__KIND_NODE_UPDATE) {
		put_node_update(e->node_update, out);
	} else if (e->kind_case == MU__EVENT__KIND_CONFIG_SET) {
		mu_buf_str(out, "reconfigure");
	} else if (e->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED && e->accounts_changed->line) {
		mu_buf_str(out, e->accounts_changed->line);
	} else if (e->kind_case == MU__EVENT__KIND_PARTITION_UPDATE && e->partition_update->conf) {
		const Mu__PartitionUpdate *u = e->partition_update;

		put_action(u->create, u->remove, "partition", u->conf->name, out);
	} else if (e->kind_case == MU__EVENT__KIND_RESERVATION_CHANGED && e->reservation_changed->row) {
		const Mu__ReservationChanged *u = e->reservation_changed;

		put_action(u->create, u->remove, "reservation", u->row->name, out);
	}
}

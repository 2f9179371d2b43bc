/* exec/agent/health_file.c: see health_file.h. */
#include "exec/agent/health_file.h"

#include <fcntl.h>
#include <string.h>

#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/schema/pb.h"

const void *health_file_load(const struct agent *a, const char *name, const ProtobufCMessageDescriptor *type,
			     struct mu_arena *arena, bool *ret_is_of_this_boot)
{
	ProtobufCMessage *message = NULL;
	struct mu_err err = {0};
	const char *path = mu_arena_printf(arena, "%s/%s", a->spool, name);
	int code = exe_spool_read_pb(AT_FDCWD, path, type, arena, &message, &err);

	if (code && code != MU_ENOENT)
		diag_info("%s; the earlier state of those devices is not known", err.text);
	if (code)
		return NULL;
	size_t offset = protobuf_c_message_descriptor_get_field_by_name(type, "boot_id")->offset;
	const ProtobufCBinaryData *boot_id = (const void *)((const char *)message + offset);

	*ret_is_of_this_boot = boot_id->len == sizeof a->inventory.boot_id &&
			       memcmp(boot_id->data, a->inventory.boot_id, boot_id->len) == 0;
	return message;
}

void health_file_save(const struct agent *a, const char *name, const ProtobufCMessage *message,
		      struct mu_buf *saved)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	struct mu_err err = {0};

	mu_pb_pack(message, &packed);
	if (packed.len == saved->len && memcmp(packed.data, saved->data, packed.len) == 0)
		return;
	mu_buf_reset(saved);
	mu_buf_add(saved, packed.data, packed.len);
	if (exe_spool_write(a->spool_dir, name, packed.data, packed.len, 0644, false, &err))
		diag_error("cannot save the state of the devices: %s", err.text);
}

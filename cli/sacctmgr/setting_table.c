/* See setting_table.h. */
#include "cli/sacctmgr/setting_table.h"

#include <ctype.h>
#include <inttypes.h>

#include "proto/schema/fields.h"

const struct mgr_setting mgr_settings[] = {
#define MU_SETTING(owner, id, name, aliases, least, kind, member, unset, json, dump, report, label, ...) \
	{MGR_##owner, F_##id, SETTING_##kind, name, #member, json, label, unset, dump, report},
#include "proto/value/account_settings.def"
    {0}};

const char *const mgr_qos_flags[] = {
#define MU_QOS_FLAG(name) #name,
#include "proto/value/qosflags.def"
};
const size_t mgr_qos_flag_count = sizeof mgr_qos_flags / sizeof *mgr_qos_flags;

void mgr_qos_flags_text(char *const *flag, size_t count, struct mu_buf *out)
{
	const char *comma = "";

	for (size_t i = 0; i < mgr_qos_flag_count; i++) {
		for (size_t k = 0; k < count; k++) {
			if (strcasecmp(flag[k], mgr_qos_flags[i]) == 0) {
				mu_buf_printf(out, "%s%s", comma, mgr_qos_flags[i]);
				comma = ",";
			}
		}
	}
}

const struct mgr_setting *mgr_setting_find(enum mgr_entity owner, enum mgr_field field)
{
	for (const struct mgr_setting *s = mgr_settings; s->name; s++)
		if (s->owner == owner && s->field == field)
			return s;
	return NULL;
}

static struct mgr_setting_value member_value(const ProtobufCMessage *record, const char *member,
					     int64_t unset)
{
	const ProtobufCFieldDescriptor *f = mu_field_named(record, member);
	struct mgr_setting_value v = {.number = unset};

	v.is_present = v.is_set = mu_field_count(record, f) > 0;
	if (!v.is_present)
		return v;
	void *at = mu_field_at(record, f, 0);

	if (f->label == PROTOBUF_C_LABEL_REPEATED) {
		v.list = (char **)at;
		v.count = mu_field_count(record, f);
	} else if (f->type == PROTOBUF_C_TYPE_STRING) {
		v.text = *(char **)at;
	} else {
		v.number = f->type == PROTOBUF_C_TYPE_INT64 ? *(int64_t *)at : *(uint32_t *)at;
		v.is_set = v.number != unset;
	}
	return v;
}

struct mgr_setting_value mgr_setting_value(const struct mgr_setting *s, const ProtobufCMessage *record)
{
	struct mgr_setting_value v = member_value(record, s->member, s->unset);

	if (s->kind == SETTING_INHERITED_COUNT && member_value(record, "zero_priority", 0).is_set)
		v.is_set = true;
	return v;
}

static void time_text(int64_t sec, struct mu_buf *out)
{
	char text[32];

	mu_span_print(sec, 0, text);
	mu_buf_str(out, text);
}

static void mode_text(const char *mode, enum mgr_setting_form form, struct mu_buf *out)
{
	if (!mode || strcmp(mode, "cluster") == 0)
		mode = form == MGR_IN_COLUMN ? "cluster" : "";
	for (const unsigned char *c = (const unsigned char *)mode; *c; c++)
		mu_buf_printf(out, "%c", form == MGR_IN_REPORT ? toupper(*c) : tolower(*c));
}

void mgr_setting_text(const struct mgr_setting *s, const ProtobufCMessage *record, enum mgr_setting_form form,
		      struct mu_buf *out)
{
	static const char *const zeros[] = {
	    [MGR_IN_COLUMN] = "000", [MGR_IN_REPORT] = "0", [MGR_IN_DUMP] = ""};
	struct mgr_setting_value v = mgr_setting_value(s, record);

	if (s->kind == SETTING_ALLOWED_QOS && form != MGR_IN_COLUMN &&
	    member_value(record, "qos_delta", 0).is_set)
		v = member_value(record, "qos_delta", 0);
	/* A report has what the change sets, and a dump what differs from the default, and the shares. */
	if ((form == MGR_IN_REPORT && !v.is_present) ||
	    (form == MGR_IN_DUMP && !v.is_set && s->kind != SETTING_SHARES))
		return;
	switch (s->kind) {
	case SETTING_TEXT:
	case SETTING_LOWER_TEXT:
	case SETTING_QOS_NAME:
		mu_buf_str(out, v.text ? v.text : "");
		break;
	case SETTING_PREEMPT_MODE:
		mode_text(v.text, form, out);
		break;
	case SETTING_COUNT:
	case SETTING_INHERITED_COUNT:
	case SETTING_SHARES:
	case SETTING_SECONDS:
		if (s->kind == SETTING_SHARES && v.number == MGR_SHARES_PARENT && form != MGR_IN_DUMP)
			mu_buf_str(out, "parent");
		else if (s->kind == SETTING_SECONDS && form == MGR_IN_COLUMN)
			time_text(v.number, out);
		else if (s->kind != SETTING_INHERITED_COUNT || v.is_set || form == MGR_IN_REPORT)
			mu_buf_printf(out, "%" PRId64, v.number);
		break;
	case SETTING_FACTOR:
		if (v.is_set || v.number || form == MGR_IN_REPORT)
			mu_buf_printf(out, "%" PRId64 ".%03" PRId64 "%s", v.number / 1000, v.number % 1000,
				      zeros[form]);
		break;
	case SETTING_TIME:
	case SETTING_TIME_OR_NEVER:
		if (v.is_set)
			time_text(v.number || s->kind == SETTING_TIME ? v.number : MU_UNLIMITED_SEC, out);
		break;
	case SETTING_ALLOWED_QOS:
	case SETTING_PREEMPTED_QOS:
	case SETTING_QOS_FLAGS:
		if (s->kind == SETTING_QOS_FLAGS && form != MGR_IN_DUMP)
			mgr_qos_flags_text(v.list, v.count, out);
		else
			mgr_join(v.list, v.count, out);
		break;
	}
}

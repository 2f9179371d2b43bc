/* cli/drmaa/lists.c: see lists.h. */
#include "cli/drmaa/lists.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/drmaa/errors.h"

void *dr_allocate(size_t size)
{
	void *memory = calloc(1, size);

	if (!memory)
		abort();
	return memory;
}

void dr_list_add(struct dr_list *list, const char *text)
{
	mu_buf_add(&list->text, text, strlen(text) + 1);
	list->count++;
}

void dr_list_printf(struct dr_list *list, const char *format, ...)
{
	char *text = NULL;
	va_list args;

	va_start(args, format);
	int len = vasprintf(&text, format, args);
	va_end(args);
	if (len < 0)
		abort();
	dr_list_add(list, text);
	free(text);
}

char **dr_list_copy(const struct dr_list *list, struct mu_arena *arena)
{
	char **strings = mu_arena_alloc(arena, (list->count + 1) * sizeof *strings);
	const char *text = (const char *)list->text.data;

	for (size_t i = 0; i < list->count; i++, text += strlen(text) + 1)
		strings[i] = mu_arena_strdup(arena, text);
	return strings;
}

void dr_list_done(struct dr_list *list)
{
	mu_buf_free(&list->text);
	*list = (struct dr_list){0};
}

static int get_next(struct dr_list *list, char *value, size_t value_len)
{
	if (!value)
		return DRMAA_ERRNO_INVALID_ARGUMENT;
	if (list->read_bytes == list->text.len)
		return DRMAA_ERRNO_NO_MORE_ELEMENTS;
	const char *text = (const char *)list->text.data + list->read_bytes;

	dr_copy_text(value, value_len, text);
	list->read_bytes += strlen(text) + 1;
	return 0;
}

static int get_count(const struct dr_list *list, int *count)
{
	if (!count)
		return DRMAA_ERRNO_INVALID_ARGUMENT;
	*count = (int)list->count;
	return 0;
}

int drmaa_get_next_attr_name(drmaa_attr_names_t *list, char *value, size_t value_len)
{
	return list ? get_next(&list->list, value, value_len) : DRMAA_ERRNO_INVALID_ARGUMENT;
}

int drmaa_get_num_attr_names(drmaa_attr_names_t *list, int *count)
{
	return list ? get_count(&list->list, count) : DRMAA_ERRNO_INVALID_ARGUMENT;
}

void drmaa_release_attr_names(drmaa_attr_names_t *list)
{
	if (list)
		dr_list_done(&list->list);
	free(list);
}

int drmaa_get_next_attr_value(drmaa_attr_values_t *list, char *value, size_t value_len)
{
	return list ? get_next(&list->list, value, value_len) : DRMAA_ERRNO_INVALID_ARGUMENT;
}

int drmaa_get_num_attr_values(drmaa_attr_values_t *list, int *count)
{
	return list ? get_count(&list->list, count) : DRMAA_ERRNO_INVALID_ARGUMENT;
}

void drmaa_release_attr_values(drmaa_attr_values_t *list)
{
	if (list)
		dr_list_done(&list->list);
	free(list);
}

int drmaa_get_next_job_id(drmaa_job_ids_t *list, char *value, size_t value_len)
{
	return list ? get_next(&list->list, value, value_len) : DRMAA_ERRNO_INVALID_ARGUMENT;
}

int drmaa_get_num_job_ids(drmaa_job_ids_t *list, int *count)
{
	return list ? get_count(&list->list, count) : DRMAA_ERRNO_INVALID_ARGUMENT;
}

void drmaa_release_job_ids(drmaa_job_ids_t *list)
{
	if (list)
		dr_list_done(&list->list);
	free(list);
}

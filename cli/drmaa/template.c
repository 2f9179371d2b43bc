/* cli/drmaa/template.c: see template.h. */
#include "cli/drmaa/template.h"

#include <pthread.h>
#include <stdlib.h>

#include "cli/drmaa/errors.h"
#include "cli/drmaa/lists.h"
#include "cli/drmaa/session.h"

struct drmaa_job_template_s {
	struct dr_list values[DR_ATTRIBUTES];
};

/* For the values of all templates. It is held only while they are copied. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

int drmaa_allocate_job_template(drmaa_job_template_t **jt, char *diagnosis, size_t diagnosis_len)
{
	struct mu_err err = {0};

	if (!jt)
		return dr_report_null("place for the template", diagnosis, diagnosis_len);
	int code = dr_session_check(&err);

	if (!code)
		*jt = dr_allocate(sizeof **jt);
	return dr_report(code, &err, diagnosis, diagnosis_len);
}

int drmaa_delete_job_template(drmaa_job_template_t *jt, char *diagnosis, size_t diagnosis_len)
{
	if (!jt)
		return dr_report_null("template", diagnosis, diagnosis_len);
	for (size_t i = 0; i < DR_ATTRIBUTES; i++)
		dr_list_done(&jt->values[i]);
	free(jt);
	return 0;
}

static int set(drmaa_job_template_t *jt, const char *name, bool is_vector, const char *const *values,
	       char *diagnosis, size_t diagnosis_len)
{
	struct mu_err err = {0};
	enum dr_attribute attribute = 0;

	if (!jt || !name || !values || (!is_vector && !values[0]))
		return dr_report_null("template, name and value", diagnosis, diagnosis_len);
	int code = dr_attribute_find(name, is_vector, &attribute, &err);

	for (size_t i = 0; !code && values[i]; i++)
		code = dr_attribute_check(attribute, values[i], &err);
	if (code)
		return dr_report(code, &err, diagnosis, diagnosis_len);
	pthread_mutex_lock(&lock);
	dr_list_done(&jt->values[attribute]);
	for (size_t i = 0; values[i]; i++)
		dr_list_add(&jt->values[attribute], values[i]);
	pthread_mutex_unlock(&lock);
	return 0;
}

int drmaa_set_attribute(drmaa_job_template_t *jt, const char *name, const char *value, char *diagnosis,
			size_t diagnosis_len)
{
	return set(jt, name, false, (const char *[]){value, NULL}, diagnosis, diagnosis_len);
}

int drmaa_set_vector_attribute(drmaa_job_template_t *jt, const char *name, const char *values[],
			       char *diagnosis, size_t diagnosis_len)
{
	return set(jt, name, true, values, diagnosis, diagnosis_len);
}

struct dr_values dr_template_values(const drmaa_job_template_t *jt, struct mu_arena *arena)
{
	struct dr_values values;

	pthread_mutex_lock(&lock);
	for (size_t i = 0; i < DR_ATTRIBUTES; i++)
		values.list[i] = dr_list_copy(&jt->values[i], arena);
	pthread_mutex_unlock(&lock);
	return values;
}

int drmaa_get_attribute(drmaa_job_template_t *jt, const char *name, char *value, size_t value_len,
			char *diagnosis, size_t diagnosis_len)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	enum dr_attribute attribute = 0;

	if (!jt || !name || !value)
		return dr_report_null("template, name and buffer", diagnosis, diagnosis_len);
	if (dr_attribute_find(name, false, &attribute, &err))
		return dr_report(err.code, &err, diagnosis, diagnosis_len);
	const char *text = dr_template_values(jt, &arena).list[attribute][0];

	dr_copy_text(value, value_len, text ? text : "");
	return 0;
}

int drmaa_get_vector_attribute(drmaa_job_template_t *jt, const char *name, drmaa_attr_values_t **values,
			       char *diagnosis, size_t diagnosis_len)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	enum dr_attribute attribute = 0;

	if (!jt || !name || !values)
		return dr_report_null("template, name and place for the list", diagnosis, diagnosis_len);
	if (dr_attribute_find(name, true, &attribute, &err))
		return dr_report(err.code, &err, diagnosis, diagnosis_len);
	*values = dr_allocate(sizeof **values);
	for (char **text = dr_template_values(jt, &arena).list[attribute]; *text; text++)
		dr_list_add(&(*values)->list, *text);
	return 0;
}

static int get_names(bool is_vector, drmaa_attr_names_t **names, char *diagnosis, size_t diagnosis_len)
{
	if (!names)
		return dr_report_null("place for the list", diagnosis, diagnosis_len);
	*names = dr_allocate(sizeof **names);
	for (size_t i = 0; i < DR_ATTRIBUTES; i++)
		if (dr_attributes[i].is_vector == is_vector && !dr_attributes[i].is_unsupported)
			dr_list_add(&(*names)->list, dr_attributes[i].name);
	return 0;
}

int drmaa_get_attribute_names(drmaa_attr_names_t **names, char *diagnosis, size_t diagnosis_len)
{
	return get_names(false, names, diagnosis, diagnosis_len);
}

int drmaa_get_vector_attribute_names(drmaa_attr_names_t **names, char *diagnosis, size_t diagnosis_len)
{
	return get_names(true, names, diagnosis, diagnosis_len);
}

/* cli/drmaa/errors.c: see errors.h. */
#include "cli/drmaa/errors.h"

#include <stdio.h>

#include "proto/base/printable.h"

const char *drmaa_strerror(int code)
{
	static const char *const texts[] = {
	    [DRMAA_ERRNO_SUCCESS] = "No error",
	    [DRMAA_ERRNO_INTERNAL_ERROR] = "Internal error",
	    [DRMAA_ERRNO_DRM_COMMUNICATION_FAILURE] = "No controller has answered the request",
	    [DRMAA_ERRNO_AUTH_FAILURE] = "Permission denied",
	    [DRMAA_ERRNO_INVALID_ARGUMENT] = "Invalid argument",
	    [DRMAA_ERRNO_NO_ACTIVE_SESSION] = "There is no session",
	    [DRMAA_ERRNO_NO_MEMORY] = "Out of memory",
	    [DRMAA_ERRNO_INVALID_CONTACT_STRING] = "The contact string does not name the cluster",
	    [DRMAA_ERRNO_DEFAULT_CONTACT_STRING_ERROR] = "The default cluster cannot be used",
	    [DRMAA_ERRNO_NO_DEFAULT_CONTACT_STRING_SELECTED] = "There is no default cluster",
	    [DRMAA_ERRNO_DRMS_INIT_FAILED] = "The session cannot be started",
	    [DRMAA_ERRNO_ALREADY_ACTIVE_SESSION] = "There is already a session",
	    [DRMAA_ERRNO_DRMS_EXIT_ERROR] = "The session cannot be ended",
	    [DRMAA_ERRNO_INVALID_ATTRIBUTE_FORMAT] = "An attribute has the wrong format",
	    [DRMAA_ERRNO_INVALID_ATTRIBUTE_VALUE] = "An attribute has an invalid value",
	    [DRMAA_ERRNO_CONFLICTING_ATTRIBUTE_VALUES] = "The attributes contradict each other",
	    [DRMAA_ERRNO_TRY_LATER] = "The cluster cannot take the job now",
	    [DRMAA_ERRNO_DENIED_BY_DRM] = "The cluster has refused the job",
	    [DRMAA_ERRNO_INVALID_JOB] = "There is no such job",
	    [DRMAA_ERRNO_RESUME_INCONSISTENT_STATE] = "The job cannot be resumed in its state",
	    [DRMAA_ERRNO_SUSPEND_INCONSISTENT_STATE] = "The job cannot be suspended in its state",
	    [DRMAA_ERRNO_HOLD_INCONSISTENT_STATE] = "The job cannot be held in its state",
	    [DRMAA_ERRNO_RELEASE_INCONSISTENT_STATE] = "The job cannot be released in its state",
	    [DRMAA_ERRNO_EXIT_TIMEOUT] = "The time to wait is over",
	    [DRMAA_ERRNO_NO_RUSAGE] = "The job's usage is not known",
	    [DRMAA_ERRNO_NO_MORE_ELEMENTS] = "The list has no more elements",
	};

	return code >= 0 && (size_t)code < sizeof texts / sizeof *texts ? texts[code] : "Unknown error code";
}

/* Galaxy takes INTERNAL_ERROR and INVALID_JOB for a job that has succeeded, and asks again only after
 * DRM_COMMUNICATION_FAILURE. So that is the code for every failure that says nothing about the job. */
static int standard_code(int code)
{
	if (code >= 0)
		return code;
	if (code == MU_EJOBID)
		return DRMAA_ERRNO_INVALID_JOB;
	return code == MU_EPERM ? DRMAA_ERRNO_AUTH_FAILURE : DRMAA_ERRNO_DRM_COMMUNICATION_FAILURE;
}

void dr_copy_text(char *buffer, size_t size, const char *text)
{
	if (buffer && size)
		(void)snprintf(buffer, size, "%s", text);
}

int dr_report(int code, const struct mu_err *err, char *diagnosis, size_t diagnosis_len)
{
	if (code && diagnosis && diagnosis_len) {
		dr_copy_text(diagnosis, diagnosis_len, err->text);
		mu_mask_string(diagnosis); /* Bindings decode it, and the cut may have split a character. */
	}
	return standard_code(code);
}

int dr_report_null(const char *name, char *diagnosis, size_t diagnosis_len)
{
	struct mu_err err = {0};

	mu_fail(&err, DRMAA_ERRNO_INVALID_ARGUMENT, "The %s must not be NULL", name);
	return dr_report(DRMAA_ERRNO_INVALID_ARGUMENT, &err, diagnosis, diagnosis_len);
}

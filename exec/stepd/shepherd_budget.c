/* exec/stepd/shepherd_budget.c: see shepherd_budget.h. */
#include "exec/stepd/shepherd_budget.h"

#include "exec/common/memory_budget.h"

size_t shep_budget_limit_bytes(const struct shep_step *s)
{
	uint64_t allocated_mib = s->order->mem_mib;

	if (!allocated_mib)
		allocated_mib = s->order->memory_bytes >> 20;
	return exe_budget_mib(allocated_mib) << 20;
}

bool shep_budget_allows(struct shep_step *s, size_t bytes)
{
	size_t limit = shep_budget_limit_bytes(s);

	if (s->budget.used_bytes + bytes <= limit - limit / 8)
		return true;
	s->budget.has_refused = true;
	return false;
}

bool shep_budget_charge(struct shep_step *s, size_t bytes)
{
	s->budget.used_bytes += bytes;
	if (s->budget.used_bytes > shep_budget_limit_bytes(s))
		s->budget.is_exceeded = true;
	return !s->budget.is_exceeded;
}

bool shep_budget_store(struct shep_step *s, size_t bytes, size_t old_bytes)
{
	s->budget.stored_bytes += bytes - old_bytes;
	s->budget.used_bytes -= old_bytes;
	return shep_budget_charge(s, bytes);
}

bool shep_budget_recount(struct shep_step *s, size_t buffered_bytes)
{
	s->budget.used_bytes = s->budget.stored_bytes;
	return shep_budget_charge(s, buffered_bytes);
}

bool shep_budget_is_tight(const struct shep_step *s)
{
	return s->budget.used_bytes > shep_budget_limit_bytes(s) / 2;
}

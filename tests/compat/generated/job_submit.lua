-- The submit filter of every generated site. sites.py appends the rule of each case, by job name.
local rules, rule_of = {}, {}

local function is_set(value)
	return value ~= nil and value ~= slurm.NO_VAL and value ~= slurm.NO_VAL16 and value ~= slurm.NO_VAL64
end

function rules.show(job)
	for name in ("min_nodes max_nodes num_tasks min_cpus cpus_per_task ntasks_per_node pn_min_cpus min_mem_per_node " ..
		"min_mem_per_cpu time_limit shared requeue tres_per_job tres_per_node tres_per_task cpus_per_tres mem_per_tres"):gmatch("%S+") do
		if is_set(job[name]) then
			slurm.log_user("filter sees %s=%s", name, (tostring(job[name]):gsub("%.0$", "")))
		end
	end
end

function rules.default_time(job)
	if not is_set(job.time_limit) then
		job.time_limit = 15
		job.comment = "default-time"
	end
end

function rules.default_memory(job)
	if not is_set(job.min_mem_per_node) and not is_set(job.min_mem_per_cpu) and not job.mem_per_tres then
		job.min_mem_per_cpu = 80
	end
end

function rules.cpus_for_gpus(job)
	if (job.tres_per_job or job.tres_per_node) and not is_set(job.cpus_per_task) and not job.cpus_per_tres then
		job.cpus_per_tres = "gres/gpu:3"
	end
end

function rules.whole_nodes(job)
	if is_set(job.min_nodes) and job.min_nodes > 1 then
		job.shared = 0
	end
end

function slurm_job_submit(job, partitions, uid)
	if rule_of[job.name] then
		rule_of[job.name](job)
	end
	return slurm.SUCCESS
end

function slurm_job_modify(change, job, partitions, uid)
	if rule_of[job.name] == rules.default_time and uid ~= 0 and is_set(change.time_limit) and change.time_limit < 15 then
		slurm.log_user("at least 15 minutes")
		return slurm.ESLURM_INVALID_TIME_LIMIT
	end
	return slurm.SUCCESS
end


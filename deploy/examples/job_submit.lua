-- An example of site rules. Copy it next to slurm.conf on every controller, and set JobSubmitPlugins=lua.
local DEFAULT_MINUTES = 60

local function wants_gpus(job)
    for _, field in ipairs { "tres_per_node", "tres_per_job", "tres_per_task", "tres_per_socket" } do
        if (job[field] or ""):find("gpu") then return true end
    end
    return false
end

-- A job may name several partitions.
local function names_gpu_partition(partitions)
    return ("," .. (partitions or "") .. ","):find(",gpu,", 1, true) ~= nil
end

function slurm_job_submit(job_desc, part_list, submit_uid)
    if job_desc.partition == nil and wants_gpus(job_desc) and part_list.gpu then
        job_desc.partition = "gpu"
    end
    if names_gpu_partition(job_desc.partition) and not wants_gpus(job_desc) then
        slurm.log_user("The partition gpu is for jobs that request a GPU.")
        return slurm.ESLURM_INVALID_GRES
    end
    if job_desc.time_limit == slurm.NO_VAL then
        job_desc.time_limit = DEFAULT_MINUTES
        slurm.log_user("No time limit was given; using %d minutes.", DEFAULT_MINUTES)
    end
    return slurm.SUCCESS
end

function slurm_job_modify(job_desc, job_rec, part_list, modify_uid)
    if modify_uid ~= 0 and names_gpu_partition(job_desc.partition) and not wants_gpus(job_rec) then
        slurm.log_user("Job %d requests no GPU.", job_rec.job_id)
        return slurm.ESLURM_INVALID_GRES
    end
    return slurm.SUCCESS
end

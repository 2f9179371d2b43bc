fake_nvml = shared_library('nvidia-ml', '../fake_nvml.c', soversion: '1', include_directories: root_inc, c_args: ['-Wno-missing-prototypes'])
# Commands without sanitizers load it too.
shared_library('cuda', '../fake_cuda.c', soversion: '1', c_args: ['-Wno-missing-prototypes'], override_options: ['b_sanitize=none'])

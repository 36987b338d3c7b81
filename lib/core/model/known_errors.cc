#include "core/model/known_errors.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "core/model/line_pattern.h"

namespace fettle::core {
namespace {

/// Whether a restart can end it.
enum class Cure : std::uint8_t { Curable, Lasting };

struct KnownError {
  const char* kind;
  Cure cure;
  const char* pattern;
  const char* cause;
  const char* advice;
};

// An error stands before those that it can cause: a rank without memory makes NCCL fail.
constexpr std::array kKnownErrors{
    KnownError{
        kCommandLineKind, Cure::Lasting,
        "unrecognized arguments|error: argument |error: invalid argument:|error: unknown "
        "argument|error while handling argument|error: invalid parameter for argument|unknown "
        "flag:|flag provided but not defined|error: unexpected argument|the following arguments "
        "are required|error: invalid value*--|error: ambiguous option",
        "the engine rejects its command line", "correct the flag; an update may have changed it."},
    KnownError{"shared_memory", Cure::Lasting,
               "/dev/shm*no space left|no space left*/dev/shm|error while creating shared memory "
               "segment|insufficient shared memory|insufficient space in /dev/shm",
               "the shared memory is too small",
               "enlarge /dev/shm; a container needs `--shm-size` or `--ipc=host`."},
    KnownError{"disk", Cure::Lasting,
               "no space left on device|disk quota exceeded|not enough space on the disk",
               "a disk is full", "free some space; `df -h` shows where."},
    KnownError{"port", Cure::Curable,
               "address already in use|eaddrinuse|port is already allocated|only one usage of each "
               "socket address",
               "its port is taken",
               "end the process that `ss -ltnp` shows there, or change the port."},
    KnownError{"port", Cure::Curable,
               "couldn't bind http server socket|couldn't bind to server socket",
               "its port is taken, or its address is not this host's",
               "check `ss -ltnp`, and its `--host`."},
    KnownError{"model_access", Cure::Lasting,
               "gatedrepoerror|gated repo|access to model * is restricted", "the model is gated",
               "accept its licence, and give the engine a valid HF_TOKEN."},
    KnownError{"model_access", Cure::Lasting,
               "401 client error*huggingface|403 client error*huggingface|repositorynotfounderror",
               "the model's repository is missing or closed",
               "check the model's name, and the engine's HF_TOKEN."},
    KnownError{
        "model_missing", Cure::Lasting,
        "failed to open gguf file|failed to open*.gguf|hfvalidationerror|repo id must |is not a "
        "local folder and is not a valid model|invalid repository id or local directory|does not "
        "appear to have a file named|localentrynotfounderror|cannot find any model weights|model "
        "'*' not found|model \"*\" not found|no such file*.safetensors|no such file*.gguf",
        "the model is missing or cannot be opened",
        "check its name or path, its mount and its permissions."},
    KnownError{
        "driver", Cure::Lasting,
        "driver/library version mismatch|driver version is insufficient|driver on your system is "
        "too old|unsupported display driver|forward compatibility was attempted|ptx was compiled "
        "with an unsupported toolchain|unsatisfied condition: cuda",
        "the GPU's driver does not match its libraries",
        "reboot if the driver was updated; otherwise install a driver that fits the engine's "
        "CUDA."},
    KnownError{"gpu_unsupported", Cure::Lasting,
               "no kernel image is available|invalid device "
               "function|hiperrornobinaryforgpu|tensilelibrary*for gpu arch|is not compatible with "
               "the current pytorch installation",
               "the engine was not built for this GPU",
               "install a build for the GPU's architecture."},
    KnownError{"gpu_missing", Cure::Curable,
               "fallen off the bus|gpu is lost|no cuda-capable device|no cuda gpus are "
               "available|no hip gpus are available|no rocm-capable device|unable to determine the "
               "device handle|uncorrectable ecc|gpu hang|failed to initialize nvml: unknown "
               "error|found no nvidia driver",
               "the GPU is lost or not visible",
               "check the kernel's log and the engine's access to the device; a lost GPU needs a "
               "reset or a reboot."},
    KnownError{"gpu_lost", Cure::Curable, "devicelost|device_lost|device lost",
               "the engine lost its GPU, as after a timeout of the driver",
               "if it recurs, lower the batch size and check the kernel's log; reset the GPU only "
               "if no start succeeds."},
    KnownError{kGpuMemoryKind, Cure::Curable,
               "cuda out of memory|hip out of memory|xpu out of memory|cuda error: out of "
               "memory|hip error: out of memory|rocm error: out of memory|cuda failure*out of "
               "memory|cudamalloc failed: out of "
               "memory|outofdevicememory|out_of_device_memory|cuda_error_out_of_memory|cublas_"
               "status_alloc_failed|free memory on device*less than|no available memory for the "
               "cache blocks|to allocate cuda0 buffer|to allocate rocm0 buffer|increase "
               "--mem-fraction-static|insufficient "
               "vram|cuda*outofmemory|cudaerrormemoryallocation|hiperroroutofmemory|torch."
               "outofmemoryerror|cuda failed with error out of memory|to allocate "
               "vulkan*buffer|npu out of memory|mps backend out of memory|prefill out of "
               "memory|decode out of memory|cudnn_status_alloc_failed|not enough gpu memory|out of "
               "gpu memory|gpu out of memory",
               "the GPU ran out of memory",
               "free the GPU, or lower the model's size, context or batch."},
    KnownError{"context", Cure::Lasting,
               "larger than the available kv cache|that can be stored in kv cache",
               "the context does not fit into the memory for the cache",
               "lower --max-model-len, or give the engine more memory."},
    KnownError{kHostMemoryKind, Cure::Curable,
               "requires more system memory|std::bad_alloc|cannot allocate memory|can't allocate "
               "memory|killed for lack of memory|out of memory: killed process|node running low on "
               "memory|to allocate cpu buffer|cpu_buffer*failed to allocate|malloc: insufficient "
               "memory|running low on memory|due to memory pressure|_arraymemoryerror|runtime: out "
               "of memory|defaultcpuallocator: not enough|java heap space",
               "the host ran out of memory",
               "free some, raise the engine's limit, or lower the model's size or context."},
    KnownError{"timeout", Cure::Curable, "worker timeout (pid",
               "a worker hung until its server's timeout ended it",
               "if its requests are just long, raise the server's timeout."},
    KnownError{kKilledKind, Cure::Curable,
               "was sent sigkill|signal: killed|exit code -9|exit code: -9|exitcode "
               "-9|exitcode=-9|exit status 137|shutdown with signal 9",
               "a process of the engine was killed, which usually means a lack of memory",
               "check the host's memory and the engine's limit; `journalctl -k` names the kernel's "
               "kills."},
    KnownError{kAnyMemoryKind, Cure::Curable,
               "out of memory|out-of-memory|memoryerror|failed to allocate memory|unable to "
               "allocate|insufficient memory|not enough memory|oom when allocating|memory "
               "allocation of * bytes failed",
               "the engine ran out of memory",
               "free some, or lower the model's size, context or batch."},
    KnownError{
        "open_files", Cure::Curable, "too many open files", "the engine has too many open files",
        "raise its limit (`LimitNOFILE=` or `ulimit -n`); if it recurs, the engine leaks them."},
    KnownError{
        "threads", Cure::Curable,
        "can't start new thread|pthread_create failed|failed to create new os thread",
        "the engine cannot start another thread",
        "raise its limit (`TasksMax=` or `--pids-limit`); if it recurs, the engine leaks them."},
    KnownError{
        "library", Cure::Lasting,
        "error while loading shared libraries|importerror: *cannot open shared object|oserror: "
        "*cannot open shared object|importerror: *undefined symbol|importerror: cannot import "
        "name|symbol lookup error|modulenotfounderror|version `glibc*not found",
        "a library is missing or does not fit the engine",
        "install it, or reinstall the engine with the libraries that it was built for."},
    KnownError{"program_missing", Cure::Lasting,
               "binary not found|executable file not found|: command not found|cannot run *: no "
               "such file|fork/exec *: no such file|exec: *: not found|exec *: no such file",
               "a program that the engine needs was not found",
               "check its path, or reinstall the engine; an update may be incomplete."},
    KnownError{"model_unsupported", Cure::Lasting,
               "unknown model architecture|does not recognize this architecture|model "
               "architectures*are not supported|unknown projector type|unknown pre-tokenizer "
               "type|requires a newer version of ollama|not supported by your version of ollama",
               "the engine does not know this kind of model",
               "update the engine; the model may be newer than it."},
    KnownError{"model_damaged", Cure::Lasting,
               "missing tensor '|wrong number of tensors|data is not within the file bounds|error "
               "while deserializing header",
               "the model's file is damaged or does not fit the engine",
               "download the model again, or update the engine."},
    KnownError{"compile_cache", Cure::Lasting,
               "corrupted compilation artifact|failed to get the hash of the compiled graph|error: "
               "*torch_compile_cache|error: */torchinductor_|error: */.triton/cache",
               "the compile cache may be damaged or out of date",
               "remove it and start again: ~/.cache/vllm/torch_compile_cache, ~/.triton/cache or "
               "/tmp/torchinductor_USER."},
    KnownError{kFatalGpuKind, Cure::Curable,
               "illegal memory access|device-side assert triggered|unspecified launch failure|cuda "
               "error: misaligned address|cuda error: an illegal instruction|launch timed out and "
               "was terminated|cublas_status_execution_failed|memory access fault by gpu",
               "a fatal GPU error has made the process unusable",
               "only a restart helps. If it recurs, look for the request that causes it, and for "
               "an Xid in the kernel's log."},
    KnownError{"context", Cure::Curable,
               "context size has been exceeded|failed to find free space in the kv cache|decode "
               "the batch: kv cache is full",
               "the running requests do not fit into the context together",
               "raise --ctx-size, or lower --parallel."},
    KnownError{"cpu_unsupported", Cure::Lasting,
               "sigill|illegal instruction (core|signal: illegal instruction|python error: illegal "
               "instruction|shutdown with signal 4 ",
               "the engine was not built for this CPU (illegal instruction)",
               "install a build for this CPU, or give the virtual machine the host's CPU type."},
    KnownError{
        "gpu_call", Cure::Curable,
        "cuda error: |rocm error: |hip error: |terminated: cuda error|cuda failed with "
        "error|cublas_status_|cublaserror(|cudnn_status_|cuda unknown error|cuda_error_unknown",
        "a call to the GPU failed",
        "if a restart does not help, check the kernel's log for an Xid, and the versions of "
        "CUDA and cuDNN."},
    KnownError{"nccl", Cure::Curable,
               "nccl "
               "error|ncclsystemerror|ncclinternalerror|ncclremoteerror|ncclunhandledcudaerror|"
               "watchdog caught collective operation timeout",
               "NCCL failed between the GPUs",
               "check the other ranks and /dev/shm; NCCL_DEBUG=INFO shows more."},
    KnownError{
        "timeout", Cure::Curable,
        "watchdog timeout|rpc call to * timed out|engine iteration timed out",
        "a step of the engine hung until its own timeout",
        "if it recurs, look for the request that causes it, and for an Xid in the kernel's log."}};

Texts::const_iterator own_error(std::string_view line, const Texts& own) {
  return std::ranges::find_if(
      own, [&](const auto& one) { return line_matches(lower_case(one.first), line); });
}

}  // namespace

std::optional<std::size_t> rank_of_error(std::string_view line, const Texts& own) {
  if (own_error(line, own) != own.end()) return 0;
  for (std::size_t row = 0; row < kKnownErrors.size(); ++row) {
    if (line_matches(kKnownErrors.at(row).pattern, line)) return row + 1;
  }
  return std::nullopt;
}

Diagnosis diagnose(Diagnosis::Source source, const std::string& line, const Texts& own) {
  Diagnosis found{.source = source, .line = shortened(printable(line), Diagnosis::kTextBytesMax)};
  const std::string lower = lower_case(line);
  if (const auto error = own_error(lower, own); error != own.end()) {
    found.cause = shortened("an error matches `" + error->first + "`", Diagnosis::kTextBytesMax);
    found.advice = shortened(error->second, Diagnosis::kTextBytesMax);
    found.kind = kOwnErrorKind;
  } else if (const auto rank = rank_of_error(lower, {})) {
    const KnownError& known = kKnownErrors.at(*rank - 1);
    found.cause = known.cause;
    found.advice = known.advice;
    found.kind = known.kind;
    found.is_lasting = known.cure == Cure::Lasting;
  }
  return found;
}

}  // namespace fettle::core

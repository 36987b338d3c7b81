#!/usr/bin/env python3
"""Records what /proc shows of a compiler within a process, for each second of its CPU time.

usage: record.py numba|mesa SECONDS [LOOPS] > capture.csv

With LOOPS it compiles one kernel of that size, and without a series of small ones.
It needs the package numba, or Mesa's EGL. Each figure is the difference from the beginning.
"""
import ctypes
import functools
import os
import random
import signal
import sys
import time
from pathlib import Path

IO_COUNTERS = ("rchar", "wchar", "read_bytes", "write_bytes")
EGL_OPENGL_API, EGL_MAJOR, EGL_MINOR, EGL_NONE = 0x30A2, 0x3098, 0x30FB, 0x3038
GL_COMPUTE_SHADER = 0x91B9


def numba_kernel(loops):
    import numba
    import numpy
    source = "def kernel(a, b):\n"
    for _ in range(loops):
        x, y = random.random(), random.random()
        source += "    for i in range(a.size):\n"
        source += f"        b[i] += numpy.exp(a[i] * {x}) if a[i] > {y} else b[i] * {y}\n"
    names = {"numpy": numpy}
    exec(source, names)
    return numba.njit("void(float32[::1], float32[::1])", fastmath=True)(names["kernel"])


@functools.cache
def open_egl():
    os.environ.update(EGL_PLATFORM="surfaceless", MESA_SHADER_CACHE_DISABLE="true",
                      LP_NUM_THREADS="1")
    egl = ctypes.CDLL("libEGL.so.1")
    for function in (egl.eglGetProcAddress, egl.eglGetDisplay, egl.eglCreateContext):
        function.restype = ctypes.c_void_p
    display = ctypes.c_void_p(egl.eglGetDisplay(None))
    egl.eglInitialize(display, None, None)
    egl.eglBindAPI(EGL_OPENGL_API)
    version = (ctypes.c_int * 5)(EGL_MAJOR, 4, EGL_MINOR, 3, EGL_NONE)
    context = ctypes.c_void_p(egl.eglCreateContext(display, None, None, version))
    if not context or not egl.eglMakeCurrent(display, None, None, context):
        sys.exit("Mesa gives no context for OpenGL 4.3")
    return egl


def gl(name, *arguments):
    address = open_egl().eglGetProcAddress(name.encode())
    return ctypes.cast(address, ctypes.CFUNCTYPE(ctypes.c_uint))(*arguments)


def mesa_kernel(loops):
    loop = "for (int i = 0; i < n; i++) { v = v > %f ? exp(v * a[i + k]) : v * %f; a[i + k] += v; }"
    body = "".join(loop % (random.random(), random.random()) for _ in range(loops))
    source = ctypes.c_char_p(b"""#version 430
        layout(local_size_x = 8) in; layout(binding = 0) buffer B { float a[]; }; uniform int n;
        void main() { int k = int(gl_GlobalInvocationID.x); float v = float(k); %s }
        """ % body.encode())
    gl("glUseProgram", gl("glCreateShaderProgramv", GL_COMPUTE_SHADER, 1, ctypes.byref(source)))
    gl("glDispatchCompute", 1, 1, 1)
    gl("glFinish")
    if gl("glGetError"):
        sys.exit("Mesa did not compile the shader")


def sample(pid):
    """One row of the capture, or None once the process has ended."""
    stat, status, io = (Path(f"/proc/{pid}/{name}").read_text()
                        for name in ("stat", "status", "io"))
    fields = dict(line.split(":", 1) for line in (status + io).splitlines())
    if "RssAnon" not in fields:
        return None
    words = stat.split(")")[-1].split()
    cpu = (int(words[11]) + int(words[12])) / os.sysconf("SC_CLK_TCK")
    memory = int(fields["RssAnon"].split()[0])
    return [cpu, memory, int(words[7]), *(int(fields[name]) for name in IO_COUNTERS)]


def record(pid, seconds):
    print("cpu_s", "anon_kib", "minor_faults", *IO_COUNTERS, sep=",")
    first, rows = sample(pid), 0
    while rows <= seconds and (now := sample(pid)):
        if now[0] - first[0] >= rows:
            print(*(round(a - b, 2) for a, b in zip(now, first)), sep=",", flush=True)
            rows += 1
        time.sleep(0.05)


def main(compiler, seconds, loops=0):
    ready, notify = os.pipe()
    if pid := os.fork():
        os.close(notify)
        try:
            if not os.read(ready, 1):
                sys.exit("the first kernel did not compile")
            record(pid, seconds)
        finally:
            os.kill(pid, signal.SIGKILL)
        return
    random.seed(1)
    kernels = [compiler(1)]  # this loads the libraries
    os.write(notify, b".")
    while not loops:
        kernels.append(compiler(random.randint(1, 8)))
    compiler(loops)


if __name__ == "__main__":
    compilers = {"numba": numba_kernel, "mesa": mesa_kernel}
    if len(sys.argv) not in (3, 4) or sys.argv[1] not in compilers:
        sys.exit(__doc__)
    main(compilers[sys.argv[1]], *map(int, sys.argv[2:]))

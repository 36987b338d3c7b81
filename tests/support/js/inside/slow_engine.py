"""Makes the part of an engine that computes slow, or hangs it, while its HTTP threads go on.

Usage: slow_engine.py thread|process PID SECONDS SHARE

For SECONDS it gets SHARE of one core; with SHARE 0 it hangs until it is killed. `thread` holds
only the thread PID, by ptrace; `process` stops the whole process.
"""

import ctypes
import os
import signal
import sys
import time

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_ALL = 0x40000000
POLL_SECONDS = 0.005
LIBC = ctypes.CDLL(None, use_errno=True)


def ptrace(request: int, tid: int, data: int = 0) -> None:
    if LIBC.ptrace(request, tid, None, ctypes.c_long(data)) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def hold_thread(tid: int, seconds: float) -> None:
    ptrace(PTRACE_SEIZE, tid)
    ptrace(PTRACE_INTERRUPT, tid)
    _, status = os.waitpid(tid, WAIT_ALL)
    # If a signal stopped the thread before the interrupt did, the thread gets it afterwards.
    pending = 0 if status >> 16 else os.WSTOPSIG(status)
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0:
        # The parent of a killed process learns of its end only after the tracer.
        if os.waitpid(tid, WAIT_ALL | os.WNOHANG)[0] == tid:
            raise ProcessLookupError
        time.sleep(min(left, 0.2))
    ptrace(PTRACE_DETACH, tid, pending)


def hold_process(pid: int, seconds: float) -> None:
    os.kill(pid, signal.SIGSTOP)
    time.sleep(seconds)
    os.kill(pid, signal.SIGCONT)


def cpu_seconds(stat_file: str) -> float:
    with open(stat_file) as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def main() -> None:
    kind, pid = sys.argv[1], int(sys.argv[2])
    seconds, share = float(sys.argv[3]), float(sys.argv[4])
    hold = hold_thread if kind == "thread" else hold_process
    stat_file = f"/proc/{pid}/task/{pid}/stat" if kind == "thread" else f"/proc/{pid}/stat"
    print("begun", flush=True)
    if share == 0:
        return hold(pid, seconds)
    began, used_before = time.monotonic(), cpu_seconds(stat_file)
    while (elapsed := time.monotonic() - began) < seconds:
        ahead = (cpu_seconds(stat_file) - used_before) / share - elapsed
        if ahead > 0:
            hold(pid, min(ahead, seconds - elapsed))
        time.sleep(POLL_SECONDS)


try:
    main()
except (ProcessLookupError, FileNotFoundError):
    pass  # The engine was ended, which the test sees by itself.

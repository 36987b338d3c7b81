// GPUs for a test: the state file of the NVML double (tests/support/nvml/nvml_double.cc, which lists
// its keys), and a FIFO in the place of the kernel's log.
'use strict';

const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { BIN } = require('./scene.js');

const FOLDER = path.join(BIN, '../lib/nvml-double');
const LIBRARY = path.join(FOLDER, 'libnvidia-ml.so.1');
/** For keys such as `list_error`. */
const NOT_SUPPORTED = 3;

/** The reason to skip a test that needs the double, or false. */
const missing = () =>
  !fs.existsSync(LIBRARY) && 'the NVML double was not built: `./dev deps` fetches nvml.h with micromamba';

const words = (keys) => Object.entries(keys).map(([key, value]) => `${key}=${value}`).join(' ');

class NvmlDouble {
  constructor(folder, count) {
    this.file = path.join(folder, 'nvml.state');
    this.kernelLog = path.join(folder, 'kmsg');
    this.library = {};
    this.gpus = Array.from({ length: count }, (_, index) => ({
      uuid: `GPU-${String(index).repeat(8).slice(0, 8)}-1111-2222-3333-444444444444`,
      pci: `0000:${(0x3b + index).toString(16)}:00`,
    }));
    this.sequence = 0;
    this.write();
    execFileSync('mkfifo', [this.kernelLog]);
    this.log = fs.openSync(this.kernelLog, fs.constants.O_RDWR | fs.constants.O_NONBLOCK);
    /** For fettled. */
    this.env = { LD_LIBRARY_PATH: FOLDER, NVML_DOUBLE_STATE: this.file, FETTLE_KERNEL_LOG: this.kernelLog };
  }

  write() {
    fs.writeFileSync(`${this.file}.new`, [this.library, ...this.gpus].map((keys) => `${words(keys)}\n`).join(''));
    fs.renameSync(`${this.file}.new`, this.file);
  }

  set(index, keys) {
    Object.assign(this.gpus[index], keys);
    this.write();
  }

  /**
   * Replaces a GPU's processes, and sets further `keys`. Each process is `{pid, kind, mib, percent}`, where `kind` is
   * `compute` (the default), `graphics` or `mps`, and a `mib` of null is unknown. The GPU's load and memory are their sums.
   */
  setProcesses(index, processes, keys = {}) {
    const list = (wanted) => processes.filter(({ kind = 'compute' }) => kind === wanted)
      .map(({ pid, mib = 1024, percent = 0 }) => `${pid}:${mib ?? '-'}:${percent}`).join(',');
    this.set(index, { pids: list('compute'), graphics: list('graphics'), mps: list('mps'), ...keys });
  }

  /** Sends an Xid as an event of NVML, and not to the kernel's log. */
  xidEvent(index, code) {
    this.set(index, { xids: [...(this.gpus[index].xids ?? []), code] });
  }

  setLibrary(keys) {
    Object.assign(this.library, keys);
    this.write();
  }

  /** Logs an Xid. `priority` 3 is the kernel's; 11 is what a user's line gets. */
  xid(index, code, text, { pid = 0, secondsAgo = 0, priority = 3 } = {}) {
    const microseconds = Math.max(0, Number(process.hrtime.bigint() / 1000n) - Math.round(secondsAgo * 1e6));
    const who = pid === 0 ? "pid='<unknown>', name=<unknown>" : `pid=${pid}, name=engine`;
    const line = `NVRM: Xid (PCI:${this.gpus[index].pci}): ${code}, ${who}, ${text}`;
    fs.writeSync(this.log, `${priority},${++this.sequence},${microseconds},-;${line}\n`);
  }

  close() {
    fs.closeSync(this.log);
  }
}

module.exports = { NvmlDouble, LIBRARY, NOT_SUPPORTED, missing };

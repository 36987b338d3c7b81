// The kinds of host: what else runs beside the engine, and what NVML shows of it.
'use strict';

/**
 * @typedef {object} Gpu
 * @property {{name: string, kind: 'compute' | 'graphics', mib: number, percent: number}[]} [others] the other programs on it
 * @property {number} [pidOffset] NVML gives the pids of another namespace
 * @property {boolean} [unlisted] NVML lists no process
 *
 * @typedef {object} HostKind
 * @property {number} spin the seconds within which a spinning engine must be ended, once the CPUs are free
 * @property {Gpu} [gpu]
 * @property {number} [busy] for so many seconds from the beginning of the case, the engine waits for a core
 */

/** @type {Record<string, HostKind>} */
const HOSTS = {
  quiet: { spin: 60 },
  desktop: {
    spin: 60,
    gpu: { others: [{ name: 'Xorg', kind: 'graphics', mib: 4, percent: 0 }, { name: 'gnome-shell', kind: 'graphics', mib: 300, percent: 2 }] },
  },
  container: { spin: 130, gpu: { pidOffset: 2_400_000 } },
  unlisted: { spin: 130, gpu: { unlisted: true } },
  shared: { spin: 130, gpu: { others: [{ name: 'other-engine', kind: 'compute', mib: 18_000, percent: 48 }] } },
  busy: { spin: 60, busy: 60 },
};

/** No rival reads a GPU, so its runs on the quiet host stand for the hosts with one. @type {(host: string) => string} */
const hostForRivals = (host) => (HOSTS[host].gpu ? 'quiet' : host);

module.exports = { HOSTS, hostForRivals };

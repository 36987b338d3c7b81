// Sampler: the size of the members that last, and how full their bounded lists are.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { LASTING } = require('./spec.js');

const TICKS_PER_SECOND = 100; // USER_HZ, the unit of /proc/PID/stat, is 100 on Linux
const REST_LOOKS = 10;
const REST_LOOK_MS = 250;
const METRICS = {
  incidents: 'fettle_state_entries{table="incidents"}',
  runs: 'fettle_state_entries{table="runs"}',
  answers: 'fettle_state_entries{table="clients"}',
  log_entries: 'fettle_raft_log_entries',
};
/** A new leader may cut a few entries off a log. Only a compaction takes more than this. */
const CUT_ENTRIES_MAX = 2000;

function usageOf(pid) {
  const proc = (name) => fs.readFileSync(`/proc/${pid}/${name}`, 'utf8');
  const status = proc('status');
  const field = (name) => Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(status)[1]);
  // Fields after the command's name, which may hold blanks (proc(5)): utime is the 12th.
  const stat = proc('stat').split(') ')[1].split(' ');
  return {
    rss_kib: field('VmRSS'),
    memory_kib: field('RssAnon') + field('VmSwap'),
    threads: field('Threads'),
    descriptors: fs.readdirSync(`/proc/${pid}/fd`).length,
    cpu_s: (Number(stat[11]) + Number(stat[12])) / TICKS_PER_SECOND,
  };
}

function folderKib(folder) {
  const size = (name) => fs.statSync(path.join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
  return Math.round(fs.readdirSync(folder).reduce((sum, name) => sum + size(name), 0) / 1024);
}

class Sampler {
  /** `counts()` gives the work done so far. Each sample is added to the CSV `file` at once. */
  constructor(setting, counts, file) {
    Object.assign(this, { setting, counts, file, began: performance.now(), written: false });
    this.samples = Object.fromEntries(LASTING.map((name) => [name, []]));
  }

  #usage(member) {
    return usageOf(this.setting.processes.started.get(member).pid);
  }

  async look(member) {
    const metrics = await this.setting.text(member, '/metrics');
    const sample = {
      member,
      seconds: Math.round((performance.now() - this.began) / 1000),
      ...this.#usage(member),
      disk_kib: folderKib(path.join(this.setting.scene.folder, 'data', member)),
      ...this.counts(),
    };
    for (const [key, name] of Object.entries(METRICS))
      sample[key] = parseFloat(metrics.split(`\n${name} `)[1]);
    const last = this.samples[member].at(-1) ?? { compactions: 0, log_entries: 0 };
    const compacted = last.log_entries - sample.log_entries > CUT_ENTRIES_MAX;
    sample.compactions = last.compactions + Number(compacted);
    this.samples[member].push(sample);
    if (!this.file) return;
    if (!this.written) fs.writeFileSync(this.file, `${Object.keys(sample)}\n`);
    this.written = true;
    fs.appendFileSync(this.file, `${Object.values(sample)}\n`);
  }

  /** By member, some looks at its usage. For a time without load, when every node is up. */
  async atRest() {
    const looks = Object.fromEntries(LASTING.map((name) => [name, []]));
    for (let i = 0; i < REST_LOOKS; i += 1) {
      await this.setting.pass(REST_LOOK_MS);
      for (const name of LASTING) looks[name].push(this.#usage(name));
    }
    return looks;
  }
}

module.exports = { Sampler };

// Run: one soak from start to end: rest, load and faults, rest again, the last checks.
'use strict';

const { Rng } = require('../nemesis/rng.js');
const { EventStream } = require('../../support/js/events.js');
const { Clients } = require('./clients.js');
const { lastChecks } = require('./ending.js');
const { FAULTS } = require('./faults.js');
const { Flaps } = require('./flaps.js');
const { judgeGrowth } = require('./judge.js');
const { Promises } = require('./promises.js');
const { Sampler } = require('./sampler.js');
const { Setting } = require('./setting.js');
const { LASTING } = require('./spec.js');
const { Witness } = require('./witness.js');

/** A link is dropped after 5 s of silence: faults are both shorter and longer than that. */
const FAULT_MS = [1000, 12000];
/** Each has one key. A single writer would not reach its rate on a busy machine. */
const WRITERS = 8;
const READ_EVERY_MS = 1000;
const STREAM_EVERY_MS = 2000;
const TELL_EVERY_MS = 60000;
const SAMPLES = 1000;
const SAMPLE_EVERY_MS = [2000, 60000];
/** Work that a fault held up is made up for, but no more than this much. */
const CATCH_UP_MS = 15000;
const STRICT_FROM_MINUTES = 120;
/** The probe `port` keeps a connection too, and opens it anew only once a minute. */
const SETTLE_MS = 70000;
const SETTLES_FROM_MINUTES = 10;

const clamp = (number, [low, high]) => Math.min(high, Math.max(low, number));

class Run {
  constructor(scene, options, say) {
    Object.assign(this, { options, say, loaded: true, pages: 0, flapPages: 0, members: {} });
    this.rng = new Rng(options.seed);
    this.setting = new Setting(scene, options.nodes);
    this.promises = new Promises(say);
    this.witness = new Witness(this.promises);
    this.flaps = new Flaps(this);
    this.clients = new Clients({ ...this, rng: this.rng.split() });
    this.sampler = new Sampler(this.setting, () => this.counts(), options.samples);
    this.pairs = [...this.setting.targets.pairs];
    this.faults = Object.fromEntries(Object.keys(FAULTS).map((kind) => [kind, 0]));
  }

  counts() {
    const { flaps, witness, pages, clients } = this;
    return { flaps: flaps.done, events: witness.events, pages, ...clients.counts };
  }

  async play() {
    const { setting, sampler, options } = this;
    await setting.start();
    this.#listen();
    const before = await this.#atRest();
    this.say('every node is healthy: load and faults begin');
    await Promise.all([this.#torment(), ...this.#load()]);
    this.say('load and faults are over: the last checks begin');
    await this.flaps.finish();
    await this.promises.progress.guard(() => setting.whole());
    const after = await this.#atRest();
    for (const name of LASTING) {
      this.members[name] = judgeGrowth({
        samples: sampler.samples[name],
        before: before[name],
        after: after[name],
        mustBeStrict: options.minutes >= STRICT_FROM_MINUTES,
      });
    }
    // A flap pages only if a fault keeps Fettle from taking the node out at once.
    const faults = Object.values(this.faults).reduce((sum, count) => sum + count);
    this.promises.progress.check(this.flapPages <= faults, `${this.flapPages} pages for flaps`);
    await lastChecks(this);
  }

  async #atRest() {
    if (this.options.minutes >= SETTLES_FROM_MINUTES) await this.setting.pass(SETTLE_MS);
    return this.sampler.atRest();
  }

  #listen() {
    const { setting, witness } = this;
    for (const name of LASTING)
      new EventStream(setting.group.member(name).apiPort, (event) => witness.event(event)).open();
    setting.ear.onCommand = (command) => {
      setting.ear.commands.length = 0;
      witness.command(command);
    };
    setting.receiver.onDelivery = ({ status, text }) => {
      this.pages += 1;
      if (status === 'firing' && text.includes('flapping-')) this.flapPages += 1;
    };
  }

  #load() {
    const { options, clients } = this;
    const writeMs = (1000 * WRITERS) / options.writes;
    const sampleMs = clamp((options.minutes * 60000) / SAMPLES, SAMPLE_EVERY_MS);
    return [
      this.#every(options.flapEveryMs, () => this.flaps.begin()),
      ...Array.from({ length: WRITERS }, (_, i) =>
        this.#every(writeMs, () => clients.write(`soak/${i}`), CATCH_UP_MS)),
      this.#every(READ_EVERY_MS, () => clients.read()),
      this.#every(STREAM_EVERY_MS, () => clients.stream()),
      this.#every(TELL_EVERY_MS, () => this.#tell()),
      ...LASTING.map((name) => this.#every(sampleMs, () => this.sampler.look(name))),
    ];
  }

  async #every(ms, work, catchUpMs = 0) {
    let due = performance.now();
    while (this.loaded) {
      await this.promises.progress.guard(work);
      due = Math.max(due + ms, performance.now() - catchUpMs);
      await this.setting.pass(due - performance.now(), () => !this.loaded);
    }
  }

  /** One fault at a time. Every kind comes once before any comes again, and at least once. */
  async #torment() {
    const { setting, options, rng } = this;
    const kinds = Object.keys(FAULTS);
    const end = performance.now() + options.minutes * 60000;
    let deck = [];
    for (let number = 0; number < kinds.length || performance.now() < end; number += 1) {
      if (deck.length === 0) deck = rng.shuffled(kinds);
      const kind = deck.pop();
      const ms = rng.int(FAULT_MS[0], clamp(options.faultEveryMs / 2, FAULT_MS));
      const next = Math.min(end, performance.now() + options.faultEveryMs);
      this.say(`fault ${number}: ${kind}`);
      await this.promises.progress.guard(async () => {
        const done = await FAULTS[kind](this, { ms, number, rng: rng.split() });
        if (done === false) this.say('skipped: no pair of nodes has rested long enough');
        else this.faults[kind] += 1;
        await setting.ready();
      });
      await setting.pass(next - performance.now());
    }
    this.loaded = false;
  }

  #tell() {
    const newest = LASTING.map((name) => this.sampler.samples[name].at(-1));
    if (newest.includes(undefined)) return;
    const sizes = newest.map((one) => `${one.member} ${one.memory_kib} KiB, ${one.descriptors} fd`);
    const work = ['flaps', 'writes', 'pages', 'incidents', 'runs', 'events', 'compactions']
      .map((key) => `${newest[0][key]} ${key}`);
    this.say(`${sizes.join('; ')}; ${work.join(', ')}; ${this.promises.failed()} failed checks`);
  }

  figures() {
    const { faults, members, promises } = this;
    const grown = Object.entries(members)
      .flatMap(([name, { why }]) => why.map((problem) => `${name}: ${problem}`));
    const why = [...grown, ...promises.why()];
    const work = { load: this.counts(), pages_for_flaps: this.flapPages };
    return { ...work, faults, members, promises: promises.figures(), why };
  }
}

module.exports = { Run };

// The judge of growth: pure functions from the samples of one member to figures and complaints.
'use strict';

/** The bounds of a member's lists. `writes` stands for the changes that are kept for watchers. */
const BOUNDS = { incidents: 500, runs: 500, events: 8192, answers: 4096, writes: 8192 };
/** Whole cycles from one compaction to the next that the strict judge needs. */
const CYCLES_MIN = 3;
/** Memory that malloc and SQLite's caches move by themselves, whatever the length of the run. */
const NOISE_KIB = 1024;
const NOISE_SHARE = 0.05;
/** Only while the lists fill: the first use of each path, and what each piece of work leaves. */
const ALLOWANCE_KIB = { start: 6144, flap: 48, write: 1.5 };
/** A look at HAProxy or at a port may be under way, also at rest. */
const DESCRIPTORS_NOISE = 2;

function median(numbers) {
  return [...numbers].sort((a, b) => a - b)[numbers.length >> 1];
}

const medianOf = (samples, key) => median(samples.map((sample) => sample[key]));
const unfilled = (sample) => Object.keys(BOUNDS).filter((key) => !(sample[key] >= BOUNDS[key]));

/** The samples of each whole cycle of compaction that began after all lists were full. */
function fullCycles(samples) {
  const full = samples.find((sample) => unfilled(sample).length === 0);
  const cycles = [];
  for (let n = (full?.compactions ?? Infinity) + 1; n < samples.at(-1).compactions; n += 1)
    cycles.push(samples.filter((sample) => sample.compactions === n));
  return cycles;
}

/** The first and the last third of a list. */
function ends(list) {
  const third = Math.ceil(list.length / 3);
  return [list.slice(0, third).flat(), list.slice(-third).flat()];
}

/** Compares whole cycles, so the saw-tooth of the log is no growth. Else it gives an allowance. */
function memoryFigures(samples) {
  const cycles = fullCycles(samples);
  const strict = cycles.length >= CYCLES_MIN;
  const [early, late] = ends(strict ? cycles : samples);
  const more = (key) => medianOf(late, key) - medianOf(early, key);
  const { start, flap, write } = ALLOWANCE_KIB;
  const bound = strict
    ? Math.max(NOISE_KIB, NOISE_SHARE * medianOf(early, 'memory_kib'))
    : start + flap * more('flaps') + write * more('writes');
  return {
    strict,
    not_full: unfilled(samples.at(-1)),
    cycles_kib: cycles.map((cycle) => medianOf(cycle, 'memory_kib')),
    kib: medianOf(late, 'memory_kib'),
    growth_kib: more('memory_kib'),
    bound_kib: Math.round(bound),
    over_flaps: more('flaps'),
    over_writes: more('writes'),
  };
}

/** `before` and `after` are looks at rest. `mustBeStrict`: the run is too long for an allowance. */
function judgeGrowth({ samples, before, after, mustBeStrict }) {
  const memory = memoryFigures(samples);
  const atRest = (key) => ({ before: medianOf(before, key), after: medianOf(after, key) });
  const [descriptors, threads] = [atRest('descriptors'), atRest('threads')];
  const why = [];
  if (memory.growth_kib > memory.bound_kib)
    why.push(`memory grew by ${memory.growth_kib} KiB, the bound is ${memory.bound_kib}`);
  if (mustBeStrict && !memory.strict)
    why.push(`the load was too low: fewer than ${CYCLES_MIN} cycles of compaction had full lists`);
  if (descriptors.after > descriptors.before + DESCRIPTORS_NOISE)
    why.push(`descriptors grew from ${descriptors.before} to ${descriptors.after}`);
  if (threads.after > threads.before)
    why.push(`threads grew from ${threads.before} to ${threads.after}`);
  const [first, last] = [samples[0], samples.at(-1)];
  const cpu = Number(((last.cpu_s - first.cpu_s) / (last.seconds - first.seconds)).toFixed(3));
  return { memory, descriptors, threads, compactions: last.compactions, cpu_share: cpu, why };
}

module.exports = { judgeGrowth };

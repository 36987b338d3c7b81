// Prints the healthy cases of `./dev bench traffic` as C++: the function llm_cases(). The build runs it.
'use strict';

const { CASES } = require('../../bench/traffic/cases.js');
const { shares, shapes } = require('../../bench/traffic/shapes.json');

/** @type {(value: unknown, key?: string) => string} Objects become designated initializers. */
function cpp(value, key) {
  if (value === undefined || Number.isNaN(value)) throw new Error(`the benchmark's cases give no ${key}: adapt ${__filename}`);
  if (Array.isArray(value)) return `{${value.map((part) => cpp(part, key)).join(', ')}}`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  return `{${Object.entries(value).map(([name, part]) => `.${name} = ${cpp(part, name)}`).join(', ')}}`;
}

/** @param {import('../../bench/traffic/cases.js').Case} theCase */
function initializerOf({ name, traffic, machine, speeds, pace, whole, unfit, healthySeconds }) {
  const { requests_per_s, gap_ms, prompt_tokens, output_tokens } = shapes[/** @type {keyof typeof shapes} */ (traffic)];
  const { step, prefill, chunk, slots, kv } = machine;
  return cpp({
    name,
    shape: { requests_per_s, shares, gap_ms, prompt_tokens, output_tokens },
    machine: { step_s: step, prefill, chunk, slots, kv_tokens: kv },
    speeds,
    paces: pace.map(([share, times]) => ({ from_s: share * healthySeconds, times })),
    cycle_s: healthySeconds,
    whole,
    unfit,
  });
}

console.log(`#include "tests/sim/noise/llm_cases.h"

const std::vector<fettle::sim::noise::LlmCase>& fettle::sim::noise::llm_cases() {
  static const std::vector<LlmCase> cases{
${CASES.filter((one) => !one.fault).map(initializerOf).join(',\n')}};
  return cases;
}`);

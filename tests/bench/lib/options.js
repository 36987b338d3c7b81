// The command line of a bench: which of its cases it plays, if it has any, and how often.
'use strict';

const { parseArgs } = require('node:util');

/**
 * {cases, runs, json} and what `take` makes of the bench's own options. `cases`: by name, if it has
 * any. A mistake is told with `usage`, and ends the process with 2.
 */
function readOptions({ usage, cases, own = {}, take = () => ({}) }) {
  try {
    const { values } = parseArgs({
      options: {
        ...(cases && { only: { type: 'string', default: Object.keys(cases).join() } }),
        runs: { type: 'string', default: '1' },
        output: { type: 'string', default: 'text' },
        ...own,
      },
    });
    const whole = (name, low, high) => {
      const number = Number(values[name]);
      if (Number.isInteger(number) && number >= low && number <= high) return number;
      throw new Error(`--${name} is a whole number from ${low} to ${high}`);
    };
    const only = cases && values.only.split(',');
    const unknown = only?.find((name) => !Object.hasOwn(cases, name));
    if (unknown !== undefined) throw new Error(`'${unknown}' is not a case`);
    if (!['text', 'json'].includes(values.output)) throw new Error('--output is text or json');
    const runs = whole('runs', 1, 100);
    return { cases: only, runs, json: values.output === 'json', ...take(values, whole) };
  } catch (error) {
    console.error(`${error.message}\n${usage}`);
    process.exit(2);
  }
}

module.exports = { readOptions };

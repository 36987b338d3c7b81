// The two benchmarks of repair. tests/bench/README.md explains them.
'use strict';

const { playHangs } = require('./heal/hangs.js');
const { playOneSlot } = require('./heal/one_slot.js');

const USAGE = `usage: ./dev bench heal --hangs …      hangs of every kind, behind each load balancer
       ./dev bench heal --one-slot …   long responses and hangs at real engines`;

if (process.argv.includes('--one-slot')) {
  playOneSlot();
} else if (process.argv.includes('--hangs')) {
  playHangs();
} else {
  console.error(USAGE);
  process.exitCode = 2;
}

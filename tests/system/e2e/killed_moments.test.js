// Members killed (kill -9) at moments by chance, from a node's death to past the end of its run of
// five steps: the leader, the host that acts, or the one that is both. Every run ends, and nothing
// is done or told twice, as counted outside Fettle. `MOMENTS=100 SEED=7 node --test FILE` for more
// of it; KEEP=FOLDER keeps what a failed one leaves. A member that is restarted replays the whole
// log, so a new group takes over after some moments (EACH=100: one group for all). STEPS names other
// steps of moments.js.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { Scene } = require('../../support/js/scene.js');
const { playMoments, summary } = require('../../support/js/kills.js');
const { chance, spread } = require('../../support/js/moments.js');

const STEPS = (process.env.STEPS || 'out,one,two,three,tell').split(',');
const MOMENTS = Number(process.env.MOMENTS || 8);
const SEED = Number(process.env.SEED || Date.now() % 1e6);
const EACH = Number(process.env.EACH || 25);
const KEEP = process.env.KEEP;
const SETUP_MS = 90000;
const MOMENT_MS = 15000;

test('members killed at any moment of a run: it ends, and nothing is done twice',
  { timeout: Math.ceil(MOMENTS / EACH) * SETUP_MS + MOMENTS * MOMENT_MS },
  async () => {
    console.log(`seed ${SEED}, ${MOMENTS} moments`);
    const all = spread(chance(SEED), MOMENTS).map((share) => ({ share }));
    const groups = [];
    for (let first = 0; first < MOMENTS; first += EACH) {
      const moments = all.slice(first, first + EACH);
      await Scene.play(async (scene) => {
        groups.push(await playMoments(scene, { steps: STEPS, moments, first, keep: KEEP }));
        assert.deepStrictEqual(groups.at(-1).why, []);
      });
      console.log(`${Math.min(first + EACH, MOMENTS)} of ${MOMENTS} moments`);
    }
    console.log(summary(groups));
  },
);

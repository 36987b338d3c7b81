// Scenes of a bench. SIGINT or SIGTERM ends those that are played; each clears up by itself, and no
// other one begins.
'use strict';

const { Scene } = require('../../support/js/scene.js');

const playing = new Set();
const interruption = new Error('interrupted');
let interrupted = false;

function interrupt() {
  interrupted = true;
  for (const scene of playing) scene.bus.fail(interruption);
}

/** What `body(scene)` gives. */
async function playScene(body) {
  for (const signal of ['SIGINT', 'SIGTERM']) {
    if (!process.listeners(signal).includes(interrupt)) process.on(signal, interrupt);
  }
  if (interrupted) throw interruption;
  let result;
  await Scene.play(async (scene) => {
    playing.add(scene);
    try {
      result = await body(scene);
    } finally {
      playing.delete(scene);
    }
  });
  return result;
}

module.exports = { playScene };

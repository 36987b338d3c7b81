// The trial's story on the built daemon, once: what a user sees by `./dev run --once --balancer haproxy`.
'use strict';

const { test } = require('node:test');
const { STORY_MS, storyHolds } = require('../../support/js/trial_story.js');

test('./dev run --once --balancer haproxy: a model server dies, the traffic moves', { timeout: STORY_MS },
  () => storyHolds('haproxy'));

// The playbooks of etc/playbooks, and their tests.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { runToEnd } = require('../../support/js/processes.js');
const { ROOT } = require('../../support/js/scene.js');

const LIBRARY = path.join(ROOT, 'etc/playbooks');
const SITE = path.join(ROOT, 'etc/site');

const PLAYED_MS = 120000;

const fileOf = (name) => path.join(LIBRARY, `${name}.yaml`);

const names = () =>
  fs.readdirSync(LIBRARY).filter((file) => file.endsWith('.yaml')).map((file) => path.parse(file).name);

/** Plays the tests of this playbook, or of all beside each other. */
const playTests = (fettle, name) => runToEnd(fettle, ['test', SITE, name ? fileOf(name) : LIBRARY], PLAYED_MS);

module.exports = { names, fileOf, playTests };

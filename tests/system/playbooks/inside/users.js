// Users of the host of ./dev playbooks, who ask all the time.
// Usage: node users.js SITE_FOLDER PORT
'use strict';

const path = require('node:path');

const [site, port] = process.argv.slice(2);
const { Bus } = require(path.join(site, 'support/js/wait.js'));
const { Clients } = require(path.join(site, 'detect/clients.js'));

new Clients(new Bus(), Number(port)).start();

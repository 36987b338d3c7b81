// A member on the data directory of a release, in the world as the recording left it.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { Site } = require('./site.js');

const LATER_MS = 60000;
const NODES = 4;
const OUT = ['chat-b', 'chat-c']; // by a person, and by Fettle because it is dead

const readJson = (release, name) => JSON.parse(fs.readFileSync(path.join(release, name), 'utf8'));

/** The site without a member, a minute after the recording. */
async function siteOf(scene, release) {
  const site = await Site.start(scene, ['chat-c']);
  await site.takeOutOfTraffic(OUT);
  site.setClock(Date.parse(readJson(release, 'recording.json').ended_at) + LATER_MS);
  return site;
}

/** Starts the member, and waits until it has probed. Traffic must be as it was. */
async function startAndSettle(site) {
  await site.startMember();
  await site.until('/v1/trends', ({ trends }) => trends.filter((one) => one.took_ms.length > 1).length === NODES);
  await site.until('/v1/nodes', ({ nodes }) => nodes.every((node) => node.opinions.length > 0 && !node.stale));
  await site.untilNoRunIsOpen();
  await site.untilOutOfTraffic(OUT);
}

module.exports = { readJson, siteOf, startAndSettle };

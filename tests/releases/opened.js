// A member on the data directory of a release, in the world as the recording left it.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { Site } = require('./site.js');

const LATER_MS = 60000;

const readJson = (release, name) => JSON.parse(fs.readFileSync(path.join(release, name), 'utf8'));

/** The site without a member, a minute after the recording. `restarted`: HAProxy has every node in traffic. */
async function siteOf(scene, release, { restarted = false } = {}) {
  const recording = readJson(release, 'recording.json');
  const site = await Site.start(scene, ['chat-c'], recording.layout);
  if (!restarted) await site.takeOutOfTraffic(site.layout.out);
  site.setClock(Date.parse(recording.ended_at) + LATER_MS);
  return site;
}

/** Starts the member, and waits until it has probed. Traffic must be as it was. */
async function startAndSettle(site) {
  await site.startMember();
  const count = (await site.get('/v1/nodes')).nodes.length;
  await site.until('/v1/trends', ({ trends }) => trends.filter((one) => one.took_ms.length > 1).length === count);
  await site.until('/v1/nodes', ({ nodes }) => nodes.every((node) => node.opinions.length > 0 && !node.stale));
  await site.untilNoRunIsOpen();
  await site.untilOutOfTraffic(site.layout.out);
}

module.exports = { LATER_MS, readJson, siteOf, startAndSettle };

// The first page of the web UI, left open: its own modules read from the member as they do in a browser.
// Nothing is drawn, so that no browser takes a core from the benchmark.
'use strict';

const load = (/** @type {string} */ name) => import(`../../../lib/api/page/${name}.js`);
const realFetch = globalThis.fetch;

/**
 * One page at a time.
 * @param {import('../../support/js/scene.js').Scene} scene @param {number} api the member's port
 * @returns {Promise<{rounds: number}>} how often it has got the figures, the chart and the requests
 */
async function openPage(scene, api) {
  Object.assign(globalThis, {
    document: { hidden: false },
    sessionStorage: { getItem: () => null },
    fetch: (/** @type {string} */ path, /** @type {RequestInit} */ options) => realFetch(`http://127.0.0.1:${api}/${path}`, options),
  });
  const [{ Live }, { TrafficFeed }, { routeOf }] = await Promise.all(['live', 'traffic_feed', 'model'].map(load));
  const route = routeOf('#/');
  const page = { rounds: 0 };
  const live = new Live(() => route, () => {});
  const feed = new TrafficFeed(() => live.state.fleet && { ...live.state, route }, () => {
    const answers = [...feed.state.lists.values()].filter((one) => !(one instanceof Error));
    if (!feed.state.trafficFails && answers.length === 2) page.rounds += 1;
    scene.bus.changed();
  });
  scene.atEnd(() => [live, feed].forEach((one) => one.stop()));
  live.wake();
  feed.refresh();
  await scene.bus.until('the page shows the traffic', 60000, () => page.rounds > 0);
  return page;
}

module.exports = { openPage };

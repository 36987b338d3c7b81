// A BalancerSite whose alerts go to a receiver of the test.
'use strict';

const { Receiver } = require('../support/js/receiver.js');
const { freePort } = require('../support/js/scene.js');
const { BalancerSite } = require('./site.js');

/** Gives the site, the receiver, and a function that waits for the first alert that fits. */
async function startAlertingSite(scene, kindOf, tokenMs) {
  const [receiver, port] = [new Receiver(scene.bus), await freePort()];
  await receiver.listen(port);
  scene.atEnd(() => receiver.close());
  const site = await BalancerSite.start(scene, kindOf, `receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:${port}/"}
route: {receiver: oncall}
`, tokenMs);
  const alert = async (what, withinMs, fits) => {
    await scene.bus.until(what, withinMs, () => receiver.deliveries.some(fits));
    return receiver.deliveries.find(fits);
  };
  return { site, receiver, alert };
}

module.exports = { startAlertingSite };

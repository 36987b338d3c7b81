// Power cuts at a site of two boxes, under load. One box is the voter and one an agent; each is a SystemdHost with a
// gateway and at least two of the trial's model servers, started with ENGINE_OPTIONS.
//
//   const pager = await startPager(scene, hosts);   // pager.url is the site's webhook
//   await cutEachBox(t, { voter: { host, name: 'gpu1', units }, agent: { … }, port: 8080, alerts: pager.alerts });
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { TRIAL_MODEL } = require('./client.js');
const { eventually } = require('./eventually.js');
const { runToEnd } = require('./processes.js');
const { Users } = require('./users.js');
const { Bus } = require('./wait.js');

/** The 16 tokens of cheap_model.js take 1.8 s, so streams run at each node when the power goes. */
const PACE = { stall_stream_ms: 120 };
const ENGINE_OPTIONS = ['--host', '0.0.0.0', '--faults', '--fault', JSON.stringify(PACE)];
const FIRST_TOKEN_WITHIN_MS = 5000;
const ALERT_WITHIN_MS = 90000;
const PATIENCE_MS = 240000;
const REQUESTS = 15;
const PAGER = { address: '10.78.0.1', port: '8099' };
const CURL = ['curl', '--silent', '--fail', '--noproxy', '*'];

const patiently = (check) => eventually(check, PATIENCE_MS);

/** A webhook receiver that outlives each host: it has a network of its own, with a link to each. */
async function startPager(scene, hosts) {
  const file = scene.write('alerts.jsonl', '');
  const script = path.join(__dirname, 'inside/pager.js');
  const { pid } = scene.processes.start('pager', 'unshare', ['--net', process.execPath, script, PAGER.port, file, '0.0.0.0']);
  const networkOf = (process) => fs.readlinkSync(`/proc/${process}/ns/net`);
  await eventually(() => assert.notStrictEqual(networkOf(pid), networkOf('self')));
  for (const [i, host] of hosts.entries()) {
    const address = `10.78.0.${i + 2}`;
    await runToEnd('nsenter', ['-t', String(pid), '-n', 'sh', '-ec',
      `ip link add host${i} up type veth peer name pager netns ${host.pid}; ip address add ${PAGER.address} peer ${address} dev host${i}`]);
    await host.run('sh', '-ec', `ip address add ${address} peer ${PAGER.address} dev pager; ip link set pager up`);
  }
  const alerts = async () => fs.readFileSync(file, 'utf8').split('\n').slice(0, -1).map((line) => JSON.parse(line));
  return { url: `http://${PAGER.address}:${PAGER.port}/hook`, alerts };
}

class Box {
  /**
   * @param {{host: import('./systemd_host.js').SystemdHost, name: string, units: string[], scopes?: string[]}} box
   *   `units` die with the power and start with it; `scopes`, such as those of containers, only die
   */
  constructor({ host, name, units, scopes = [] }) {
    Object.assign(this, { host, name, units, scopes });
  }

  async ask(...words) {
    return JSON.parse(await this.host.run('fettle', '--output', 'json', ...words));
  }

  /** Whatever its exit code. */
  async doctor() {
    return (await this.host.run('fettle', 'doctor', '--verbose').catch((error) => error.message)).replace(/\s+/g, ' ');
  }

  /** It becomes a black hole: `survivor` gets no reset, and not even ARP tells it that the box is gone. */
  async powerOff(survivor) {
    const { host } = this;
    const mac = (await host.run('cat', '/sys/class/net/eth0/address')).trim();
    await survivor.host.run('ip', 'neighbour', 'replace', host.address, 'lladdr', mac, 'dev', 'eth0', 'nud', 'permanent');
    // A killed scope may be gone before its stop, which systemctl reports with code 5.
    const script = `ip address del ${host.address}/24 dev eth0; date +%s%3N
      systemctl kill --signal=KILL "$@" 2>/dev/null; systemctl stop "$@" || [ $? = 5 ]`;
    return Number(await host.run('sh', '-c', script, 'off', ...this.units, ...this.scopes));
  }

  async powerOn() {
    await this.host.run('ip', 'address', 'add', `${this.host.address}/24`, 'dev', 'eth0');
    await this.host.run('systemctl', 'start', ...this.units);
  }

  /** Streams that its gateway has continued at a peer. */
  async continued() {
    const metrics = await this.host.run(...CURL, '--unix-socket', '/run/fettle/fettle.sock', 'http://localhost/metrics');
    return Number(/^fettle_gateway_saved_total\{.*"continued".*\} (\d+)/m.exec(metrics)[1]);
  }

  /** Its health path stays green. Only a restart ends it. */
  hang(node) {
    return this.host.run(...CURL, '--data', JSON.stringify({ ...PACE, hang: true }), `http://${node.address}/fault`);
  }

  /** The engine itself answers a chat. */
  answers(node) {
    const body = JSON.stringify({ messages: [{ role: 'user', content: 'print(1)' }] });
    return this.host.run(...CURL, '--max-time', '3', '--json', body, `http://${node.address}/v1/chat/completions`)
      .then(() => true, () => false);
  }
}

/** Returns when several requests that began from now on have ended. None may have failed. */
async function untilServed(users) {
  await users.next(REQUESTS, PATIENCE_MS);
  users.assertNoneFailed();
}

/** Runs `body(users)` with users on a box, at its own gateway. Each must get the text that `engine` gave directly. */
async function underLoad(box, port, engine, body) {
  const [host, enginePort] = engine.address.split(':');
  const users = new Users(new Bus(), {
    ...TRIAL_MODEL, port, reference: { host, port: enginePort }, everyMs: 200, silenceMs: 60000,
    system: `{n} ${Date.now()}`, prompt: 'print(1)', tokens: 50, body: { temperature: 0 },
  }, box.host).start();
  try {
    await untilServed(users);
    await body(users);
    await untilServed(users);
  } finally {
    users.stop();
  }
  await users.finish();
  users.assertNoneFailed();
}

/** For a first token, among the requests that began since that Unix time. */
const longestWaitMs = (users, since) =>
  Math.round(Math.max(...users.started(since - performance.timeOrigin).map((one) => one.firstTokenAt - one.at)));

class TwoBoxes {
  /** `timed`: the bounds on times are asserted, so the test must run alone. Else they are only reported. */
  constructor({ voter, agent, port, alerts, timed = true }) {
    Object.assign(this, { voter: new Box(voter), agent: new Box(agent), port, alerts, timed });
  }

  /** All nodes serve, and both gateways can continue a stream. */
  async untilWell() {
    await patiently(async () => {
      const { services, open_incidents: open } = await this.voter.ask('status');
      ({ nodes: this.nodes } = await this.voter.ask('nodes'));
      assert.deepStrictEqual([services[0].serving, open], [this.nodes.length, 0], await this.voter.host.run('fettle', 'status'));
    });
    for (const box of [this.voter, this.agent]) {
      await patiently(async () => assert.match(await box.doctor(), /continues cut streams. It is proven for [^;]*chat/));
    }
  }

  nodesOn(box) {
    return this.nodes.filter((node) => node.host === box.name);
  }

  underLoad(box, body) {
    return underLoad(box, this.port, this.nodesOn(box).at(-1), body);
  }

  /** Returns a function that waits for an alert from now on. */
  async listen() {
    const before = (await this.alerts()).length;
    return (status, pattern) => patiently(async () => {
      const alerts = (await this.alerts()).slice(before);
      const found = alerts.find((one) => one.status === status && pattern.test(one.text));
      assert.ok(found, `no alert is ${status} with ${pattern}: ${JSON.stringify(alerts.map((one) => one.text))}`);
      return found;
    });
  }

  within(t, what, ms, bound) {
    t.diagnostic(`${what} after ${ms} ms`);
    if (this.timed) assert.ok(ms <= bound, `${what} after ${ms} ms`);
  }

  /** Returns the time of the cut, once the survivor has continued the dead box's streams and serves new ones. */
  async cut(box, survivor, load) {
    const continued = await survivor.continued();
    const at = await box.powerOff(survivor);
    await patiently(async () => assert.ok(await survivor.continued() > continued, 'no stream was continued'));
    await untilServed(load);
    return at;
  }

  async loseAgent(t) {
    const { voter, agent } = this;
    await this.underLoad(voter, async (load) => {
      await this.cut(agent, voter, load);
      const [node] = this.nodesOn(voter);
      await voter.hang(node);
      await patiently(async () => assert.ok(await voter.answers(node), `${node.name} is not restarted`));
      await patiently(async () => assert.strictEqual((await voter.ask('status')).services[0].serving, this.nodesOn(voter).length));
      await agent.powerOn();
      await this.untilWell();
      t.diagnostic(`${load.requests.length} requests`);
    });
  }

  async loseVoter(t) {
    const { voter, agent } = this;
    await this.underLoad(agent, async (load) => {
      const untilAlert = await this.listen();
      const at = await this.cut(voter, agent, load);
      const alert = await untilAlert('firing', new RegExp(`${agent.name} has reached no leader.*It still restarts`));
      assert.strictEqual(alert.severity, 'critical');
      this.within(t, 'the alert came', Date.parse(alert.sent_at) - at, ALERT_WITHIN_MS);
      this.within(t, 'the slowest new request had a token', longestWaitMs(load, at), FIRST_TOKEN_WITHIN_MS);

      const [node] = this.nodesOn(agent);
      const hangsAt = Date.now();
      await agent.hang(node);
      const news = await untilAlert('firing', new RegExp(`^${node.name} does not serve.*has reached no leader`));
      t.diagnostic(`the alert of the hang came after ${Date.parse(news.sent_at) - hangsAt} ms: ${news.text}`);
      await untilServed(load);
      await patiently(async () => assert.ok(await agent.answers(node), `${node.name} is not restarted`));
      t.diagnostic(`it was repaired without a leader after ${Date.now() - hangsAt} ms`);

      await voter.powerOn();
      await untilAlert('resolved', new RegExp(`${agent.name} has a leader again`));
      await untilAlert('firing', new RegExp(`${agent.name} had no leader, and restarted ${node.name} at`));
      await this.untilWell();
      t.diagnostic(`${load.requests.length} requests`);
    });
  }
}

/** Runs a subtest of `t` for each box. A failure ends the story. `site`: as TwoBoxes takes it. */
async function cutEachBox(t, site) {
  const boxes = new TwoBoxes(site);
  await boxes.untilWell();
  for (const [title, step] of [
    ["the agent's box loses its power: no request is lost, and a hang at the voter is repaired", boxes.loseAgent],
    ["the voter's box loses its power: the agent serves, and alerts of that and of a hang", boxes.loseVoter],
  ]) {
    let done;
    await t.test(title, (subtest) => (done = step.call(boxes, subtest)));
    await done;
  }
}

module.exports = { Box, ENGINE_OPTIONS, TwoBoxes, cutEachBox, patiently, startPager, underLoad, untilServed };

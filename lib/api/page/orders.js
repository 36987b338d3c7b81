// A person's orders. Each one is confirmed in a dialog that names its target, because the page may
// change under the pointer. Without the role for it, the page shows the command instead.
import { read, write } from './api.js';
import { draw, h } from './dom.js';
import { runsAs } from './model.js';

const TOAST_MS = 8000;
const REASON_MAX = 250; // characters; the API takes 1,024 bytes
let toastTimer;

const mayAct = ({ user }) => ['operator', 'admin'].includes(user?.role);
const newKey = () => `page-${crypto.getRandomValues(new Uint32Array(4)).join('-')}`;

function toast(text) {
  const place = document.getElementById('toast');
  draw(place, h('p', text));
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => draw(place, []), TOAST_MS);
}

const guardLine = ({ operator, reason }) =>
  h('p.ink.bad', `This will ${operator}: ${reason}.`);

function confirmOrder({ verb, question, effect, taken, path, body, isAsShown, guardsAt }, done) {
  const dialog = document.getElementById('dialog');
  const form = h('form', { key: newKey(), onsubmit: send });
  let key = newKey();
  let inDoubt = false;
  let guards = [];
  let isSent = false;
  const show = ({ sending, problem }) => draw(dialog, { ...form, children: [
    h('h2', { id: 'question' }, question),
    h('p.muted', effect),
    h('div', guards.map(guardLine)),
    h('label', 'Reason (optional)', h('input',
      { name: 'reason', maxlength: REASON_MAX, autocomplete: 'off', readonly: inDoubt })),
    h('p.ink.bad', { role: 'alert' }, problem),
    h('div.row.end',
      h('button', { type: 'button', disabled: sending, onclick: () => dialog.close() }, 'Back'),
      h('button.primary', { disabled: sending }, verb))] });
  async function send(event) {
    event.preventDefault();
    const isShown = () => dialog.open && event.target.isConnected;
    isSent = true;
    show({ sending: true });
    try {
      if (!inDoubt && isAsShown && !(await isAsShown())) {
        throw Object.assign(new Error('This has changed. Go back and check it again.'), { status: 409 });
      }
      const { message } = await write(path, { ...body, reason: event.target.elements.reason.value }, key);
      toast(taken ?? message);
      if (isShown()) dialog.close();
    } catch (error) {
      // A 503 says nothing about an earlier try.
      if (error.status !== 503) inDoubt = !error.status || error.status >= 502;
      if (!inDoubt) key = newKey(); // the old key would get the same refusal again
      const problem = inDoubt ? 'No response came, so the result is unknown. Try again.'
        : error.message;
      if (isShown()) show({ problem });
      else toast(`${question} ${problem}`);
    }
    done();
  }
  show({});
  dialog.showModal();
  if (!guardsAt) return;
  const shownForm = dialog.firstElementChild;
  read(guardsAt).then((why) => {
    guards = (why.stop_guards ?? []).filter((one) => one.operator !== 'go' && one.waiver === '--force');
    if (!isSent && shownForm.isConnected) show({});
  }, () => {}); // the order itself is checked too
}

function button(app, order, primary = false) {
  const onclick = () => confirmOrder(order, app.refresh);
  return h('button', { key: order.path, class: primary && 'primary', onclick }, order.verb);
}

export function runOrders(app, { id, awaits, playbook, node, finished_at: finished, step, steps }) {
  if (finished) return null;
  const [verb, word] = awaits === 'approval' ? ['Approve', 'approve'] : ['Resume', 'resume'];
  if (!mayAct(app)) return awaits && h('code', `fettle ${word} ${id}`);
  const target = `run ${id}: ${playbook}${node && ` on ${node}`}?`;
  const left = steps.filter((step) => !step.finished_at).map((step) => step.action);
  return h('div.row',
    awaits && button(app, { verb, question: `${verb} ${target}`, path: `runs/${id}/${word}`,
      isAsShown: async () => (await read(`runs/${id}`)).step === step,
      effect: left.length > 0 && `Steps to come: ${[...new Set(left)].join(', ')}.` }, true),
    button(app, { verb: 'Cancel run', question: `Cancel ${target}`, path: `runs/${id}/cancel`,
      effect: 'The remaining steps will not run.' }));
}

export function incidentOrders(app, { id, acknowledged, resolved_at: resolved }) {
  if (acknowledged || resolved) return null;
  if (!mayAct(app)) return h('code', `fettle ack ${id}`);
  return button(app, { verb: 'Acknowledge', question: `Acknowledge incident ${id}?`,
    path: `incidents/${id}/ack`, effect: 'You are working on it: nobody is alerted for it again.' });
}

export function nodeOrders(app, node) {
  const { name, steered, admin } = node;
  if (!app.user) return h('div.foot', h('a', { href: '#/signin' }, 'Sign in to restart or drain it'));
  if (!mayAct(app)) return null;
  if (node.stop) {
    return h('div.foot', button(app, { verb: 'Start', question: `Start ${name}?`, path: 'start',
      taken: `${name} is starting.`, body: { name }, effect: 'It gets requests again once it is healthy.' }));
  }
  const path = `nodes/${encodeURIComponent(name)}`;
  const service = app.fleet.services.find((one) => one.nodes.some((peer) => peer.name === name));
  const isLast = service?.total === 1;
  // Only `fettle drain --force` takes out the last of several nodes.
  const isRelief = (peer) => peer.name !== name && peer.verdict === 'healthy' && peer.admin === 'in_service';
  const isNeeded = !isLast && service?.serving === 1 && node.verdict !== 'down' && !service.nodes.some(isRelief);
  return h('div.foot',
    (runsAs(node) || node.parts) && button(app, { verb: 'Restart', question: `Restart ${name}?`,
      path: 'restart', body: { names: [name], cut_requests: !steered }, guardsAt: `${path}/why`,
      taken: `Fettle restarts ${name}${steered ? ' once its running requests have ended' : ''}.`,
      effect: steered ? 'Its running requests may finish first.' : 'Its running requests are cut.' }),
    steered && (admin === 'in_service'
      ? !isNeeded && button(app, { verb: 'Drain', question: `Drain ${name}?`, taken: `${name} is leaving traffic.`,
        path: `${path}/${isLast ? 'maintain' : 'isolate'}`, body: isLast ? { until_restored: true } : {},
        effect: `${isLast ? 'No other node serves. ' : ''}It gets no new requests until you restore it.` })
      : button(app, { verb: 'Restore', question: `Restore ${name}?`, path: `${path}/restore`,
        taken: `${name} is returning to traffic.`, effect: 'It gets requests again.' })));
}

export function requestOrders(app, { id, result }) {
  if (!mayAct(app) || !['running', 'waiting', 'rescuing'].includes(result)) return null;
  return button(app, { verb: 'End request', question: `End the request ${id}?`, path: 'requests/end',
    body: { id }, effect: 'Its client gets an error.' });
}

export function rolloutOrders(app, { name, now, waits_for_person: waits }) {
  if (!waits) return null;
  if (!mayAct(app)) return h('code', `fettle rollout resume ${name}`);
  return button(app, { verb: 'Resume', question: `Resume rollout ${name}?`, effect: now,
    isAsShown: async () =>
      (await read('rollouts')).rollouts.some((one) => one.name === name && one.now === now),
    path: `rollouts/${encodeURIComponent(name)}/resume` }, true);
}

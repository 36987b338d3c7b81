// Views describe elements with h(); draw() changes the document only where it differs. So focus,
// selection and a screen reader's place survive a refresh. Data only ever becomes text nodes and
// attribute values, never markup.
import { withoutUpMember } from './words.js';

const SVG_TAGS = new Set(['svg', 'g', 'path', 'rect', 'line', 'circle', 'text']);
const drawn = new WeakMap(); // by element, its last description

function listOf(children) {
  return [children].flat(Infinity)
    .filter((child) => child || child === 0)
    .map((child) => (typeof child === 'object' ? child : withoutUpMember(String(child))));
}

/**
 * h('a.big', {href}, 'text'). The attributes may be left out. `on…` attributes are listeners.
 * An element with a `key` is never reused for another key.
 */
export function h(selector, ...rest) {
  const [tag, ...classes] = selector.split('.');
  const given = rest[0]?.constructor === Object && !rest[0].tag ? rest.shift() : {};
  const { key, ...attributes } = given;
  attributes.class = [...classes, given.class].filter(Boolean).join(' ') || null;
  return { tag, id: `${tag} ${key ?? classes}`, attributes, children: listOf(rest) };
}

function create(wanted) {
  if (typeof wanted === 'string') return document.createTextNode('');
  if (!SVG_TAGS.has(wanted.tag)) return document.createElement(wanted.tag);
  return document.createElementNS('http://www.w3.org/2000/svg', wanted.tag);
}

function update(node, wanted) {
  if (typeof wanted === 'string') {
    if (node.data !== wanted) node.data = wanted;
    return;
  }
  if (drawn.get(node) === wanted) return;
  const before = drawn.get(node)?.attributes ?? {};
  for (const name of Object.keys({ ...before, ...wanted.attributes })) {
    const value = wanted.attributes[name];
    if (value === before[name]) continue;
    if (name.startsWith('on') || name === 'value') node[name] = value ?? null;
    else if (value == null || value === false) node.removeAttribute(name);
    else node.setAttribute(name, value);
  }
  drawn.set(node, wanted);
  draw(node, wanted.children);
}

/** Makes `children` the content of the element `parent`. */
export function draw(parent, children) {
  const spare = new Map();
  for (const node of parent.childNodes) {
    const id = drawn.get(node)?.id ?? node.nodeName;
    if (!spare.has(id)) spare.set(id, []);
    spare.get(id).push(node);
  }
  const wanted = listOf(children);
  const nodes = wanted.map((one) => spare.get(one.id ?? '#text')?.shift() ?? create(one));
  for (const node of [...spare.values()].flat()) node.remove();
  let next = parent.firstChild;
  nodes.forEach((node, i) => {
    update(node, wanted[i]);
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  });
}

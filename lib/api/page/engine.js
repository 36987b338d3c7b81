// A service with one node is one engine: it has its service's name, and the daemon's summary.
import {h} from './dom.js';
import {prose} from './parts.js';

/**
 * @typedef {{condition: string, headline: string, users: string, cause: string, next: string,
 *   to_do: string}} Summary
 * @typedef {{name: string, nodes: {name: string}[], summary?: Summary}} Service
 */

/**
 * The summary as `fettle status` prints it, below its headline.
 * @param {Summary} summary
 * @returns {object[]}
 */
export function summaryLines({users, cause, next, to_do: task}) {
  return [['', users], ['Cause: ', cause], ['Next: ', next], ['To do: ', task]]
      .filter(([, text]) => text)
      .map(([label, text]) => h('p.text', {key: label}, label && h('b', label), prose(text)));
}

/**
 * @param {{services: Service[]}} fleet
 * @param {string} node
 * @returns {Service | undefined} its service, if that has no other node
 */
export const serviceOfOnly = (fleet, node) =>
    fleet.services.find(({nodes}) => nodes.length === 1 && nodes[0].name === node);

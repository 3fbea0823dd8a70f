// The receivers of notifications: how each one fares, and which of them were told of an incident.
import { time } from './clock.js';
import { $, badge, counted, element, marked, sign, update } from './dom.js';

/**
 * @typedef {object} Receiver
 * @property {string} name
 * @property {string} kind
 * @property {number} pending
 * @property {string} [failure]
 * @property {string} [failing_since]
 * @property {string} [last_sent]
 * @typedef {{name: string, state: string}} Delivery Of one incident to one receiver.
 */

/** @type {Record<string, string>} The state of a node whose look each state of a delivery borrows. */
const LOOKS = { delivered: 'up', waiting: 'late', failing: 'down' };

/**
 * @param {string} look
 * @param {string} text
 */
function plainBadge(look, text) {
  const result = badge(look, text);
  result.removeAttribute('title'); // it explains the state of a node
  return result;
}

/**
 * The line that says who was told of an open incident. It is empty if the detector does not know or has no receivers.
 * While the detector has no receivers at all, the style sheet replaces all lines of the class `untold` with one note.
 * @param {{receivers?: Delivery[], unselected?: string[], silenced: boolean}} incident
 * @returns {HTMLElement[]}
 */
export function told({ receivers, unselected = [], silenced }) {
  if (!receivers) return [element('span', { class: 'told untold' })];
  if (silenced && !receivers.length) return [];
  if (!receivers.length) return [element('span', { class: 'told untold' }, sign('late'), ' No one was told: no receiver gets this incident.')];
  const deliveries = receivers.map((delivery) => element('span', {}, 'Alert to ', element('strong', {}, marked(delivery.name)), ' ',
    plainBadge(LOOKS[delivery.state] ?? 'new', delivery.state), ' '));
  const lines = [element('span', { class: 'told' }, ...deliveries)];
  if (!unselected.length) return lines;
  const others = unselected.length > 1 ? ' and other nodes: no receiver gets them.' : ': no receiver gets this node.';
  return [...lines, element('span', { class: 'told untold' }, sign('late'), element('span', {}, ' No one was told of ', marked(unselected[0]), others))];
}

/** @param {Receiver} receiver */
function state({ failure, last_sent: lastSent }) {
  if (failure) return plainBadge('down', 'fails');
  return lastSent ? plainBadge('up', 'works') : plainBadge('new', 'not used yet');
}

/** @param {Receiver} receiver */
function facts({ failure, failing_since: since, last_sent: lastSent, pending }) {
  const waiting = pending ? ` ${counted(pending, 'message')} waiting.` : '';
  if (failure) return [`Since ${time(since)}: `, marked(failure), `.${waiting}`];
  return [lastSent ? `Last delivery at ${time(lastSent)}.${waiting}` : waiting];
}

/** @param {Receiver} receiver */
function row(receiver) {
  return element('li', {}, element('strong', {}, marked(receiver.name)), state(receiver), element('span', { class: 'pale' }, ...facts(receiver)));
}

/**
 * Those that fail are shown above the fleet, and the others below it.
 * @param {{receivers?: Receiver[]}} overview
 */
export function show({ receivers = [] }) {
  document.body.dataset.receivers = receivers.length ? 'some' : 'none';
  const lists = { failing: receivers.filter(({ failure }) => failure), working: receivers.filter(({ failure }) => !failure) };
  for (const [name, list] of Object.entries(lists)) {
    $(`${name}-receivers`).hidden = !list.length;
    update($(`${name}-receivers`).querySelector('ul'), ...list.map(row));
  }
}

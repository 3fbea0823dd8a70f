// The receivers of notifications, and how each one fares.
import { time } from './clock.js';
import { $, badge, counted, element, marked, update } from './dom.js';

/**
 * @typedef {object} Receiver
 * @property {string} name
 * @property {string} kind
 * @property {number} pending
 * @property {string} [failure]
 * @property {string} [failing_since]
 * @property {string} [last_sent]
 */

/** @param {Receiver} receiver */
function state({ failure, last_sent: lastSent }) {
  if (failure) return badge('down', 'fails');
  return lastSent ? badge('up', 'works') : badge('new', 'not used yet');
}

/** @param {Receiver} receiver */
function facts({ failure, failing_since: since, last_sent: lastSent, pending }) {
  const waiting = pending ? ` ${counted(pending, 'message')} waiting.` : '';
  if (failure) return [`Since ${time(since)}: `, marked(failure), `.${waiting}`];
  return [lastSent ? `Last delivery at ${time(lastSent)}.${waiting}` : waiting];
}

/** @param {Receiver} receiver */
function row(receiver) {
  const look = state(receiver);
  look.removeAttribute('title'); // it explains the state of a node
  return element('li', {}, element('strong', {}, marked(receiver.name)), look, element('span', { class: 'pale' }, ...facts(receiver)));
}

/**
 * Those that fail are shown above the fleet, and the others below it.
 * @param {{receivers?: Receiver[]}} overview
 */
export function show({ receivers = [] }) {
  const lists = { failing: receivers.filter(({ failure }) => failure), working: receivers.filter(({ failure }) => !failure) };
  for (const [name, list] of Object.entries(lists)) {
    $(`${name}-receivers`).hidden = !list.length;
    update($(`${name}-receivers`).querySelector('ul'), ...list.map(row));
  }
}

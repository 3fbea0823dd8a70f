// The incident to which a message links.
import { get } from './api.js';
import { time } from './clock.js';
import { $, element, marked, paragraph, update, withQuery } from './dom.js';
import { showList } from './incidents.js';

/**
 * @typedef {import('./incidents.js').Incident} Incident
 * @typedef {{id?: string, subject?: string, at?: string}} Link `at`: when the incident began, in Unix seconds.
 */

const PAGE = 200;
/** By this much, two observers may differ about the time of one incident. */
const MARGIN_MS = 120_000;

/** @type {?AbortController} */
let search = null;

/**
 * The open incidents, and all that ended after a time.
 * @param {number} since
 * @param {AbortSignal} signal
 * @returns {AsyncGenerator<Incident[]>}
 */
async function* incidents(since, signal) {
  const recent = await get('incidents', {}, signal);
  yield [...recent.open, ...recent.closed];
  let cursor;
  do {
    const { closed, next } = await get('incidents', { limit: PAGE, cursor }, signal);
    yield closed;
    cursor = closed.length && Date.parse(closed[0].ended) >= since ? next : null;
  } while (cursor != null);
}

/**
 * A subscriber may have given the incident another id. Then the one about the same subject that began at nearly the same time is meant.
 * @param {Link} link
 * @param {AbortSignal} signal
 */
async function find({ id, subject, at }, signal) {
  const began = Number(at) * 1000 || 0;
  const distance = (/** @type {Incident} */ incident) => Math.abs(Date.parse(incident.began) - began);
  /** @type {Incident[]} */
  const alike = [];
  for await (const page of incidents(began - MARGIN_MS, signal)) {
    const same = page.find((incident) => incident.id === id);
    if (same) return same;
    alike.push(...page.filter((incident) => incident.subject === subject && id?.startsWith(`${incident.kind}-`) && distance(incident) < MARGIN_MS));
  }
  return alike.sort((a, b) => distance(a) - distance(b))[0];
}

/** @param {Link} link */
function absence({ subject, at }) {
  const began = new Date(Number(at) * 1000);
  const sentence = paragraph('This detector does not have that incident. Its history may be shorter, or a subscriber may have found the incident.');
  if (!began.getTime()) return [sentence];
  const period = { from: new Date(began.getTime() - MARGIN_MS).toISOString(), to: new Date(began.getTime() + 10 * MARGIN_MS).toISOString() };
  return [sentence, element('p', {}, 'It was about ', marked(subject ?? 'an unknown subject'), `, and began at ${time(began.toISOString(), { date: true })}. `,
    element('a', { href: withQuery('#history', period) }, 'Show the events of that time'))];
}

export function close() {
  search?.abort();
  search = null;
}

/**
 * Call it again to bring the incident up to date.
 * @param {Link} link
 */
export async function open(link) {
  const list = $('linked-incident');
  if (!search) {
    showList(list, []);
    update($('linked-note'), paragraph('Searching…'));
  }
  close();
  const { signal } = (search = new AbortController());
  try {
    const incident = await find(link, signal);
    signal.throwIfAborted();
    const isNew = !list.children.length;
    showList(list, incident ? [incident] : []);
    if (incident && isNew) list.querySelector('details').open = true;
    update($('linked-note'), ...(incident ? [] : absence(link)));
  } catch (error) {
    if (!signal.aborted) update($('linked-note'), paragraph(`Cannot read the incidents: ${error.message}.`));
  }
}

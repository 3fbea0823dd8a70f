// The availability of one node, and its last outages.
import { Refresher, availability, bar, chosenRange, coverage, legend, rangeButtons, rangeWords, setRange, share } from './bars.js';
import { duration, time } from './clock.js';
import { $, element, update, withQuery } from './dom.js';
import { literally } from './events.js';

const LAST = 5;
const PAUSE_MS = 15_000;
const MARGIN_MS = 60_000;
let name = '';

/**
 * @param {string} term
 * @param {string} value
 */
const figure = (term, value) => element('div', {}, element('dt', {}, term), element('dd', {}, value));

/** @param {{began: string, ended: ?string, seconds: number}} outage */
function outageRow({ began, ended, seconds }) {
  const [from, to] = [Date.parse(began) - MARGIN_MS, Date.parse(began) + seconds * 1000 + MARGIN_MS].map((at) => new Date(at).toISOString());
  return element('li', {}, element('a', { href: withQuery('#history', { from, to, node: literally(name) }) }, time(began, { date: true })), ' ',
    element('span', ended ? {} : { class: 'error' }, ended ? duration(seconds) : `${duration(seconds)} so far`));
}

const refresher = new Refresher(async (signal) => {
  const period = await availability({ node: literally(name), outages: LAST }, signal);
  const { total, nodes: [node] } = period;
  signal.throwIfAborted();
  markRange();
  update($('node-figures'), figure('of the time up', share(total)), figure(total.outages === 1 ? 'suspicion' : 'suspicions', String(total.outages)),
    figure('longest suspicion', total.outages ? duration(total.longest_outage_seconds) : '–'));
  update($('node-bar'), bar(total, period), element('p', { class: 'axis pale' }, element('span', {}, `${rangeWords()} ago`), element('span', {}, 'now')));
  update($('node-coverage'), coverage(period));
  update($('outages'), ...(node?.last_outages.length ? node.last_outages.map(outageRow) : [element('li', { class: 'pale' }, `None in the last ${rangeWords()}.`)]));
  return PAUSE_MS;
});

/** @param {Record<string, string>} parameters Of the address. */
export function open(parameters) {
  name = parameters.name ?? '';
  setRange(parameters.range);
  markRange();
  for (const id of ['node-figures', 'node-bar', 'node-coverage', 'outages']) update($(id));
  if (name.includes('/')) refresher.restart();
}

export const close = () => refresher.stop();
export const tick = () => refresher.tick();

/** @param {{group?: string, node?: string}} event */
export function notice({ group, node }) {
  if (`${group}/${node}` === name) refresher.hurry();
}

const markRange = rangeButtons($('node-range'), () => {
  history.replaceState(null, '', withQuery('#node', { name, range: chosenRange() }));
  markRange();
  refresher.restart();
});
$('node-legend').append(...legend());

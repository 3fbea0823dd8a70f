// The table of the fleet: a row for each group, and below it one for each node, if they are few.
import { get } from './api.js';
import { Refresher, availability, bar, coverage, legend, outages, rangeWords, share } from './bars.js';
import { conditionOf } from './cells.js';
import { duration, now } from './clock.js';
import { $, badge, counted, element, marked, nodeAddress, nodeName, update, updateList } from './dom.js';
import { literally } from './events.js';
import { brief } from './job.js';
import { labelTerm } from './search.js';

/**
 * @typedef {import('./roster.js').Member} Member
 * @typedef {import('./roster.js').Section} Section
 * @typedef {import('./bars.js').Figures} Figures
 * @typedef {object} View
 * @property {Section[]} sections
 * @property {string} codes
 * @property {string} by
 * @property {boolean} hasRows Whether nodes get rows.
 * @property {(search: string) => string} address
 * @property {() => import('./search.js').Selection} selection
 */

/** Above the cells. Each value of a label also costs a request. */
const MAX_SECTIONS = 12;
const MAX_REQUESTS = 24;
const TYPING_MS = 250;
const [ROWS_MS, CELLS_MS] = [15_000, 30_000];

/** @type {?View} */
let view = null;
/** What the detector said last. Nodes are by name, and sections by title. */
let known = { period: null, figures: new Map(), sections: new Map(), nodes: new Map() };
/** @type {WeakMap<Element, unknown[]>} What each row was drawn from. */
const drawn = new WeakMap();

/** @param {Section} section */
const troubled = (section) => section.members.reduce((sum, node) => sum + Number('DSH'.includes(view.codes[node.slot])), 0);

/** @param {Member} node */
const isUp = (node) => ['up', 'late'].includes(conditionOf(view.codes[node.slot]));

/** @param {Member} node */
const isDown = (node) => conditionOf(view.codes[node.slot]) === 'down';

/**
 * Only a node that is down moves up. A mere suspicion is often over before the pointer arrives.
 * @template Item
 * @param {Item[]} items
 * @param {(item: Item) => boolean} hasDown
 */
const downFirst = (items, hasDown) => [...items.filter(hasDown), ...items.filter((item) => !hasDown(item))];

/** Of too many sections, those with the most suspected nodes. */
function listed() {
  if (view.hasRows || view.sections.length <= MAX_SECTIONS) return view.sections;
  const worst = new Set(view.sections.map((section) => ({ section, count: troubled(section) }))
    .sort((a, b) => b.count - a.count).slice(0, MAX_SECTIONS).map(({ section }) => section));
  return view.sections.filter((section) => worst.has(section));
}

/** @param {{group: string, node: string}[]} list */
const byName = (list) => new Map(list.map((each) => [`${each.group}/${each.node}`, each]));

const refresher = new Refresher(async (signal) => {
  const { by, hasRows } = view;
  const { node, label, state, isExact } = view.selection();
  const period = await availability({ node, label, limit: hasRows ? 500 : 0 }, signal);
  const { nodes } = hasRows ? await get('nodes', { node, label, state, fields: 'group,node,since,levels,runs', limit: 1000 }, signal) : { nodes: [] };
  const sections = new Map(isExact && !by ? period.groups.map((group) => [group.group, group]) : []);
  const labelled = isExact && by ? listed().filter(({ value }) => value != null).slice(0, MAX_REQUESTS) : [];
  for (const { title } of labelled) sections.set(title, (await availability({ node, label: [...label, title], limit: 0 }, signal)).total);
  // Availability cannot select by state, so its list may lack nodes of a large fleet.
  const figures = byName(period.nodes);
  const lacking = hasRows && period.count > figures.size ? view.sections.flatMap(({ members }) => members).filter(({ name }) => !figures.has(name)) : [];
  for (const { name } of lacking.slice(0, MAX_REQUESTS)) figures.set(name, (await availability({ node: literally(name) }, signal)).nodes[0]);
  signal.throwIfAborted();
  known = { period, figures, sections, nodes: byName(nodes) };
  show(view);
  return hasRows ? ROWS_MS : CELLS_MS;
});

export const restart = () => refresher.restart(TYPING_MS);
export const close = () => refresher.stop();
export const hurry = () => refresher.hurry();
export const tick = () => view?.sections.length && refresher.tick();

/**
 * @param {Element} part
 * @param {unknown[]} sources
 */
function isOutdated(part, sources) {
  const former = drawn.get(part);
  drawn.set(part, sources);
  return !former || sources.some((source, index) => source !== former[index]);
}

/**
 * @param {HTMLTableRowElement} row
 * @param {Figures} [figures]
 */
function showFigures({ cells }, figures) {
  if (!isOutdated(cells[2], [figures])) return;
  update(cells[2], bar(figures, known.period));
  update(cells[3], figures ? share(figures) : '');
  update(cells[4], outages(figures));
}

/**
 * @param {HTMLTableRowElement} row
 * @param {Section} section
 */
function showSection(row, section) {
  const { title, value, members } = section;
  const term = view.by ? labelTerm(view.by, value ?? '') : `${literally(title).replace(/\s/g, '?')}/*`;
  const name = value == null ? marked(title) : element('a', { href: view.address(term) }, marked(title));
  update(row.cells[0], name, ' ', element('span', { class: 'pale' }, counted(members.length, 'node')));
  const counts = new Map();
  for (const node of members) {
    const condition = isUp(node) ? 'up' : conditionOf(view.codes[node.slot]);
    counts.set(condition, (counts.get(condition) ?? 0) + 1);
  }
  const worst = ['down', 'suspected', 'held', ...(view.hasRows ? [] : ['up', 'new', 'no-timeout', 'paused', 'left'])].find((each) => counts.has(each));
  update(row.cells[1], worst ? badge(worst, counts.get(worst)) : '');
  const figures = known.sections.get(title);
  // The row of a single node says the same, unless others were forgotten.
  showFigures(row, view.hasRows && members.length === 1 && !(figures?.count > 1) ? undefined : figures);
}

/**
 * @param {HTMLTableRowElement} row
 * @param {Member} member
 */
function showNode(row, member) {
  const node = known.nodes.get(member.name);
  const runs = node?.runs ? brief(node.runs) : '';
  if (isOutdated(row.cells[0], [member, runs, view.by, view.address('')])) {
    update(row.cells[0], element('a', { href: nodeAddress(member.name) }, view.by ? nodeName(member.name) : marked(member.node)),
      ...[...member.labels].filter(([name]) => name !== view.by).flatMap(([name, value]) => [' ', element('span', { class: 'label' }, marked(`${name}=${value}`))]),
      runs ? element('small', { class: 'pale runs' }, runs) : '');
  }
  const condition = conditionOf(view.codes[member.slot]);
  if (isOutdated(row.cells[1], [condition, node])) {
    const timeouts = Object.values(node?.levels ?? {}).map((level) => level.threshold_seconds).filter((seconds) => seconds != null);
    const isSuspected = Object.values(node?.levels ?? {}).some((level) => level.state === 'suspected');
    const age = ['down', 'suspected'].includes(condition) && isSuspected && node.since ? (now() - Date.parse(node.since)) / 1000 : 0;
    update(row.cells[1], badge(condition), age >= 60 ? element('span', { class: 'pale' }, ` ${duration(age)}`) : '');
    update(row.cells[5], condition === 'no-timeout' ? 'none yet' : timeouts.length ? duration(Math.min(...timeouts)) : '');
  }
  showFigures(row, known.figures.get(member.name));
}

/** @param {{section?: Section, member?: Member}} item */
const makeRow = ({ section }) => element('tr', { class: section ? 'section' : 'node' }, element('th', { scope: 'row' }),
  ...['condition', 'history', 'share', 'outages', 'timeout'].map((name) => element('td', { class: name })));

/** @param {View} newest */
export function show(newest) {
  view = newest;
  const sections = downFirst(listed(), ({ members }) => members.some(isDown));
  /** @type {{section?: Section, member?: Member}[]} */
  const items = sections.flatMap((section) => [{ section }, ...(view.hasRows ? downFirst(section.members, isDown).map((member) => ({ member })) : [])]);
  const rows = updateList($('rows').querySelector('tbody'), items, ({ section, member }) => (section ? `/${section.title}` : member.name), makeRow);
  items.forEach(({ section, member }, index) => (section ? showSection(rows[index], section) : showNode(rows[index], member)));
  $('table').hidden = !items.length;
  $('rows').classList.toggle('sections', !view.hasRows);
  update($('name-title'), view.hasRows ? 'Node' : view.by ? 'Label' : 'Group');
  update($('bar-title'), element('span', {}, `${rangeWords()} ago`), element('span', {}, 'now'));
  const rest = view.sections.length - sections.length;
  const lacksBars = view.by && (sections.length > MAX_REQUESTS || sections.some(({ value }) => value == null));
  update($('rows-note'), rest ? `The table prefers those with suspected nodes, and leaves out ${rest.toLocaleString('en')} more. ` : '',
    lacksBars ? `Only the first ${MAX_REQUESTS} values of a label have bars. ` : '', known.period ? coverage(known.period) : '');
}

$('bar-legend').append(...legend());

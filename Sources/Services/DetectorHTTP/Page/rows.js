// The table of the fleet: a row for each group, and below it one for each node, if they are few.
import { get } from './api.js';
import { Refresher, availability, bar, coverage, legend, outages, rangeWords, share } from './bars.js';
import { conditionOf, shareOf } from './cells.js';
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
 * @property {boolean} folds Whether a phone shows only the nodes that are down, until the reader unfolds their section.
 * @property {(search: string) => string} address
 * @property {() => import('./search.js').Selection} selection
 * @typedef {{state: string, since?: string, threshold_seconds?: number, effective_phi?: number}} Level
 * @typedef {{levels: Record<string, Level>, expected_seconds?: number, lost?: number, runs?: object}} Details Of a node.
 */

/** Above the cells. Each value of a label also costs a request. */
const MAX_SECTIONS = 12;
const MAX_REQUESTS = 24;
const TYPING_MS = 250;
const [ROWS_MS, CELLS_MS] = [15_000, 30_000];
const PHI_MS = 3000;

/** @type {?View} */
let view = null;
/** What the detector said last. Nodes are by name, and sections by title. */
let known = { period: null, figures: new Map(), sections: new Map(), nodes: new Map() };
/** @type {WeakMap<Element, unknown[]>} What each row was drawn from. */
const drawn = new WeakMap();
/** @type {Map<string, {phi?: number}>} The worst nodes by name, from the overview. */
let worstNodes = new Map();
/** @type {Map<string, {phi?: number}>} The nodes of the rows by name, which are asked for less often. */
let shownNodes = new Map();
/** @type {Set<string>} The titles of the sections that the reader has unfolded. */
const unfolded = new Set();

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

/**
 * @template {{group: string, node: string}} Item
 * @param {Item[]} list
 */
const byName = (list) => new Map(list.map((each) => [`${each.group}/${each.node}`, each]));

const refresher = new Refresher(async (signal) => {
  const { by, hasRows } = view;
  const { node, label, state, isExact } = view.selection();
  const period = await availability({ node, label, limit: hasRows ? 500 : 0 }, signal);
  const { nodes } = hasRows ? await get('nodes', { node, label, state, fields: 'group,node,expected_seconds,lost,levels,runs', limit: 1000 }, signal) : { nodes: [] };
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

const phiRefresher = new Refresher(async (signal) => {
  const { node, label, state } = view.selection();
  /** @type {{nodes: {group: string, node: string, phi?: number}[]}} */
  const { nodes } = await get('nodes', { node, label, state, fields: 'group,node,phi', limit: 1000 }, signal);
  signal.throwIfAborted();
  shownNodes = byName(nodes);
  show(view);
  return PHI_MS;
});

/** @param {{nodes: {group: string, node: string, phi?: number}[]}} overview */
export function setOverview({ nodes }) {
  worstNodes = byName(nodes);
}

export function restart() {
  refresher.restart(TYPING_MS);
  phiRefresher.restart(TYPING_MS);
}

export function close() {
  refresher.stop();
  phiRefresher.stop();
}

export const hurry = () => refresher.hurry();

export function tick() {
  if (!view?.sections.length) return;
  refresher.tick();
  if (view.hasRows && !document.hidden) phiRefresher.tick();
}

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
  if (!isOutdated(cells[4], [figures])) return;
  update(cells[4], bar(figures, known.period));
  update(cells[5], figures ? share(figures) : '');
  update(cells[6], outages(figures));
}

/**
 * The level that would suspect the node first.
 * @param {Details} [node]
 * @returns {Level | undefined}
 */
const firstLevel = (node) => Object.values(node?.levels ?? {}).filter((level) => level.threshold_seconds != null)
  .sort((a, b) => a.threshold_seconds - b.threshold_seconds)[0];

/**
 * The gauge fills while a node is silent. It is full when the timeout has passed, which is when φ reaches the threshold.
 * @param {HTMLTableCellElement} cell
 * @param {string} code The node's character in the cells.
 * @param {number} [phi]
 * @param {number} [threshold]
 */
function showGauge(cell, code, phi, threshold) {
  const figure = phi == null ? '' : Math.min(phi, 999).toFixed(phi < 99 ? 1 : 0);
  if (!isOutdated(cell, [code, figure, threshold])) return;
  const used = shareOf(code);
  if (used == null) return update(cell);
  const words = used < 1 ? `about ${Math.round(100 * used)} % of the timeout used` : 'the timeout has passed';
  const gauge = element('span', { class: `gauge ${conditionOf(code)}`, role: 'img', 'aria-label': words, title: words });
  gauge.style.setProperty('--share', String(used));
  const title = threshold == null ? 'φ' : `φ; the threshold is ${threshold.toFixed(1)}`;
  update(cell, gauge, element('span', { class: 'present-phi', title }, figure));
}

/**
 * The shortest and the longest of some durations.
 * @param {number[]} seconds
 */
const span = (seconds) => [...new Set([duration(Math.min(...seconds)), duration(Math.max(...seconds))])].join(' to ');

/**
 * The timeouts of some nodes, and below them what they mostly depend on.
 * @param {Member[]} members
 * @returns {(string | HTMLElement)[]}
 */
function timeouts(members) {
  /** @type {Details[]} */
  const nodes = members.map(({ name }) => known.nodes.get(name)).filter(firstLevel);
  if (!nodes.length) return [];
  const range = span(nodes.map((node) => firstLevel(node).threshold_seconds));
  const senders = nodes.filter((node) => node.expected_seconds != null && !node.runs);
  if (!senders.length) return [range];
  const lost = senders.reduce((sum, node) => sum + (node.lost ?? 0), 0);
  const rhythm = ` every ${span(senders.map((node) => node.expected_seconds))}${lost ? `, ${lost.toLocaleString('en')} missed` : ''}`;
  return [range, element('small', { title: 'The interval, and the heartbeats that have not arrived since the start of the node' }, rhythm)];
}

/**
 * The text beside the state: how long a suspicion has lasted.
 * @param {Member} member
 * @param {string} condition
 */
function remark({ name }, condition) {
  if (!['down', 'suspected'].includes(condition)) return '';
  /** @type {Level[]} */
  const levels = Object.values(known.nodes.get(name)?.levels ?? {});
  const began = Math.min(...levels.filter(({ state }) => state === 'suspected').map(({ since }) => Date.parse(since)));
  const age = (now() - began) / 1000;
  return age >= 60 ? ` ${duration(age)}` : '';
}

/** @param {string} title */
function foldButton(title) {
  const button = element('button', { type: 'button', class: 'fold', 'aria-label': `Nodes of ${title}`, 'aria-expanded': unfolded.has(title) });
  button.onclick = () => {
    if (!unfolded.delete(title)) unfolded.add(title);
    button.setAttribute('aria-expanded', unfolded.has(title)); // so `update` keeps this button, and its focus
    show(view);
  };
  return button;
}

/**
 * @param {HTMLTableRowElement} row
 * @param {Section} section
 */
function showSection(row, section) {
  const { title, value, members } = section;
  const term = view.by ? labelTerm(view.by, value ?? '') : `${literally(title).replace(/\s/g, '?')}/*`;
  const name = value == null ? marked(title) : element('a', { href: view.address(term) }, marked(title));
  update(row.cells[0], view.folds ? foldButton(title) : '', name, ' ', element('span', { class: 'pale' }, counted(members.length, 'node')));
  const counts = new Map();
  for (const node of members) {
    const condition = isUp(node) ? 'up' : conditionOf(view.codes[node.slot]);
    counts.set(condition, (counts.get(condition) ?? 0) + 1);
  }
  const worst = ['down', 'suspected', 'held', 'up', 'new', 'no-timeout', 'paused', 'left'].find((each) => counts.has(each));
  update(row.cells[1], worst ? badge(worst, counts.get(worst)) : '');
  const codes = members.map(({ slot }) => view.codes[slot]);
  showGauge(row.cells[2], codes.reduce((nearest, code) => ((shareOf(code) ?? 0) > (shareOf(nearest) ?? 0) ? code : nearest)));
  update(row.cells[3], ...(view.hasRows ? timeouts(members) : []));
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
  const words = remark(member, condition);
  if (isOutdated(row.cells[1], [condition, words])) update(row.cells[1], badge(condition), element('span', { class: 'pale' }, words));
  const phi = node?.runs ? undefined : (worstNodes.get(member.name) ?? shownNodes.get(member.name))?.phi;
  showGauge(row.cells[2], view.codes[member.slot], phi, firstLevel(node)?.effective_phi);
  if (isOutdated(row.cells[3], [condition, node])) {
    update(row.cells[3], ...(condition === 'no-timeout' ? ['none yet'] : timeouts([member])));
  }
  showFigures(row, known.figures.get(member.name));
}

/** @param {{section?: Section, member?: Member}} item */
const makeRow = ({ section }) => element('tr', { class: section ? 'section' : 'node' }, element('th', { scope: 'row' }),
  ...['condition', 'phi', 'timeout', 'history', 'share', 'outages'].map((name) => element('td', { class: name })));

/** @param {View} newest */
export function show(newest) {
  view = newest;
  const sections = downFirst(listed(), ({ members }) => members.some(isDown));
  /** @type {{section?: Section, member?: Member, isFolded?: boolean}[]} */
  const items = sections.flatMap((section) => {
    const members = view.hasRows ? downFirst(section.members, isDown) : [];
    const isFolded = view.folds && !unfolded.has(section.title);
    return [{ section }, ...members.map((member) => ({ member, isFolded: isFolded && !isDown(member) }))];
  });
  const rows = updateList($('rows').querySelector('tbody'), items, ({ section, member }) => (section ? `/${section.title}` : member.name), makeRow);
  items.forEach(({ section, member }, index) => (section ? showSection(rows[index], section) : showNode(rows[index], member)));
  items.forEach(({ isFolded = false }, index) => rows[index].classList.toggle('folded', isFolded));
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

// The nodes of the fleet, and which of them the address asks for. Few get rows, and many get cells.
import { chosenRange, rangeButtons, setRange } from './bars.js';
import { FREE, conditionOf } from './cells.js';
import { $, badge, counted, element, nodeAddress, onSubmit, update, withQuery } from './dom.js';
import * as fleet from './fleet.js';
import * as rows from './rows.js';
import { Search } from './search.js';

/**
 * @typedef {import('./search.js').FleetNode & {slot: number}} Member
 * @typedef {{title: string, value?: string, members: Member[]}} Section `value`: of the label, if its members have one.
 */

const MAX_ROWS = 300;
/** So many rows fit on the screen of a phone. */
const MAX_UNFOLDED = 5;
const MAX_LABEL_NAMES = 50;
const NO_LABELS = new Map();
const field = /** @type {HTMLInputElement} */ ($('search'));
const grouping = /** @type {HTMLSelectElement} */ ($('by'));

/** @type {Member[]} By slot. */
const nodes = [];
/** @type {Set<string>} */
const labelNames = new Set();
/** @type {?Member[]} Null after new names. */
let sorted = null;
/** @type {Member[]} */
let found = [];
/** @type {?Section[]} Null after new names, or another grouping. */
let sections = null;
let codes = '';
/** The label that makes the sections; empty for groups. */
let by = '';
let search = new Search('');
let isPlanned = false;

/**
 * With its length before each number, node-9 comes before node-10.
 * @param {string} text
 */
const natural = (text) => text.replace(/\d+/g, (digits) => String.fromCharCode(47 + digits.length) + digits);

/** @param {[number, string, Record<string, string>?][]} names */
export function setNames(names) {
  for (const [slot, name, labels] of names) {
    const [group, node] = name.split('/');
    nodes[slot] = { slot, name, group, node, order: natural(name), labels: labels ? new Map(Object.entries(labels).sort()) : NO_LABELS };
    for (const label in labels) if (labelNames.size < MAX_LABEL_NAMES) labelNames.add(label);
  }
  sorted = sections = null;
  showChoices();
}

/** @param {string} newest */
export function setCells(newest) {
  codes = newest;
  plan();
}

/** @param {Record<string, string>} parameters Of the address. */
export function open(parameters) {
  field.value = parameters.q ?? '';
  by = parameters.by ?? '';
  setRange(parameters.range);
  apply();
}

export const { close, hurry, setOverview, tick } = rows;

function showChoices() {
  const names = [...new Set([...labelNames, by])].filter(Boolean).sort();
  update(grouping, element('option', { value: '' }, 'group'), ...names.map((name) => element('option', { value: name }, `label ${name}`)));
  grouping.value = by;
}

/** @param {string} q */
const address = (q) => withQuery('#fleet', { q, by, range: chosenRange() });

function apply() {
  search = new Search(field.value);
  sections = null;
  showChoices();
  rows.restart();
  plan();
}

/** Without a new entry in the history of the tab for each key. */
function change() {
  by = grouping.value;
  history.replaceState(null, '', address(field.value));
  apply();
}

function plan() {
  if (!isPlanned) requestAnimationFrame(draw);
  isPlanned = true;
}

/** @returns {Section[]} Nodes without the label come last. */
function divide() {
  /** @type {Map<string | undefined, Member[]>} */
  const members = new Map();
  for (const node of found) {
    const value = by ? node.labels.get(by) : node.group;
    if (members.has(value)) members.get(value).push(node);
    else members.set(value, [node]);
  }
  return [...members].map(([value, list]) => ({
    title: !by ? value : value == null ? `without ${by}` : `${by}=${value}`, value, members: list, order: value == null ? '\uffff' : natural(value),
  })).sort((a, b) => (a.order < b.order ? -1 : 1));
}

function showCounts() {
  /** @type {Record<string, number>} */
  const counts = { down: 0, suspected: 0, held: 0, new: 0, 'no-timeout': 0, up: 0, paused: 0, left: 0 };
  for (const code of codes) if (code !== FREE) counts[conditionOf(code) === 'late' ? 'up' : conditionOf(code)]++;
  update($('counts'), ...Object.entries(counts).filter(([, count]) => count)
    .map(([condition, count]) => element('li', {}, element('a', { href: address(condition) }, badge(condition, count)))));
  return Object.values(counts).reduce((a, b) => a + b);
}

function draw() {
  isPlanned = false;
  sorted ??= nodes.filter(Boolean).sort((a, b) => (a.order < b.order ? -1 : 1));
  const matching = sorted.filter((node) => (codes[node.slot] ?? FREE) !== FREE && search.matches(node, codes[node.slot]));
  if (!sections || matching.length !== found.length || matching.some((node, index) => node !== found[index])) {
    found = matching;
    sections = divide();
    rows.hurry();
  }
  const total = showCounts();
  const hasRows = found.length <= MAX_ROWS;
  $('fleet').hidden = !total;
  $('map').hidden = hasRows;
  $('no-match').hidden = found.length > 0;
  update($('found'), `${found.length < total ? `${found.length.toLocaleString('en')} of ` : ''}${counted(total, 'node')}`);
  markRange();
  const folds = hasRows && !field.value.trim() && found.length > MAX_UNFOLDED;
  rows.show({ sections, codes, by, hasRows, folds, address, selection: () => search.selection(found) });
  if (!hasRows) fleet.show(sections, codes);
}

const markRange = rangeButtons($('fleet-range'), change);
field.oninput = grouping.onchange = change;
onSubmit($('find'), () => {
  draw();
  if (found.length === 1) location.hash = nodeAddress(found[0].name);
  else if (found.length > MAX_ROWS) fleet.focus();
  else /** @type {?HTMLElement} */ ($('rows').querySelector('.node a'))?.focus();
});

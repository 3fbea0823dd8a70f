// Elements and their texts. Strings from the detector become text nodes, and never markup.

export const $ = (id) => document.getElementById(id);

function fill(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.append(...children);
  return node;
}
export const element = (tag, attributes = {}, ...children) => fill(document.createElement(tag), attributes, children);
export const shape = (tag, attributes = {}, ...children) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

/** Replaces only the children that differ, so that focus and selection stay, and screen readers repeat nothing. */
export function update(parent, ...children) {
  children.forEach((child, index) => {
    const [present, node] = [parent.childNodes[index], typeof child === 'string' ? new Text(child) : child];
    if (!present) parent.append(node);
    else if (!present.isEqualNode(node)) present.replaceWith(node);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

/** Gives a list one child for each item. The child of a known key is kept. Returns the children. */
export function updateList(list, items, keyOf, make) {
  const [known, keys, focused] = [new Map(), items.map(keyOf), document.activeElement];
  const wanted = new Set(keys);
  for (const child of [...list.children]) {
    if (wanted.has(child.dataset.key)) known.set(child.dataset.key, child);
    else child.remove();
  }
  const children = items.map((item, index) => {
    const child = known.get(keys[index]) ?? fill(make(item), { 'data-key': keys[index] }, []);
    if (list.children[index] !== child) list.insertBefore(child, list.children[index]);
    return child;
  });
  if (focused !== document.activeElement) focused.focus({ preventScroll: true });
  return children;
}

const KEEP_HEIGHT_MS = 60_000;

/**
 * Lets a part of the page grow at once, but shrink only after a minute. So text that comes and goes does not move what is below it.
 * The part gives up its space at once if the reader clicks in it or opens another view, if it is hidden, or if its width changes.
 * @param {HTMLElement} part The only child of an element of the class `steady`.
 */
export function keepHeight(part) {
  const frame = part.parentElement;
  let width = 0;
  let height = 0;
  let timer = 0;
  function fit() {
    clearTimeout(timer);
    timer = 0;
    width = part.offsetWidth;
    height = part.offsetHeight;
    frame.style.minHeight = '';
    frame.style.minHeight = `${frame.offsetHeight}px`;
  }
  part.addEventListener('click', fit);
  addEventListener('hashchange', fit);
  new ResizeObserver(() => {
    if (part.offsetWidth !== width || part.offsetHeight >= height) fit();
    else timer ||= setTimeout(fit, KEEP_HEIGHT_MS);
  }).observe(part);
}

export function onSubmit(form, action) {
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    action(Object.fromEntries(new FormData(form)));
  });
}

/** Leaves out parameters without a value, and repeats those with a list. */
export function withQuery(path, parameters = {}) {
  const query = new URLSearchParams(Object.entries(parameters)
    .flatMap(([name, values]) => [values].flat().filter((value) => (value ?? '') !== '').map((value) => [name, value]))).toString();
  return query ? `${path}?${query}` : path;
}

const codePoint = (character) => `U+${character.codePointAt(0).toString(16).toUpperCase().padStart(4, '0')}`;
// Invisible characters, blanks other than the usual one, and usual blanks at an end of a name or after another blank.
// A slash ends the group in a name. In a URL it ends nothing.
const DECEPTIVE = /([\p{Cc}\p{Cf}\p{Default_Ignorable_Code_Point}]|[^\P{Z} ]|(?<=^| |(?<!:\/\/\S*)\/) | (?=$|\/))/u;

/** A policy has no blanks. A line may end after its commas, and so need not end within a word. */
const breakable = (text) => text.split(/(?<=,)(?=[a-z])/).flatMap((part, index) => (index ? [element('wbr'), part] : part));

/** Text from a peer, in which everything is marked that could make two names look alike. */
export function marked(text) {
  const parts = text.split(DECEPTIVE).flatMap((part, index) => (index % 2 ? element('mark', {}, codePoint(part)) : breakable(part)));
  if (text !== text.normalize()) parts.push(element('mark', { title: 'Other bytes look the same' }, 'not NFC'));
  return element('bdi', { dir: 'ltr' }, ...parts);
}

export const nodeAddress = (name) => withQuery('#node', { name });
export function nodeName(name) {
  const [group, node] = name.split('/');
  return element('span', {}, marked(group), '/', marked(node));
}
export const nodeLink = (name) => element('a', { href: nodeAddress(name) }, nodeName(name));

const SIGNS = { down: '✕', suspected: '!', held: '◆', paused: '‖', up: '✓', trusted: '✓', late: '▲', 'no-timeout': '?' };
const WORDS = { 'no-timeout': 'no timeout yet', up: 'trusted' };
const MEANINGS = {
  new: 'The node is expected, and has not been heard yet.',
  left: 'The node said goodbye.',
  down: 'The node has stayed suspected, and has an incident.',
  suspected: 'The node exceeded a timeout. It has no incident yet.',
  late: 'A heartbeat is missing, but the timeout has not passed.',
  held: 'Many nodes fell silent at once, so the detector delays its verdict.',
  'no-timeout': 'The interval of the node is unknown, so Phi cannot tell when it is late.',
};
export const sign = (state) => element('span', { class: 'sign', 'aria-hidden': true }, SIGNS[state] ?? '•');
/** `text` replaces the word for the state, and a number counts it. */
export function badge(state, text) {
  const word = WORDS[state] ?? state;
  return element('span', { class: `state ${state}`, ...(MEANINGS[state] && { title: MEANINGS[state] }) }, sign(state), ' ',
    typeof text === 'number' ? `${text.toLocaleString('en')} ${state === 'no-timeout' ? 'with ' : ''}${word}` : text ?? word);
}

export const paragraph = (text, attributes = {}) => element('p', attributes, marked(text));
export const counted = (count, noun) => `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;

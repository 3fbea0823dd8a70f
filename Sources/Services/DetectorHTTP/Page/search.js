// What the text in the search field means. A node must match each of its terms.
import { conditionOf } from './cells.js';

/**
 * @typedef {{name: string, group: string, node: string, labels: Map<string, string>, order: string}} FleetNode
 * @typedef {{node?: string, label: string[], state?: string, isExact: boolean}} Selection
 *   Parameters of the API that select at least the nodes of a search. `isExact`: and no others, even without `state`.
 */

/** For each word, the conditions of cells that it finds, and the state in the API that covers them. */
const STATES = new Map(Object.entries({
  up: { conditions: ['up', 'late', 'no-timeout'] },
  trusted: { conditions: ['up', 'late', 'no-timeout'] },
  late: { conditions: ['late'] },
  'no-timeout': { conditions: ['no-timeout'] },
  suspected: { conditions: ['suspected', 'down'], state: 'suspected' },
  down: { conditions: ['down'], state: 'suspected' },
  ...Object.fromEntries(['held', 'paused', 'new', 'left'].map((state) => [state, { conditions: [state], state }])),
}));
const MAX_PATTERN_BYTES = 257;
const MAX_LABELS = 15;

/** @param {string} text */
const escaped = (text) => text.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&');

/**
 * As fnmatch(3), in which no wildcard stands for the slash between group and name.
 * @param {string} pattern
 */
function expression(pattern) {
  const source = pattern.replace(/\*+|\?|\[!?[^\]]+\]|\\?./gs, (part) => {
    if (part[0] === '*') return '[^/]*';
    if (part === '?') return '[^/]';
    return part[0] === '[' && part.length > 1 ? part.replace(/^\[!/, '[^') : escaped(part.at(-1));
  });
  try {
    return new RegExp(`${pattern.includes('/') ? '^' : '/'}${source}$`, 's');
  } catch {
    return /$./; // a range that runs backwards matches nothing
  }
}

/** @param {string} word */
const inAnyCase = (word) => word.replace(/\\/g, '\\\\').replace(/[a-z]/g, (letter) => `[${letter}${letter.toUpperCase()}]`);

/**
 * The term that finds the nodes with a label.
 * @param {string} name
 * @param {string} value
 */
export const labelTerm = (name, value) => `${name}=${/\s/.test(value) ? `"${value}"` : value}`;

export class Search {
  /** @param {string} text Such as `web/* rack=2 down`. Quotes keep blanks in a term. */
  constructor(text) {
    /** @type {{name: string, value: string}[]} */
    this.labels = [];
    /** @type {{conditions: string[], state?: string}[]} */
    this.states = [];
    /** @type {{text: string, expression: RegExp}[]} */
    this.patterns = [];
    /** @type {string[]} In lower case. */
    this.words = [];
    for (const [quoted] of text.matchAll(/(?:[^\s"]|"[^"]*"?)+/g)) {
      const term = quoted.replaceAll('"', '');
      const [, name, value] = /^([^=]+)=(.*)$/s.exec(term) ?? [];
      if (name) this.labels.push({ name, value });
      else if (STATES.has(quoted)) this.states.push(STATES.get(quoted));
      else if (/[*?[]/.test(term)) this.patterns.push({ text: term, expression: expression(term) });
      else if (term) this.words.push(term.toLowerCase());
    }
  }

  /**
   * @param {FleetNode} node
   * @param {string} code Its cell.
   */
  matches(node, code) {
    return this.states.every(({ conditions }) => conditions.includes(conditionOf(code)))
      && this.labels.every(({ name, value }) => (value ? node.labels.get(name) === value : node.labels.has(name)))
      && this.patterns.every((pattern) => pattern.expression.test(node.name))
      && this.words.every((word) => node.name.toLowerCase().includes(word));
  }

  /**
   * @param {FleetNode[]} found The nodes that match.
   * @returns {Selection}
   */
  selection(found) {
    const patterns = [...this.patterns.map(({ text }) => text), ...this.words.map((word) => {
      if (word.includes('/') || found.every(({ node }) => node.toLowerCase().includes(word))) return `*${inAnyCase(word)}*`;
      return found.every(({ group }) => group.toLowerCase().includes(word)) ? `*${inAnyCase(word)}*/*` : null;
    })];
    const node = patterns.find((pattern) => pattern && new TextEncoder().encode(pattern).length <= MAX_PATTERN_BYTES);
    return {
      node,
      label: this.labels.slice(0, MAX_LABELS).map(({ name, value }) => (value ? `${name}=${value}` : name)),
      state: this.states[0]?.state,
      isExact: !this.states.length && patterns.length === (node ? 1 : 0) && this.labels.length <= MAX_LABELS,
    };
  }
}

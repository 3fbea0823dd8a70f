// One cell for each node, on a canvas. All lengths are in the pixels of the device.
import { LEGEND, colour, describe, sprites } from './cells.js';
import { $, counted, element, marked, nodeAddress, nodeName, update } from './dom.js';

const MAX_HEADINGS = 40;
const MAX_ENLARGED = 300;
const canvas = $('cells');
const context = canvas.getContext('2d');

let sections = [];
let codes = '';
let layout, selected;
let isPlanned = false;

export function show(newSections, newCodes) {
  if (newSections !== sections) layout = null;
  [sections, codes] = [newSections, newCodes];
  draw();
}

export function focus() {
  select(0);
  canvas.focus();
}

function plan() {
  if (!isPlanned) requestAnimationFrame(draw);
  isPlanned = true;
}

/** Each section is a block with a heading. If there are too many for that, a free cell separates them. */
function arrange() {
  const [scale, width] = [devicePixelRatio, Math.floor(canvas.clientWidth * devicePixelRatio)];
  const nodes = sections.flatMap(({ members }) => members);
  const slots = nodes.map(({ slot }) => slot);
  const hasHeadings = sections.length <= MAX_HEADINGS;
  const pitch = Math.max(2, Math.floor(Math.min(26 * scale, Math.sqrt((width * 420 * scale) / (slots.length + sections.length + 1)))));
  const columns = Math.max(1, Math.floor(width / pitch));
  const [xs, ys, headings] = [[], [], []];
  let [top, column] = [0, 0];
  for (const { title, members } of sections) {
    if (hasHeadings) {
      top += Math.ceil(column / columns) * pitch + Math.round((headings.length ? 28 : 20) * scale);
      column = 0;
      headings.push({ text: `${marked(title).textContent} · ${counted(members.length, 'node')}`, y: top - 6 * scale });
    }
    for (let rest = members.length; rest > 0; rest--, column++) {
      xs.push((column % columns) * pitch);
      ys.push(top + Math.floor(column / columns) * pitch);
    }
    if (!hasHeadings) column++;
  }
  Object.assign(canvas, { width, height: slots.length ? ys.at(-1) + pitch : 1 });
  const size = pitch < 4 ? pitch : pitch - Math.ceil(pitch / 12);
  const pixels = Object.fromEntries(Object.entries(sprites(size)).map(([code, image]) => [code, new Uint32Array(image.data.buffer)]));
  const enlarged = size < 8 * scale ? sprites(Math.round(10 * scale)) : null;
  return { nodes, slots, xs, ys, pitch, size, pixels, enlarged, headings, image: new ImageData(width, canvas.height) };
}

/** Copies pixels: a call of the canvas for each of 100,000 cells would take longer than a frame. */
function paint({ slots, xs, ys, size, pixels, enlarged, image }) {
  const [target, width, unusual] = [new Uint32Array(image.data.buffer), image.width, []];
  for (let index = 0; index < slots.length; index++) {
    const code = codes[slots[index]];
    const sprite = pixels[code];
    for (let y = 0, start = ys[index] * width + xs[index]; y < size; y++, start += width) {
      for (let x = 0; x < size; x++) target[start + x] = sprite[y * size + x];
    }
    if (code === 'D' || code === 'S' || code === 'H') unusual.push(index);
  }
  context.putImageData(image, 0, 0);
  if (!enlarged || unusual.length > MAX_ENLARGED) return;
  for (const index of unusual) {
    const sprite = enlarged[codes[slots[index]]];
    context.putImageData(sprite, xs[index] - (sprite.width - size) / 2, ys[index] - (sprite.width - size) / 2);
  }
}

function draw() {
  isPlanned = false;
  if (!canvas.clientWidth) return;
  layout ??= arrange();
  paint(layout);
  const ink = colour('--text');
  Object.assign(context, { font: `${13 * devicePixelRatio}px system-ui`, fillStyle: ink, strokeStyle: ink, lineWidth: 2 * devicePixelRatio });
  for (const { text, y } of layout.headings) context.fillText(text, 0, y);
  const index = layout.slots.indexOf(selected);
  if (index >= 0) context.strokeRect(layout.xs[index] - 1, layout.ys[index] - 1, layout.size + 2, layout.size + 2);
  update($('cell'), ...(index < 0 ? [] : [nodeName(layout.nodes[index].name), `: ${describe(codes[selected])}`]));
}

function drawLegend() {
  const images = sprites(32);
  $('legend').replaceChildren(...LEGEND.map(([samples, words]) => {
    const sample = element('canvas', { width: 36 * samples.length, height: 32, 'aria-hidden': true });
    [...samples].forEach((code, index) => sample.getContext('2d').putImageData(images[code], 36 * index, 0));
    return element('li', {}, sample, words);
  }));
}

function select(index) {
  if (selected !== layout?.slots[index]) plan();
  selected = layout?.slots[index];
}
function open() {
  const node = layout?.nodes[layout.slots.indexOf(selected)];
  if (node) location.hash = nodeAddress(node.name);
}

function point({ offsetX, offsetY }) {
  const [x, y] = [offsetX * devicePixelRatio, offsetY * devicePixelRatio];
  select(layout?.ys.findIndex((top, index) => top <= y && y < top + layout.pitch && layout.xs[index] <= x && x < layout.xs[index] + layout.pitch));
}

/** The index of the cell to which a key moves. */
function neighbour(key, index) {
  const { xs, ys } = layout;
  const inRow = (y) => ys.findLastIndex((top, other) => top === y && (xs[other] <= xs[index] || ys[other - 1] !== y));
  switch (key) {
    case 'ArrowLeft': return Math.max(0, index - 1);
    case 'ArrowRight': return Math.min(xs.length - 1, index + 1);
    case 'ArrowUp': return inRow(ys.findLast((y) => y < ys[index]) ?? ys[0]);
    case 'ArrowDown': return index < 0 ? 0 : inRow(ys.find((y) => y > ys[index]) ?? ys[index]);
    case 'Home': return 0;
    case 'End': return xs.length - 1;
    default: return null;
  }
}

canvas.onpointermove = point;
canvas.onclick = (event) => {
  point(event);
  open();
};
canvas.onkeydown = (event) => {
  if (event.key === 'Enter') return open();
  const index = layout && !event.altKey ? neighbour(event.key, layout.slots.indexOf(selected)) : null;
  if (index == null) return;
  event.preventDefault();
  select(index);
};

function restyle() {
  layout = null;
  drawLegend();
  draw();
}
addEventListener('resize', restyle);
for (const query of ['print', '(prefers-color-scheme: dark)']) matchMedia(query).addEventListener('change', restyle);
drawLegend();

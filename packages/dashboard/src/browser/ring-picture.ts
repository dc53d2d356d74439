/**
 * Draws the ring. The outer band gives each node an arc for its share of the replicas, with a thin line for its load.
 * The inner band is the hash space, coloured by leader. Angles are in turns, clockwise from the top.
 */
import type { KeyReplicas, NodeSummary, Replica, DashboardSnapshot } from '../model.ts';
import { htmlElement, type View } from './elements.ts';
import { rateText } from './formatting.ts';

const LOAD_RADIUS = 173;
const NODE_BAND = { inner: 136, outer: 166 };
const LABEL_RADIUS = (NODE_BAND.inner + NODE_BAND.outer) / 2;
const HASH_BAND = { inner: 112, outer: 128 };
const COLOURS = 8;

/** A generous width of one character of a label. */
const CHARACTER_WIDTH = 7.5;

interface Arc {
  readonly node: NodeSummary;
  readonly index: number;
  readonly from: number;
  readonly to: number;
}

/** The class that gives a node its colour. */
export function nodeColourClass(index: number): string {
  return `colour-${index % COLOURS}`;
}

export function ringPicture(snapshot: DashboardSnapshot, found: KeyReplicas | undefined): View {
  const { nodes, leaders, self } = snapshot;
  const arcs = arcsOf(nodes);
  const replicaOn = ({ node }: Arc): Replica | undefined =>
    found?.replicas.find((one) => (one.node ?? self) === node.name);
  const up = nodes.filter(({ state }) => state !== 'down').length;
  const label = `Picture of the ring, with ${up} of ${nodes.length} nodes up. The table of nodes has the figures.`;
  return htmlElement(
    'svg',
    { class: found ? 'picture located' : 'picture', viewBox: '-180 -180 360 360', role: 'img', 'aria-label': label },
    htmlElement('g', 'partitions', ...partitionBands(leaders)),
    ...arcs.map((arc) => nodeArc(arc, replicaOn(arc))),
    found ? keyLines(found.position, arcs.filter(replicaOn)) : centre(nodes, up),
  );
}

function arcsOf(nodes: readonly NodeSummary[]): Arc[] {
  const replicas = nodes.reduce((sum, node) => sum + node.replicas, 0);
  // A node without replicas, such as one that is joining, still gets room for its name.
  const weightOf = (node: NodeSummary): number => Math.max(node.replicas, replicas / nodes.length / 5);
  const total = nodes.reduce((sum, node) => sum + weightOf(node), 0);
  const gap = Math.min(0.004, 0.04 / nodes.length);
  let end = 0;
  return nodes.map((node, index) => {
    const from = end;
    end += weightOf(node) / total;
    return { node, index, from: from + gap, to: end - gap };
  });
}

function partitionBands(leaders: readonly number[]): View[] {
  const paths = new Map<number, string>();
  let from = 0;
  for (const [at, leader] of leaders.entries()) {
    if (leaders[at + 1] === leader) continue;
    const to = (at + 1) / leaders.length;
    paths.set(leader, (paths.get(leader) ?? '') + band(HASH_BAND, from, to - 0.15 / Math.max(leaders.length, 64)));
    from = to;
  }
  return Array.from(paths, ([leader, d]) =>
    htmlElement('path', { class: leader < 0 ? 'leaderless' : nodeColourClass(leader), d }),
  );
}

function nodeArc({ node, index, from, to }: Arc, replica: Replica | undefined): View {
  const { name, state, load } = node;
  const middle = (from + to) / 2;
  // In the lower half the label runs anticlockwise, so that it is not upside down.
  const labelPath = middle > 0.25 && middle < 0.75 ? line(LABEL_RADIUS, to, from) : line(LABEL_RADIUS, from, to);
  const room = (2 * Math.PI * LABEL_RADIUS * (to - from)) / CHARACTER_WIDTH;
  const label = labelsOf(node, replica).find(({ length }) => length <= room) ?? '';
  return htmlElement(
    'g',
    `node ${nodeColourClass(index)} ${state === 'down' ? 'down' : ''} ${replica ? 'lit' : ''}`,
    htmlElement('title', '', `${name}: ${state}`),
    htmlElement('path', { class: 'share', d: band(NODE_BAND, from, to) }),
    htmlElement('path', { class: 'track', d: line(LOAD_RADIUS, from, to) }),
    load &&
      htmlElement('path', { class: 'load', d: line(LOAD_RADIUS, from, from + (to - from) * Math.min(1, load.cores)) }),
    htmlElement('path', { id: `label-${index}`, d: labelPath, fill: 'none' }),
    htmlElement(
      'text',
      { dy: '0.35em' },
      htmlElement('textPath', { href: `#label-${index}`, startOffset: '50%' }, label),
    ),
  );
}

/** The possible labels of an arc, longest first. */
function labelsOf({ name, state, load }: NodeSummary, replica: Replica | undefined): string[] {
  // The last digits of a stamp are enough to see whether replicas agree.
  const stamp = replica && /^\S+:\d*(\d{5}) /.exec(replica.held)?.[1];
  const rate = load && `${rateText(load.commandsPerSecond)}/s`;
  const details = stamp ? [`version …${stamp}`, `…${stamp}`] : [state === 'up' ? rate : state];
  return [...details.flatMap((detail) => (detail ? [`${name} · ${detail}`] : [])), name, `…${name.slice(-4)}`];
}

function centre(nodes: readonly NodeSummary[], up: number): View {
  const commands = nodes.reduce((sum, { load }) => sum + (load?.commandsPerSecond ?? 0), 0);
  return htmlElement(
    'g',
    'centre',
    htmlElement('text', { class: 'total', y: 0 }, rateText(commands)),
    htmlElement('text', { y: 22 }, 'commands per second'),
    nodes.length > 1 && htmlElement('text', { y: 42 }, `${up} of ${nodes.length} nodes up`),
  );
}

/** Marks the key in the hash space, and joins it to its replicas. */
function keyLines(position: number, arcs: readonly Arc[]): View {
  const [x, y] = pointAt((HASH_BAND.inner + HASH_BAND.outer) / 2, position);
  const lines = arcs.map(({ node, index, from, to }) => {
    const d = `M${x} ${y}Q0 0 ${pointAt(NODE_BAND.inner, (from + to) / 2).join(' ')}`;
    return htmlElement('path', { class: `${nodeColourClass(index)} ${node.state === 'down' ? 'down' : ''}`, d });
  });
  return htmlElement('g', 'key', ...lines, htmlElement('circle', { cx: x, cy: y, r: 8 }));
}

function band({ inner, outer }: typeof NODE_BAND, from: number, to: number): string {
  return `${line(outer, from, to)}L${line(inner, to, from).slice(1)}Z`;
}

/** The path of a circular arc, which runs anticlockwise if `to` is less than `from`. */
function line(radius: number, from: number, to: number): string {
  const flags = `${Number(Math.abs(to - from) > 0.5)} ${Number(to > from)}`;
  return `M${pointAt(radius, from).join(' ')}A${radius} ${radius} 0 ${flags} ${pointAt(radius, to).join(' ')}`;
}

function pointAt(radius: number, turns: number): [x: string, y: string] {
  const angle = 2 * Math.PI * turns;
  return [(radius * Math.sin(angle)).toFixed(2), (-radius * Math.cos(angle)).toFixed(2)];
}

/** The charts of the last hour. Pointing at one shows the figures of that time in all of them. */
import { sizeText } from '@torc/base/quantity-text';
import { h } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import UPlot from 'uplot';
import type { ChartMark, ChartSample } from '../model.ts';
import { card, htmlElement, type View } from './elements.ts';
import {
  timeOfDayText,
  compactNumberText,
  latencyText,
  percentText,
  rateText,
  UNKNOWN_VALUE_TEXT,
} from './formatting.ts';

const HEIGHT = 112;

/** The time axis of a node that has just started grows from this length to an hour. */
const MIN_SPAN_MS = 60_000;

/** Samples that are further apart are not joined, because the node was stopped in between. */
const MAX_GAP_MS = 15_000;

/** Right padding in pixels: half the width of a time label, so that a label at the end of the axis is not clipped. */
const LABEL_OVERHANG = 26;

/** The number of marks that are listed below the charts. Older ones are only drawn. */
const LISTED_MARKS = 8;

const MARK_TONES: Readonly<Record<ChartMark['kind'], string>> = { down: 'critical', up: 'ok', change: 'busy' };

interface Metric {
  readonly field: Exclude<keyof ChartSample, 'timeMs'> | 'hitRate';
  readonly title: string;
  readonly scope: string;
  readonly text: (value: number) => string;
  readonly axisText: (value: number) => string;
  /** The steps between the labels of the value axis, if they are not decimal. */
  readonly steps?: number[];
  /** The end of the value axis, if it is fixed. */
  readonly max?: number;
}

const BYTES = {
  text: sizeText,
  axisText: (bytes: number) => sizeText(bytes).replace('.0', ''),
  steps: Array.from({ length: 50 }, (_, power) => 2 ** power),
};

const TOTAL = { scope: 'all nodes', text: rateText, axisText: compactNumberText };

const METRICS: readonly Metric[] = [
  { field: 'commandsPerSecond', title: 'Commands/s', ...TOTAL },
  { field: 'p99Ms', title: 'p99 latency', scope: 'slowest node', text: latencyText, axisText: latencyText },
  { field: 'errorsPerSecond', title: 'Errors/s', ...TOTAL },
  { field: 'clients', title: 'Clients', ...TOTAL },
  { field: 'hitRate', title: 'Hit rate', scope: 'of reads', text: percentText, axisText: percentText, max: 1 },
  { field: 'evictionsPerSecond', title: 'Evictions/s', ...TOTAL },
  { field: 'diskBytes', title: 'Disk', scope: 'largest node', ...BYTES },
  { field: 'memoryBytes', title: 'Memory', scope: 'largest node', ...BYTES },
];

interface ChartProps {
  readonly metric: Metric;
  readonly samples: readonly ChartSample[];
  readonly marks: readonly ChartMark[];
}

export function historyChartsCard(samples: readonly ChartSample[], allMarks: readonly ChartMark[]): View {
  const sinceMs = samples[0]?.timeMs;
  const marks = allMarks.filter(({ timeMs }) => timeMs >= (sinceMs ?? Infinity));
  const items = marks
    .slice(-LISTED_MARKS)
    .map(({ timeMs, kind, text }) =>
      htmlElement('li', MARK_TONES[kind], htmlElement('span', 'muted', timeOfDayText(timeMs)), ' ', text),
    );
  return card(
    'history',
    'Last hour',
    sinceMs === undefined ? '' : `Since ${timeOfDayText(sinceMs)}`,
    htmlElement('div', 'charts', ...METRICS.map((metric) => h(Chart, { metric, samples, marks }))),
    items.length > 0 && htmlElement('ul', { class: 'marks', 'aria-label': 'Marked events' }, items),
  );
}

function Chart({ metric, samples, marks }: ChartProps): View {
  const drawn = useRef(marks);
  drawn.current = marks;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(null);
  const [pointedMs, setPointedMs] = useState<number>();
  useEffect(() => {
    const target = box.current as HTMLDivElement;
    const hooks: UPlot.Hooks.Arrays = {
      setCursor: [({ cursor, data }) => setPointedMs(data[0][cursor.idx ?? -1])],
      draw: [(self) => drawMarks(self, drawn.current)],
    };
    const created = new UPlot({ ...optionsOf(metric, target), hooks }, [[], []], target);
    const observer = new ResizeObserver(() => created.setSize({ width: target.clientWidth, height: HEIGHT }));
    observer.observe(target);
    plot.current = created;
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData(seriesOf(samples, metric)), [samples]);
  const pointed = samples.find(({ timeMs }) => timeMs === pointedMs);
  const shown = pointed ?? samples.at(-1);
  const value = shown === undefined ? null : valueOf(shown, metric);
  const peak = Math.max(0, ...samples.map((sample) => valueOf(sample, metric) ?? 0));
  return htmlElement(
    'div',
    `chart ${metric.field}`,
    htmlElement('h3', '', metric.title),
    htmlElement(
      'p',
      '',
      htmlElement('strong', '', value === null ? UNKNOWN_VALUE_TEXT : metric.text(value)),
      htmlElement('span', 'muted', pointed ? `at ${timeOfDayText(pointed.timeMs)}` : metric.scope),
    ),
    htmlElement('div', {
      ref: box,
      class: 'plot',
      role: 'img',
      'aria-label': `Chart of the last hour. Peak: ${metric.text(peak)}`,
    }),
  );
}

function valueOf(sample: ChartSample, { field }: Metric): number | null {
  if (field !== 'hitRate') return sample[field];
  const reads = sample.hitsPerSecond + sample.missesPerSecond;
  return reads === 0 ? null : sample.hitsPerSecond / reads;
}

/** Draws a dashed line for each mark. A mark that is newer than the last sample is drawn at the end of the axis. */
function drawMarks(plot: UPlot, marks: readonly ChartMark[]): void {
  const { ctx, bbox, root } = plot;
  ctx.save();
  ctx.lineWidth = devicePixelRatio;
  ctx.setLineDash([3 * devicePixelRatio, 2 * devicePixelRatio]);
  for (const { timeMs, kind } of marks) {
    const x = Math.round(Math.min(plot.valToPos(timeMs, 'x', true), bbox.left + bbox.width)) + 0.5;
    ctx.strokeStyle = getComputedStyle(root).getPropertyValue(`--${MARK_TONES[kind]}`);
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
  }
  ctx.restore();
}

function seriesOf(samples: readonly ChartSample[], metric: Metric): UPlot.AlignedData {
  const points = samples.flatMap((sample, at): [timeMs: number, value: number | null][] => {
    const followsGap = sample.timeMs - (samples[at - 1] ?? sample).timeMs > MAX_GAP_MS;
    const point: [number, number | null] = [sample.timeMs, valueOf(sample, metric)];
    return followsGap ? [[sample.timeMs - 1, null], point] : [point];
  });
  return [points.map(([timeMs]) => timeMs), points.map(([, value]) => value)];
}

function optionsOf(metric: Metric, target: HTMLElement): UPlot.Options {
  // The colours are read at each drawing, so that they follow a change between light and dark.
  const colour =
    (name: string, opacity = '') =>
    (): string =>
      getComputedStyle(target).getPropertyValue(name) + opacity;
  const axis = {
    stroke: colour('--muted'),
    font: `11px ${getComputedStyle(target).fontFamily}`,
    ticks: { show: false },
    gap: 4,
  };
  const timeLabels: UPlot.Axis.Values = (_plot, times, _axis, _space, stepMs) =>
    times.map((timeMs) => timeOfDayText(timeMs).slice(0, stepMs < 60_000 ? 8 : 5));
  return {
    width: target.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [8, LABEL_OVERHANG, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: 'history' }, points: { show: false } },
    scales: {
      x: { range: (_, first, last) => [Math.min(first, last - MIN_SPAN_MS), last] },
      y: { range: (_plot, _min, max) => [0, metric.max ?? Math.max(1, 1.15 * max)] },
    },
    axes: [
      { ...axis, size: 20, space: 64, grid: { show: false }, values: timeLabels },
      {
        ...axis,
        size: metric.axisText === compactNumberText ? 36 : 54,
        space: 24,
        grid: { stroke: colour('--line'), width: 1 },
        values: (_, values) => values.map((value) => (value === 0 ? '0' : metric.axisText(value))),
        ...(metric.steps && { incrs: metric.steps }),
      },
    ],
    series: [{}, { stroke: colour('--colour'), fill: colour('--colour', '22'), width: 1.75, points: { show: false } }],
  };
}

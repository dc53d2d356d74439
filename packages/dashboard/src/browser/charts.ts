/** The charts of the last hour. Pointing at one shows the figures of that time in all of them. */
import { sizeText } from '@torc/base/quantity-text';
import { h } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import UPlot from 'uplot';
import type { ChartSample } from '../model.ts';
import { card, htmlElement, type View } from './elements.ts';
import { timeOfDayText, compactNumberText, latencyText, rateText, UNKNOWN_VALUE_TEXT } from './formatting.ts';

const HEIGHT = 112;

/** The time axis of a node that has just started grows from this length to an hour. */
const MIN_SPAN_MS = 60_000;

/** Samples that are further apart are not joined, because the node was stopped in between. */
const MAX_GAP_MS = 15_000;

interface Metric {
  readonly field: Exclude<keyof ChartSample, 'timeMs'>;
  readonly title: string;
  readonly scope: string;
  readonly text: (value: number) => string;
  readonly axisText: (value: number) => string;
  /** The steps between the labels of the value axis, if they are not decimal. */
  readonly steps?: number[];
}

const BYTES = {
  text: sizeText,
  axisText: (bytes: number) => sizeText(bytes).replace('.0', ''),
  steps: Array.from({ length: 50 }, (_, power) => 2 ** power),
};

const METRICS: readonly Metric[] = [
  { field: 'commandsPerSecond', title: 'Commands/s', scope: 'all nodes', text: rateText, axisText: compactNumberText },
  { field: 'p99Ms', title: 'p99 latency', scope: 'slowest node', text: latencyText, axisText: latencyText },
  { field: 'errorsPerSecond', title: 'Errors/s', scope: 'all nodes', text: rateText, axisText: compactNumberText },
  { field: 'diskBytes', title: 'Disk', scope: 'largest node', ...BYTES },
  { field: 'memoryBytes', title: 'Memory', scope: 'largest node', ...BYTES },
];

export function historyChartsCard(samples: readonly ChartSample[]): View {
  const note = samples[0] === undefined ? '' : `Since ${timeOfDayText(samples[0].timeMs)}`;
  return card(
    'history',
    'Last hour',
    note,
    htmlElement('div', 'charts', ...METRICS.map((metric) => h(Chart, { metric, samples }))),
  );
}

function Chart({ metric, samples }: { readonly metric: Metric; readonly samples: readonly ChartSample[] }): View {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(null);
  const [pointedMs, setPointedMs] = useState<number>();
  useEffect(() => {
    const target = box.current as HTMLDivElement;
    const created = new UPlot(optionsOf(metric, target, setPointedMs), [[], []], target);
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
  const value = (pointed ?? samples.at(-1))?.[metric.field] ?? null;
  const peak = Math.max(0, ...samples.map((sample) => sample[metric.field] ?? 0));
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

function seriesOf(samples: readonly ChartSample[], { field }: Metric): UPlot.AlignedData {
  const points = samples.flatMap((sample, at): [timeMs: number, value: number | null][] => {
    const followsGap = sample.timeMs - (samples[at - 1] ?? sample).timeMs > MAX_GAP_MS;
    const point: [number, number | null] = [sample.timeMs, sample[field]];
    return followsGap ? [[sample.timeMs - 1, null], point] : [point];
  });
  return [points.map(([timeMs]) => timeMs), points.map(([, value]) => value)];
}

function optionsOf(metric: Metric, target: HTMLElement, onPoint: (timeMs: number | undefined) => void): UPlot.Options {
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
    padding: [8, 4, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: 'history' }, points: { show: false } },
    hooks: { setCursor: [({ cursor, data }) => onPoint(data[0][cursor.idx ?? -1])] },
    scales: {
      x: { range: (_, first, last) => [Math.min(first, last - MIN_SPAN_MS), last] },
      y: { range: (_plot, _min, max) => [0, Math.max(1, 1.15 * max)] },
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

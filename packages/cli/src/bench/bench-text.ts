/** Formats the results of `torc bench` as text or JSON. */
import { countWithNounText, numericCell, renderTable, type TableRow } from '../table.ts';
import { colourText, labelledLines } from '../terminal.ts';
import { PERCENTILES, type BenchStatistics, type LatencyHistogram } from './bench-statistics.ts';

export interface BenchResult {
  readonly figures: BenchStatistics;
  readonly seconds: number;
  /** Requests that were scheduled but never sent. */
  readonly neverBegun: number;
  /** The target rate in requests per second, if one was set. */
  readonly rate: number | undefined;
  /** CPU time of this process, as a fraction of one core. */
  readonly busy: number;
  readonly isStopped: boolean;
  readonly verifies: boolean;
}

/** Above this CPU use, the bottleneck may be the benchmark process rather than the node. */
const MAX_BUSY = 0.8;

const BAR = 40;

export function benchText({ figures, seconds, neverBegun, rate, busy, isStopped, verifies }: BenchResult): string {
  const { reads, writes, all, missed } = figures;
  const rows = Object.entries({ reads, writes, all }).flatMap(([name, latencies]) =>
    latencies.count === 0 ? [] : [rowOf(name, latencies, seconds)],
  );
  const from =
    rate === undefined
      ? 'from request to reply'
      : `from each request's scheduled time, at ${rate.toLocaleString('en')} per second`;
  const share = reads.count === 0 ? 0 : (missed / reads.count) * 100;
  const remarks = [
    ...(missed === 0 ? [] : [`${share.toFixed(1)} % of the reads found no value: use --fill to write every key first`]),
    ...(neverBegun === 0
      ? []
      : [
          `${countWithNounText(neverBegun, 'request')} were scheduled but never sent: the node cannot keep up with --rate`,
        ]),
    ...(rate !== undefined || busy < MAX_BUSY
      ? []
      : [
          `torc bench itself was busy ${(busy * 100).toFixed(0)} % of the time: the node may be faster than measured; run several instances of torc bench in parallel`,
        ]),
    ...(figures.retries === 0 ? [] : [`retried ${countWithNounText(figures.retries, 'failed attempt')}`]),
    ...[...figures.failed].map(([code, { count, first }]) => `${count.toLocaleString('en')} failed, ${code}: ${first}`),
    ...(figures.wrong === 0
      ? []
      : [`${figures.wrong.toLocaleString('en')} replies were incorrect:`, ...figures.wrongExamples]),
  ];
  return [
    `${isStopped ? 'stopped after' : 'ran for'} ${seconds.toFixed(1)} s; latencies in ms, ${from}\n\n`,
    renderTable(rows),
    all.count === 0 ? '' : `\n${histogramText(all)}`,
    remarks.length === 0 ? '' : '\n',
    labelledLines('note', remarks),
    verifies ? `\n${verdictText(figures)}\n` : '',
  ].join('');
}

function verdictText({ checked, wrong, failures }: BenchStatistics): string {
  const reads = countWithNounText(checked, 'read');
  const failed = failures === 0 ? '' : `; ${countWithNounText(failures, 'request')} failed`;
  if (wrong > 0)
    return `${colourText('red', 'verification failed:')} ${countWithNounText(wrong, 'incorrect value')} in ${reads}${failed}`;
  if (checked === 0) return `${colourText('yellow', 'not verified:')} no read found a value to check${failed}`;
  return `${colourText(failures === 0 ? 'green' : 'yellow', 'verified:')} ${reads} checked, all correct${failed}`;
}

export interface BenchReport
  extends Pick<BenchResult['figures'], 'missed' | 'retries' | 'checked' | 'wrong' | 'wrongExamples'>,
    Pick<BenchResult, 'seconds' | 'neverBegun' | 'busy'>,
    Readonly<Record<'all' | 'reads' | 'writes', RequestFigures>> {
  /** Whether a signal ended the run. */
  readonly stopped: boolean;
  /** The requested rate per second. */
  readonly rate: number | null;
  /** The failed requests, by error code. */
  readonly failed: Readonly<Record<string, number>>;
}

interface RequestFigures {
  readonly answered: number;
  readonly perSecond: number;
  /** `mean`, `max`, and percentiles such as `p99`. */
  readonly latencyMs?: Readonly<Record<string, number>>;
}

export function benchJson({ figures, seconds, neverBegun, rate, busy, isStopped }: BenchResult): BenchReport {
  const { reads, writes, all, missed, retries, failed, wrong, wrongExamples } = figures;
  return {
    seconds: Number(seconds.toFixed(3)),
    stopped: isStopped,
    rate: rate ?? null,
    busy: Number(busy.toFixed(3)),
    all: jsonOf(all, seconds),
    reads: jsonOf(reads, seconds),
    writes: jsonOf(writes, seconds),
    missed,
    neverBegun,
    retries,
    failed: Object.fromEntries([...failed].map(([code, { count }]) => [code, count])),
    checked: figures.checked,
    wrong,
    wrongExamples,
  };
}

function rowOf(name: string, latencies: LatencyHistogram, seconds: number): TableRow {
  return {
    '': name,
    COMPLETED: numericCell(latencies.count.toLocaleString('en')),
    'PER SECOND': numericCell(Math.round(latencies.count / seconds).toLocaleString('en')),
    MEAN: numericCell(msText(latencies.meanMs)),
    ...Object.fromEntries(PERCENTILES.map((one) => [`P${one}`, numericCell(msText(latencies.percentileMs(one)))])),
    MAX: numericCell(msText(latencies.maxMs)),
  };
}

function jsonOf(latencies: LatencyHistogram, seconds: number): RequestFigures {
  const percentiles = PERCENTILES.map((one) => [`p${one}`, latencies.percentileMs(one)] as const);
  const { count, meanMs, maxMs } = latencies;
  if (count === 0) return { answered: 0, perSecond: 0 };
  return {
    answered: count,
    perSecond: Math.round(count / seconds),
    latencyMs: { mean: meanMs, ...Object.fromEntries(percentiles), max: maxMs },
  };
}

/** Draws the histogram with one line per power of two. */
function histogramText({ log2Buckets: byBits, count }: LatencyHistogram): string {
  const used = [...byBits.entries()].filter(([, found]) => found > 0).map(([bits]) => bits);
  const maxCount = Math.max(...byBits);
  const lines = [...byBits.entries()].slice(used[0], (used.at(-1) ?? 0) + 1).map(([bits, found]) => {
    const below = msText(2 ** bits / 1000).padStart(9);
    const share = `${((found / count) * 100).toFixed(2)} %`.padStart(8);
    return `  below ${below} ms ${share}  ${'#'.repeat(Math.ceil((found / maxCount) * BAR))}`.trimEnd();
  });
  return `${lines.join('\n')}\n`;
}

function msText(ms: number): string {
  return ms.toFixed(ms >= 100 ? 0 : ms >= 10 ? 1 : ms >= 1 ? 2 : 3);
}

/** Formats the tenths of the size benchmark. The columns have fixed widths, so that each row can be printed at once. */
import { rateText } from '../text.ts';
import type { Tenth } from './tenths.ts';

const COLUMNS: Readonly<Record<string, (tenth: Tenth) => string>> = {
  'million keys': ({ endKey }) => String(endKey / 1e6),
  'keys a second': ({ keysPerSecond }) => rateText(keysPerSecond),
  'slowest, ms': ({ slowestPipelineMs }) => slowestPipelineMs.toFixed(0),
  runs: ({ runs }) => String(runs ?? '-'),
  'searches/key': ({ perKey }) => perKey['torc_run_searches_total']?.toFixed(3) ?? '-',
  'reads/key': ({ perKey }) => perKey['torc_block_reads_total']?.toFixed(3) ?? '-',
  throttled: (tenth) => timeShareText(tenth, 'torc_write_throttled_seconds_total', 1),
  'written/data': ({ writeAmplification }) => writeAmplification.toFixed(2),
  'main thread': (tenth) => timeShareText(tenth, 'mainCpuUs', 1e6),
  others: (tenth) => timeShareText(tenth, 'otherCpuUs', 1e6),
  generator: ({ generatorShare }) => percentText(generatorShare),
  'resident MiB': ({ residentBytes }) => (residentBytes / 2 ** 20).toFixed(0),
};

export const TENTHS_HEADING: string = Object.keys(COLUMNS).join('  ');

export function tenthText(tenth: Tenth): string {
  return Object.entries(COLUMNS)
    .map(([heading, cell]) => cell(tenth).padStart(heading.length))
    .join('  ');
}

/** Formats a counter of time as a share of the tenth's duration. */
function timeShareText({ perKey, keysPerSecond }: Tenth, counter: string, unitsPerSecond: number): string {
  const time = perKey[counter];
  return time === undefined ? '-' : percentText((Math.max(time, 0) * keysPerSecond) / unitsPerSecond);
}

function percentText(share: number): string {
  return `${Math.round(100 * share)} %`;
}

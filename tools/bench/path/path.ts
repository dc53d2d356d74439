/** `npm run bench -- path`: the functions that one forwarded command runs, and the bytes that it allocates. */
import { dirname, join } from 'node:path';
import { type Counters, sumOf } from '../counters.ts';
import { mainFileOf, ringText } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { renderTable } from '../text.ts';
import type { PathOptions } from './options.ts';
import { MIN_CALLS, type PathFunction, type RequestPath, ROLES, tracePath } from './trace.ts';

const LISTED_ALLOCATORS = 40;

export async function benchPath(options: PathOptions): Promise<void> {
  const { command, level, torcMain = mainFileOf(), baselineMain } = options;
  const dataRoot = makeDataRoot(options.dataFolder);
  const paths: Record<string, RequestPath> = { torc: await tracePath(torcMain, join(dataRoot, 'torc'), options) };
  if (baselineMain !== undefined)
    paths['baseline'] = await tracePath(baselineMain, join(dataRoot, 'baseline'), options);
  const builds = Object.entries(paths);
  for (const [name, { functions, allocatedBytes }] of options.list ? builds : []) {
    console.log(`${name}\n${listing(functions)}\n${largestAllocators(allocatedBytes)}`);
  }
  console.log(`One ${command}${level === undefined ? '' : ` at ${level}`} through a follower of ${ringText(options)}`);
  console.log(
    renderTable(
      ['', 'functions', 'classes', 'files', 'calls', 'allocated bytes'],
      builds.flatMap(([name, path]) => totalsOf(name, path)),
    ),
  );
  writeResult(options.jsonFile, { bench: 'path', options, roles: ROLES, paths });
}

/** Returns a row for all nodes together, and one for each node. */
function totalsOf(build: string, { functions, allocatedBytes }: RequestPath): string[][] {
  const row = (title: string, callsOf: (one: PathFunction) => number, bytes: Counters): string[] => {
    const called = functions.filter((one) => callsOf(one) >= MIN_CALLS);
    const classes = new Set(called.flatMap(({ className }) => className ?? []));
    const files = new Set(called.map(({ file }) => file));
    const counts = [called.length, classes.size, files.size, sum(called.map(callsOf)), sum(Object.values(bytes))];
    return [title, ...counts.map((count) => count.toFixed(0))];
  };
  return [
    row(`${build}, all nodes`, ({ calls }) => sum(calls), sumOf(allocatedBytes)),
    ...ROLES.map((role, node) => row(`  ${role}`, ({ calls }) => calls[node] ?? 0, allocatedBytes[node] ?? {})),
  ];
}

function largestAllocators(allocatedBytes: readonly Counters[]): string {
  const largest = Object.entries(sumOf(allocatedBytes)).toSorted(([, a], [, b]) => b - a);
  return renderTable(
    ['bytes per request', ...ROLES],
    largest
      .slice(0, LISTED_ALLOCATORS)
      .map(([name]) => [name, ...allocatedBytes.map((node) => (node[name] ?? 0).toFixed(0))]),
  );
}

/** A heading for each folder and file with its number of functions, and a row for each function with its calls. */
function listing(functions: readonly PathFunction[]): string {
  const rows = groupsOf(functions, ({ file }) => dirname(file)).flatMap(([folder, inFolder]) => [
    [`${folder}: ${inFolder.length}`],
    ...groupsOf(inFolder, ({ file }) => file).flatMap(([file, inFile]) => [
      [`  ${file.slice(folder.length + 1)}: ${inFile.length}`],
      ...inFile.map(({ className, name, line, calls }) => [
        `    ${className === undefined ? '' : `${className}.`}${name}:${line}`,
        ...calls.map((count) => (count < 0.05 ? '-' : count.toFixed(1))),
      ]),
    ]),
  ]);
  return renderTable(['calls per request', ...ROLES], rows);
}

function groupsOf<T>(items: readonly T[], keyOf: (item: T) => string): [string, T[]][] {
  return [...new Set(items.map(keyOf))].toSorted().map((key) => [key, items.filter((item) => keyOf(item) === key)]);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

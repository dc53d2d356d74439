/**
 * Measures the path of one command through a ring of three real processes.
 *
 * Timers also call functions and allocate, and the slower the machine, the more of that would fall on each request. The
 * nodes' clocks are therefore almost stopped while the client runs, and work that a request leaves to a timer is not
 * counted. Every disk then looks fast, so syncs run on the event loop.
 */
import { realpathSync } from 'node:fs';
import type { HeapProfiler } from 'node:inspector';
import { dirname } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { V8_LAUNCH_FLAGS } from '@torc/server/process/relaunch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, replyToText } from '@torc/testkit/clients/reply-reader';
import { startRing } from '../contenders/torc.ts';
import { type Counters, sumOf } from '../counters.ts';
import { VALUE_BYTES } from '../load/closed-loop.ts';
import { keysByLeader, waitUntilPreferredReplicasLead } from '../load/leaders.ts';
import { keyNameOf, valueForKey } from '../load/load-connection.ts';
import { NODE_NAMES, ringNodeCommands } from '../ring.ts';
import { freePorts } from '../server-process.ts';
import { Chunk, type SourceLocation } from './chunk.ts';
import { Inspector } from './inspector.ts';
import type { PathOptions } from './options.ts';

/** The coordinator is the client's node, and also a follower. */
export const ROLES = ['coordinator', 'leader', 'follower'] as const;

export interface PathFunction extends SourceLocation {
  readonly name: string;
  /** Calls per request, in the order of `ROLES`. */
  readonly calls: readonly number[];
}

export interface RequestPath {
  readonly functions: readonly PathFunction[];
  /** Bytes per request by the name of the allocating function, in the order of `ROLES`. */
  readonly allocatedBytes: readonly Counters[];
}

type TraceOptions = Pick<PathOptions, 'command' | 'level' | 'warmRequests' | 'sharded'>;

/** Sends that many requests, each after the reply to the previous one. */
type Load = (requests: number) => Promise<void>;

/** Calls per request on all nodes together, from which a function is on the path. */
export const MIN_CALLS = 0.5;

const KEYS = 30;
const REQUESTS = 200;
const COUNTED_RUNS = 3;
/** After 250 ms of the nodes' time the load counts as steady, and appends are batched. A trace must end before. */
const CLOCK_SLOWDOWN = 1000;
const SLOWABLE_CLOCK = new URL('slowable-clock.ts', import.meta.url).href;

/** `main` is the main file of a bundle, and `folder` receives the nodes' data. */
export async function tracePath(main: string, folder: string, options: TraceOptions): Promise<RequestPath> {
  const inspectorPorts = await freePorts(NODE_NAMES.length);
  const programs = (await ringNodeCommands(folder, main, options, V8_LAUNCH_FLAGS)).map((program, node) => ({
    ...program,
    args: [`--inspect=127.0.0.1:${inspectorPorts[node]}`, '--import', SLOWABLE_CLOCK, ...program.args],
    // By default, the leaders would move to the client's node.
    env: { ...program.env, TORC_LEADER_PLACEMENT: 'spread' },
  }));
  const { servers, ports } = await startRing(programs);
  try {
    const { nodes, keys } = await assignRoles(ports);
    using client = await RawRespClient.connect(ports[nodes[0] as number] as number);
    const inspectors = await Promise.all(nodes.map((node) => Inspector.connect(inspectorPorts[node] as number)));
    const originMs = Date.now();
    await Promise.all(inspectors.map((inspector) => inspector.evaluate(`slowClocks(${CLOCK_SLOWDOWN}, ${originMs})`)));
    const load = await prepareLoad(client, keys, options);
    await load(options.warmRequests);
    const allocatedBytes = await countBytes(inspectors, load);
    const functions = await countCalls(inspectors, load, dirname(realpathSync(main)));
    for (const inspector of inspectors) inspector.close();
    const leader = nodes[1] as number;
    if ((await keysByLeader(ports, keys.map(keyNameOf)))[leader]?.length !== keys.length) {
      throw new Error('a leader changed during the measurement: run it again');
    }
    return { functions, allocatedBytes };
  } finally {
    await Promise.all(servers.map((server) => server.kill()));
  }
}

/** Returns the nodes' indexes in the order of `ROLES`, and keys that the leader leads. */
async function assignRoles(ports: readonly number[]): Promise<{ nodes: number[]; keys: readonly number[] }> {
  await waitUntilPreferredReplicasLead(ports);
  const names = Array.from({ length: KEYS }, (_, key) => keyNameOf(key));
  const led = await keysByLeader(ports, names);
  const leader = led.findIndex((keys) => keys.includes(0));
  return { nodes: [(leader + 1) % ports.length, leader, (leader + 2) % ports.length], keys: led[leader] ?? [] };
}

/** Stores the keys, so that every SET overwrites a value and every GET finds one. */
async function prepareLoad(client: RawRespClient, keys: readonly number[], options: TraceOptions): Promise<Load> {
  const send = async (expected: string, ...words: readonly string[]): Promise<void> => {
    const reply = replyToText(await client.command(...words));
    if (reply !== expected) throw new Error(`${words[0]} returned ${reply}`);
  };
  const set = (key: number): Promise<void> => send('OK', 'SET', keyNameOf(key), valueForKey(key, VALUE_BYTES));
  const get = (key: number): Promise<void> => send(valueForKey(key, VALUE_BYTES), 'GET', keyNameOf(key));
  const { command, level } = options;
  for (const key of keys) await set(key);
  if (level !== undefined) {
    const reply = await client.command('TORC.LEVEL', command === 'SET' ? 'WRITE' : 'READ', level);
    if (reply instanceof ErrorReply) throw new Error(`TORC.LEVEL returned ${reply.message}`);
  }
  return async (requests) => {
    for (let n = 0; n < requests; n += 1) await (command === 'SET' ? set : get)(keys[n % keys.length] as number);
  };
}

/** V8's own total would be simpler, but it includes whole blocks that its compiler threads reserve. */
async function countBytes(inspectors: readonly Inspector[], load: Load): Promise<Counters[]> {
  await Promise.all(inspectors.map((inspector) => inspector.startSampling()));
  await load(REQUESTS);
  const flatten = (
    { callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode,
    caller: string,
  ): Counters[] => {
    // Built-in functions have no URL, and their bytes count for their caller.
    const name = callFrame.url === '' ? caller : `${callFrame.functionName || 'anonymous'}()`;
    const bytes = callFrame.url === SLOWABLE_CLOCK ? 0 : selfSize / REQUESTS;
    return [{ [name]: bytes }, ...children.flatMap((child) => flatten(child, name))];
  };
  return Promise.all(inspectors.map(async (inspector) => sumOf(flatten(await inspector.stopSampling(), '(runtime)'))));
}

/**
 * A timer can still fire, and call a function for each partition. Only the lowest count of several runs is therefore
 * attributed to the requests.
 */
async function countCalls(inspectors: readonly Inspector[], load: Load, bundle: string): Promise<PathFunction[]> {
  await Promise.all(inspectors.map((inspector) => inspector.startCounting()));
  const runs: Counters[][] = [];
  while (runs.length < COUNTED_RUNS) {
    await load(REQUESTS);
    runs.push(await Promise.all(inspectors.map((inspector) => callsPerRequest(inspector, bundle))));
  }
  const nodes = inspectors.map((_, node) => lowestOf(runs.map((run) => run[node] as Counters)));
  const chunks = new Map<string, Chunk>();
  return Object.entries(sumOf(nodes))
    .filter(([, calls]) => calls >= MIN_CALLS)
    .map(([id]) => {
      const [url, offset, name] = JSON.parse(id) as [string, number, string];
      const chunk = chunks.get(url) ?? new Chunk(fileURLToPath(url));
      chunks.set(url, chunk);
      return { ...chunk.locate(offset), name: name || '(anonymous)', calls: nodes.map((calls) => calls[id] ?? 0) };
    })
    .toSorted((a, b) => a.file.localeCompare(b.file) || a.line - b.line);
}

function lowestOf(runs: readonly Counters[]): Counters {
  const ids = Object.keys(runs[0] ?? {});
  return Object.fromEntries(ids.map((id) => [id, Math.min(...runs.map((calls) => calls[id] ?? 0))]));
}

/** The result's keys are JSON arrays of a function's chunk, offset and name. */
async function callsPerRequest(inspector: Inspector, bundle: string): Promise<Counters> {
  const prefix = `${pathToFileURL(bundle).href}/`;
  const calls: Record<string, number> = {};
  for (const { url, functions } of await inspector.takeCalls()) {
    if (!url.startsWith(prefix)) continue;
    for (const { functionName, ranges } of functions) {
      const [{ startOffset, count }] = ranges as [(typeof ranges)[number]];
      if (count > 0) calls[JSON.stringify([url, startOffset, functionName])] = count / REQUESTS;
    }
  }
  return calls;
}

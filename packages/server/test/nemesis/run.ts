/**
 * The nemesis: a ring of real processes under load and in trouble, for so long; then everything heals, and every key is judged
 * (`key-history.ts`, `slot-history.ts`). The seed draws what is done; when it strikes depends on the machine.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { SimRandom } from '@torc/sim/random';
import { scrape, valueOf } from '../support/metrics.ts';
import { RawClient } from '../support/raw-client.ts';
import { ErrorReply, textOf, type Reply } from '../support/reply-reader.ts';
import { level, TorcRing } from '../support/torc-ring.ts';
import { untilNumber } from '../support/until.ts';
import { NemesisClient } from './client.ts';
import { NemesisLoad, SIBLINGS_DB, type NemesisKey } from './load.ts';
import { leaderMix, strictMix } from './mixes.ts';
import { judgeHistories, OrderedLoad } from './ordered-load.ts';
import { nemesisReport, type NemesisReport } from './report.ts';
import { Trouble } from './trouble.ts';

const HEAL_MS = 60_000;
const JUDGES = 16;
const ATTEMPTS = 20;

export interface NemesisOptions {
  readonly seed: string;
  readonly seconds: number;
  readonly nodes: number;
  readonly clients: number;
  readonly thinkMs: number;
  /** It goes on beyond its time, ten times as long at most, until so much has happened: a busy machine takes longer. */
  readonly least?: { readonly troubles: number; readonly writes: number };
  /** Told every few seconds. */
  readonly progress?: (line: string) => void;
}

/** Starts, torments, heals, judges and ends the ring. After a violation the data of the nodes stay. */
export async function runNemesis(options: NemesisOptions): Promise<NemesisReport> {
  const ring = await TorcRing.start(
    options.nodes,
    undefined,
    '--bucket',
    `db${SIBLINGS_DB}:siblings`,
    '--metrics-port',
    '0',
  );
  let keepsData = false;
  try {
    const report = await torment(ring, options);
    keepsData = !report.isSound;
    return keepsData ? { ...report, folders: ring.nodes.map(({ folder }) => folder) } : report;
  } finally {
    if (keepsData) await Promise.all(ring.nodes.map((node) => node.kill()));
    else await ring[Symbol.asyncDispose]();
  }
}

async function torment(ring: TorcRing, options: NemesisOptions): Promise<NemesisReport> {
  const { seed, seconds, clients, thinkMs, progress } = options;
  const random = new SimRandom(seed);
  const load = new NemesisLoad({ ports: ring.ports, random: random.fork('load'), clients, thinkMs });
  const trouble = new Trouble(ring.nodes, random.fork('trouble'));
  const began = performance.now();
  const ordered = new OrderedLoad();
  const callers = Array.from({ length: clients }, (_, n) => {
    const caller = new NemesisClient(ring.ports, random.fork(`ports ${n}`), n % 2 === 0);
    ordered.add(caller, caller.isStrict ? strictMix : leaderMix, random.fork(`calls ${n}`), thinkMs);
    return caller;
  });
  load.begin();
  trouble.begin();
  const { troubles = 0, writes = 0 } = options.least ?? {};
  const isEnough = (): boolean =>
    [...trouble.counts.values()].reduce((sum, times) => sum + times, 0) >= troubles &&
    ordered.answeredCalls >= 4 * writes &&
    Math.min(load.count('write strict answered'), load.count('write quorum answered')) >= writes;
  const leftSeconds = (): number => seconds - (performance.now() - began) / 1000;
  for (let left = seconds; left > 0 || (!isEnough() && left > -9 * seconds); left = leftSeconds()) {
    await sleep((left > 0 ? Math.min(left, 5) : 1) * 1000);
    const acknowledged = `${load.count('write strict answered') + load.count('write quorum answered')} acknowledged`;
    progress?.(
      `${((performance.now() - began) / 1000).toFixed(0)} s: ${acknowledged}, ${load.violations.length} violations`,
    );
  }
  const loadMs = performance.now() - began;
  try {
    await trouble.finish();
  } finally {
    await Promise.all([load.finish(), ordered.finish()]);
    for (const caller of callers) caller.close();
  }
  await healed(ring);
  const verdict = await judge(ring, load);
  using reader = new NemesisClient(ring.ports, random.fork('reader'), true);
  const disorders = await judgeHistories(ordered.histories, reader);
  return nemesisReport({ seed, nodes: options.nodes, loadMs, load, trouble, verdict, ordered, disorders });
}

/** Until all replicas are level, every node sees all others, and the leaders have all its hints. */
async function healed(ring: TorcRing): Promise<void> {
  await level(ring.nodes);
  for (const [at, node] of ring.nodes.entries()) {
    await ring.sees(at + 1, ring.nodes.length);
    const hints = async (): Promise<number> => valueOf(await scrape(node), 'torc_leader_hints') ?? Number.NaN;
    await untilNumber(`n${at + 1} holds no hints`, HEAL_MS, hints, (count) => count === 0);
  }
}

export interface Verdict {
  readonly keys: number;
  /** Versions that were held, over all keys with contexts. */
  readonly versions: number;
  /** The writes of each key with a violation. */
  readonly evidence: readonly string[];
}

/** Reads every key at strict, and everything that its replicas hold at all. */
async function judge(ring: TorcRing, load: NemesisLoad): Promise<Verdict> {
  const left = [...load.keys];
  let versions = 0;
  const lane = async (n: number): Promise<void> => {
    using client = await RawClient.connect(ring.ports[n % ring.ports.length] as number);
    for (let key = left.pop(); key !== undefined; key = left.pop()) {
      const held = await judgeKey(client, load, key);
      versions += held;
    }
  };
  await Promise.all(Array.from({ length: JUDGES }, (_, n) => lane(n)));
  return { keys: load.keys.length, versions, evidence: evidenceOf(load) };
}

async function judgeKey(client: RawClient, load: NemesisLoad, { kind, db, history }: NemesisKey): Promise<number> {
  await client.command('SELECT', String(db));
  const [, value = null] = (await surely(client, 'TORC.GET', history.key, 'LEVEL', 'strict')) as Reply[];
  const atEnd = history.atEnd(value === null ? null : textOf(value));
  if (atEnd !== undefined) load.violations.push(atEnd);
  if (kind !== 'siblings') return 0;
  const siblings = (await surely(client, 'TORC.SIBLINGS', history.key, 'LEVEL', 'all')) as Reply[][];
  load.violations.push(...history.versionsAtEnd(siblings.flatMap(([, held]) => (held === null ? [] : [textOf(held)]))));
  return siblings.length;
}

/** Everything has healed: an error may be the last of the trouble, but does not stay. */
async function surely(client: RawClient, ...args: readonly string[]): Promise<Reply> {
  let reply = await client.command(...args);
  for (let attempt = 1; reply instanceof ErrorReply && attempt < ATTEMPTS; attempt += 1) {
    await sleep(250);
    reply = await client.command(...args);
  }
  if (reply instanceof ErrorReply) throw new Error(`${args.join(' ')}: ${reply.message}`);
  return reply;
}

/** The history of each key with a violation, for whoever looks for the cause. */
function evidenceOf({ keys, violations }: NemesisLoad): string[] {
  const wrong = new Set(violations.filter(({ fault }) => fault !== 'behind').map(({ key }) => key));
  return keys
    .filter(({ history }) => wrong.has(history.key))
    .flatMap(({ history: { key, writes } }) =>
      writes.map(({ value, outcome, isStrict, sent, over, basis }) => {
        const when = `${sent} to ${over === Infinity ? 'ever' : over}`;
        const at = basis === undefined ? '' : `, over [${basis.values.join(' ')}]`;
        return `${key} ${value ?? 'DEL'} ${isStrict ? 'strict' : 'quorum'} ${outcome}, ${when}${at}`;
      }),
    );
}

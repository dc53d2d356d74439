/** A simulated store in each layout, and loops over its listings. */
import assert from 'node:assert/strict';
import type { TorcNode } from '@torc/node/node';
import type { SimDisk } from '@torc/sim/disk/disk';
import type { Scheduler } from '@torc/sim/scheduler';
import { type Reply, ReplyReader } from '@torc/testkit/clients/reply-reader';
import { type Pipeline, type PlainReply, plain, SimRing } from '@torc/testkit/sim-ring';
import { FakeSocket } from '../../support/simulated-server/fake-socket.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

export const LAYOUTS = ['standalone', 'unsharded', 'sharded'] as const;

export interface SimStore {
  readonly ask: Pipeline;
  readonly nodes: readonly TorcNode[];
  readonly disks: readonly SimDisk[];
  readonly scheduler: Scheduler;
}

export async function openStore(layout: (typeof LAYOUTS)[number]): Promise<SimStore> {
  if (layout === 'standalone') {
    const world = await RespWorld.open({ hasLedger: false });
    return { ask: pipelineTo(world), nodes: [world.node], disks: [world.disk], scheduler: world.scheduler };
  }
  const engine = { memoryBytes: 16 << 20, memtableBytes: 4 << 20 };
  const ring = await SimRing.start({ partitionBits: 3, engine, ...(layout === 'sharded' && { unsharded: [] }) });
  const ids = ['n1', 'n2', 'n3'];
  return {
    ask: ring.pipeline('n1'),
    nodes: ids.map((id) => ring.node(id).node),
    disks: ids.map((id) => ring.sim(id).disk),
    scheduler: ring.world.scheduler,
  };
}

function pipelineTo(world: RespWorld): Pipeline {
  const [reader, replies] = [new ReplyReader(), [] as PlainReply[]];
  const onSent = (bytes: Buffer): void => {
    reader.push(bytes);
    for (let reply: Reply | undefined; (reply = reader.next()) !== undefined;) replies.push(plain(reply));
  };
  const socket = new FakeSocket({ highWaterMark: 1 << 26, onSent });
  world.server.accept(socket.asSocket());
  return async (...commands) => {
    socket.push(Buffer.from(`${commands.join('\r\n')}\r\n`));
    assert.ok(await world.scheduler.runUntil(() => replies.length >= commands.length, 60_000));
    return replies.splice(0);
  };
}

export const namesOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${String(n).padStart(5, '0')}`);

/** Sends `head` with a few names at a time, each followed by `suffix`. */
export async function sendNames(ask: Pipeline, head: string, names: readonly string[], suffix = ''): Promise<void> {
  const step = Math.floor(50_000 / ((names[0]?.length ?? 0) + suffix.length + 8));
  for (let at = 0; at < names.length; at += step) {
    const words = names.slice(at, at + step).map((name) => name + suffix);
    assert.doesNotMatch(String(await ask(`${head} ${words.join(' ')}`)), /^-/);
  }
}

export async function flushMemtables({ nodes, scheduler }: SimStore): Promise<void> {
  await scheduler.runFor(100);
  for (const node of nodes) await scheduler.settle(node.flush());
}

export async function rangeKeys(ask: Pipeline, prefix: string, options = ''): Promise<string[]> {
  const keys: string[] = [];
  const bound = options.includes('REV') ? 'MAX' : 'MIN';
  for (let next: string | null = ''; next !== null;) {
    const [page] = await ask(`TORC.RANGE ${prefix} ${options} ${next && `${bound} ${next}`}`);
    assert.ok(Array.isArray(page), String(page));
    next = page[0] as string | null;
    keys.push(...(page[1] as string[]));
  }
  return keys;
}

/** `command` has a `#` for the cursor. */
export async function scanPages(ask: Pipeline, command: string): Promise<string[][]> {
  const pages: string[][] = [];
  let cursor = '0';
  do {
    const [page] = await ask(command.replace('#', cursor));
    assert.ok(Array.isArray(page), String(page));
    cursor = page[0] as string;
    pages.push(page[1] as string[]);
  } while (cursor !== '0');
  return pages;
}

export const inScript = (words: string): string => `EVAL "return redis.call(unpack(ARGV))" 0 ${words}`;

/** `torc compact`: frees the disk space of deleted, expired and overwritten values now, on a node or a whole ring. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { formatHostPort } from '@torc/client/connection/redis-url';
import { lastingSpaceNotes } from '@torc/server/health/disk-space-text';
import { AskError } from '@torc/server/net/ask-server';
import type { CompactionStatus } from '@torc/storage/background/manual-compaction';
import { ErrorReply } from '@torc/wire/resp/reply';
import { sendCommandToNode, type NodeEndpoint, fetchNodeStatus } from '../ask-node.ts';
import { createProgressLine } from '../convergence/progress.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { countWithNounText, renderTable, sizeCell, sizeText } from '../table.ts';
import { addExamples } from '../command-help.ts';

const POLL_MS = 200;
const FREE_SPACE_WAIT_MS = 10_000;

/** The reply timeout is long because a node that is busy compacting may be slow to respond. */
const REPLY_TIMEOUT_MS = 30_000;

const ERRORS: Readonly<Partial<Record<CompactionStatus['state'], string>>> = {
  idle: 'the node restarted during the compaction: run torc compact again',
  'no-space': 'the disk has too little free space to merge all tables: torc status shows what takes it up',
  damaged: 'a table is damaged, so only the other tables were compacted: see torc status',
  failed: 'a disk operation failed, or the node is stopping: see its log',
};

interface CompactFlags extends NodeConnectionFlags {
  readonly node?: string;
  readonly wait: boolean;
  readonly deleteCheckpoints: boolean;
  readonly deleteSalvaged: boolean;
}

interface Target {
  readonly node: string;
  /** The address and credentials for connecting to the member, or `undefined` if its address is not known. */
  readonly endpoint: NodeEndpoint | undefined;
}

/** An element of `nodes` in the JSON output. The sizes are missing for a node that never answered. */
interface NodeResult extends Partial<Omit<CompactionStatus, 'state'>> {
  readonly node: string;
  readonly state: Exclude<CompactionStatus['state'], 'idle'> | 'interrupted' | 'unavailable';
  readonly error?: string;
}

export function compactCommand(): Command {
  const command = new Command('compact')
    .summary('free the disk space of deleted data now')
    .description(
      'Flush the commit log and merge all tables, on a standalone node or on every member of a ring. This frees the space of deleted, expired and overwritten values. Nodes keep serving requests.',
    )
    .option('--node <name>', 'compact only this member of the ring')
    .option('--delete-checkpoints', 'first delete the checkpoint of SAVE or BGSAVE', false)
    .option('--delete-salvaged', 'first delete the damaged files that --salvage kept', false)
    .option('--no-wait', 'exit as soon as the compaction has started')
    .option('--json', 'print the output as JSON', false);
  addNodeConnectionOptions(command);
  addExamples(command, {
    examples: [
      ['torc compact', 'compact all members and show their sizes'],
      ['torc compact --delete-checkpoints', 'also works on a full disk'],
      ['torc compact --node n2 --json', ''],
    ],
    notes: [
      'Nodes free the space of obsolete data automatically once it exceeds about a fifth of their tables. On a ring, deleted values are freed at once, but their tombstones are kept for --tombstone-grace.',
      'Ctrl-C stops waiting, but the compaction continues. A checkpoint keeps its files until it is deleted; torc status shows what takes up the disk.',
    ],
  });
  return command.action((flags: CompactFlags) => runAndPrintExpectedErrors(() => compact(flags)));
}

async function compact(flags: CompactFlags): Promise<number> {
  const targets = await targetsOf(flags);
  const running = new Map<string, number>();
  const line = createProgressLine();
  const results = await Promise.all(
    targets.map(async (target) => {
      let result = await request(target, ['TORC.COMPACT'], deletionsOf(flags));
      while (flags.wait && result.state === 'running') {
        running.set(target.node, result.remainingBytes ?? 0);
        line.show(() => progressText([...running.values()]));
        await sleep(POLL_MS);
        result = await request(target, ['TORC.COMPACT', 'STATUS']);
      }
      running.delete(target.node);
      return result;
    }),
  ).finally(() => line.end());
  if (flags.json) printJson({ nodes: results });
  else process.stdout.write(resultText(results) + (await remainingSpaceText(targets, results)));
  return results.every(({ error }) => error === undefined) ? 0 : 1;
}

async function targetsOf({ host, port, credentials, node: wanted }: CompactFlags): Promise<Target[]> {
  const endpoint = { host, port, credentials };
  const address = formatHostPort(host, port);
  const { ring, places = {} } = await fetchNodeStatus(endpoint);
  // Send a status request to the node that the CLI is connected to before contacting the other members. If the user
  // lacks permission or the server is too old, the command then fails with one error instead of one per member.
  await askCompaction(endpoint, ['TORC.COMPACT', 'STATUS']);
  if (ring === undefined) {
    if (wanted !== undefined) throw new AskError(`${address} is a standalone node`, 'leave out --node');
    return [{ node: address, endpoint }];
  }
  const names = ring.members.map(({ node }) => node);
  if (wanted !== undefined && !names.includes(wanted)) {
    throw new AskError(`${wanted} is not a member of the ring`, `its members are ${names.join(', ')}`);
  }
  return (wanted === undefined ? names : [wanted]).map((node) => {
    const place = places[node];
    return {
      node,
      endpoint: node === ring.node ? endpoint : place && { ...endpoint, host: place.host, port: place.respPort },
    };
  });
}

function deletionsOf({ deleteCheckpoints, deleteSalvaged }: CompactFlags): string[] {
  return [...(deleteCheckpoints ? ['DELETE-CHECKPOINTS'] : []), ...(deleteSalvaged ? ['DELETE-SALVAGED'] : [])];
}

/** Names the space that no compaction frees, because the sizes in the table do not include it. */
async function remainingSpaceText(targets: readonly Target[], results: readonly NodeResult[]): Promise<string> {
  const answers = await Promise.allSettled(
    targets.map(async ({ node, endpoint }, at) =>
      endpoint === undefined || results[at]?.state === 'unavailable'
        ? []
        : lastingSpaceNotes(node, await fetchNodeStatus(endpoint)),
    ),
  );
  const notes = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  return notes.map((note) => `note: ${note}\n`).join('');
}

async function request(
  { node, endpoint }: Target,
  words: readonly string[],
  deletions: readonly string[] = [],
): Promise<NodeResult> {
  if (endpoint === undefined) return { node, state: 'unavailable', error: 'the address of this member is not known' };
  try {
    for (const option of deletions) await deleteFiles(endpoint, option);
    if (deletions.length > 0) await waitForFreeSpace(endpoint);
    const { state, ...sizes } = await askCompaction(endpoint, words);
    const error = ERRORS[state];
    return { node, state: state === 'idle' ? 'interrupted' : state, ...sizes, ...(error !== undefined && { error }) };
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    return { node, state: 'unavailable', error: error.message };
  }
}

async function deleteFiles(endpoint: NodeEndpoint, option: string): Promise<void> {
  const reply = await sendCommandToNode(endpoint, ['TORC.COMPACT', option], REPLY_TIMEOUT_MS);
  if (!(reply instanceof ErrorReply)) return;
  throw new AskError(`${formatHostPort(endpoint.host, endpoint.port)} replied: ${reply.text}`);
}

/** A node notices free space only at its next check, and flushes no new data until then. */
async function waitForFreeSpace(endpoint: NodeEndpoint): Promise<void> {
  for (let waitedMs = 0; waitedMs < FREE_SPACE_WAIT_MS; waitedMs += POLL_MS) {
    if (!(await fetchNodeStatus(endpoint)).engine.isDiskFull) return;
    await sleep(POLL_MS);
  }
}

async function askCompaction(endpoint: NodeEndpoint, words: readonly string[]): Promise<CompactionStatus> {
  const reply = await sendCommandToNode(endpoint, words, REPLY_TIMEOUT_MS);
  if (reply instanceof Uint8Array) return JSON.parse(Buffer.from(reply).toString('utf8')) as CompactionStatus;
  const address = formatHostPort(endpoint.host, endpoint.port);
  const text = reply instanceof ErrorReply ? reply.text : 'an unexpected reply';
  throw new AskError(`${address} replied: ${text}`);
}

function progressText(remainingBytes: readonly number[]): string {
  const total = remainingBytes.reduce((sum, bytes) => sum + bytes, 0);
  return `compacting on ${countWithNounText(remainingBytes.length, 'node')}: ${sizeText(total)} left to merge`;
}

function resultText(results: readonly NodeResult[]): string {
  const rows = results.map(({ node, state, bytesBefore, bytes }) => {
    return { node, state, before: sizeCell(bytesBefore), after: sizeCell(state === 'running' ? undefined : bytes) };
  });
  const errors = results.flatMap(({ node, error }) => (error === undefined ? [] : [`${node}: ${error}\n`]));
  return renderTable(rows) + errors.join('');
}

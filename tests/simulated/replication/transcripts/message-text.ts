/** Formats messages between nodes as readable text, using the production decoders. */
import { decodeRecord } from '@torc/base/record/codec';
import { decodeGossip } from '@torc/cluster/gossip/codec';
import { decodeReplicationMessage } from '@torc/cluster/replication/codec/codec';
import { unpackEntries } from '@torc/cluster/replication/codec/entries';
import type {
  ElectionMessage,
  Append,
  HintMessage,
  ReplicaStateForNewLeader,
  Message,
} from '@torc/cluster/replication/messages';
import type { LogPosition } from '@torc/cluster/replication/position';
import type { Term } from '@torc/cluster/replication/term';
import { FAN_OUT, parentOf, ROOT } from '@torc/cluster/merkle/tree';
import { ChangeListReader } from '@torc/ring/replication/replica-store/change-list';
import { decodeCommandMessage, type ForwardedCommand } from '@torc/ring/routing/command-codec';
import { KEY_PREFIX_BYTES } from '@torc/storage/key';
import { decodeMessage } from '@torc/wire/peer/codec';
import { decodeArgs } from '@torc/commands/routing/wire-format';
import { ReplyReader, replyToText } from '@torc/testkit/clients/reply-reader';

const MAX_LISTED = 3;

/** Describes a message. Returns no lines for heartbeats, gossip, greetings and topology messages. */
export function messageLines(bytes: Uint8Array): readonly string[] {
  const message = decodeMessage(bytes, 0, bytes.length);
  if (message.kind === 'lead') return leaderLines(decodeReplicationMessage(message.body));
  if (message.kind === 'build-tree') return ['build your Merkle tree'];
  if (message.kind === 'open-tree') return [`${nodesText(message.nodes)}: what is below?`];
  if (message.kind === 'tree-nodes') return [`digests of ${nodesText(message.nodes.map(({ node }) => node))}`];
  if (message.kind !== 'run') return [];
  const run = decodeCommandMessage(message.body);
  if (run.type === 'commands') return run.commands.map(commandText);
  if (run.type === 'acceptances') return ['send the offered reply'];
  return run.results.map(
    ({ kind: what, reply }) => `result: ${what === 'answered' && reply.length > 0 ? replyText(reply.view()) : what}`,
  );
}

/** Describes the gossip about the member whose numeric id is `actor`. Returns no lines for other messages. */
export function gossipLines(bytes: Uint8Array, actor: number): readonly string[] {
  const message = decodeMessage(bytes, 0, bytes.length);
  if (message.kind !== 'gossip') return [];
  const { type, third, entries } = decodeGossip(message.body);
  if (type === 'probe') return [`ping n${third} for me`];
  if (type === 'ping' && third > 0) return [`ping, for n${third}`];
  const entry = entries.find((one) => one.actor === actor);
  if (entry === undefined) return [];
  const accusers = entry.accusers.toSorted((a, b) => a - b).map((accuser) => `n${accuser}`);
  if (accusers.length > 0) return [`n${actor} is ${entry.health}; accused by ${accusers.join(', ')}`];
  return [`n${actor} is alive: incarnation ${entry.incarnation}, heartbeat ${entry.counter}`];
}

export function replyText(bytes: Uint8Array): string {
  const reader = new ReplyReader();
  reader.push(Buffer.from(bytes));
  return replyToText(reader.next());
}

function commandText({ body, isRetry: isAgain, isFetch }: ForwardedCommand): string {
  if (isFetch) return `fetch ${changesText(body)}`;
  if (body.length === 0) return 'do you lead?';
  const { bytes, starts, ends, count } = decodeArgs(body);
  const words = Array.from({ length: count }, (_, i) => text(bytes.subarray(starts[i], ends[i])));
  return `forward ${words.join(' ')}${isAgain ? ' (may have run)' : ''}`;
}

function leaderLines(message: Message): readonly string[] {
  if (message.type === 'append') return [appendText(message)];
  if (message.type === 'ballot') return ballotLines(message);
  if (message.type === 'hints') return hintLines(message);
  return [
    [`ack #${message.number}`, ...message.inventories.map(({ inventory }) => inventoryText(inventory))].join('; '),
  ];
}

function appendText(append: Append): string {
  return [
    `append #${append.number}, committed to #${append.committed}`,
    ...unpackEntries(append.entries).map(({ changes }) => changesText(changes)),
    ...append.requests.filter(({ reply }) => reply.length > 0).map(({ reply }) => `its reply is ${replyText(reply)}`),
    ...append.probes.map(() => 'how far is your copy?'),
    ...append.pieces.map(({ changes, isFirst }) => (isFirst ? 'a copy begins' : `piece ${changesText(changes)}`)),
    ...append.catchUps.map(({ changes }) => `catch-up ${changesText(changes)}`),
  ].join('; ');
}

function ballotLines({ voteRequests, votes, refusals }: ElectionMessage): readonly string[] {
  return [
    ...voteRequests.map(
      ({ isPreVote, term, position }) =>
        `${isPreVote ? 'pre-vote' : 'vote'} for me in ${termText(term)}? I have ${positionText(position)}`,
    ),
    ...votes.map(({ inventory }) => (inventory === undefined ? 'yes' : `yes; ${inventoryText(inventory)}`)),
    ...refusals.map(({ reason }) => `no: ${reason}`),
  ];
}

function hintLines({ keep, kept, give, taken }: HintMessage): readonly string[] {
  return [
    ...keep.map(({ changes }) => `keep the hint ${changesText(changes)}`),
    ...kept.map(() => 'the hint is on my disk'),
    ...give.map(({ changes }) => `take the hint ${changesText(changes)}`),
    ...taken.map(({ at }) => `the hint is committed, at ${positionText(at)}`),
  ];
}

function inventoryText({ commit, tail }: ReplicaStateForNewLeader): string {
  return `committed to ${positionText(commit)}, tail ${changesText(tail)}`;
}

function changesText(changes: Uint8Array): string {
  const items: string[] = [];
  for (const reader = new ChangeListReader(changes); reader.next();) {
    if (reader.isRange) continue;
    const key = text(changes.subarray(reader.keyStart + KEY_PREFIX_BYTES, reader.keyEnd));
    const version = reader.isAbsent ? undefined : decodeRecord(changes, reader.keyEnd, reader.end).siblings[0];
    items.push(version === undefined ? key : `${key}=${text(version.value)}`);
  }
  return `{${items.length > MAX_LISTED ? `${items.length} records` : items.join(', ')}}`;
}

/** Names each Merkle tree node by its path, in hex digits, from the top of its database's subtree. */
function nodesText(nodes: readonly number[]): string {
  const pathOf = (node: number): string =>
    parentOf(node) === ROOT ? 'top' : `${pathOf(parentOf(node))}.${((node - 1) % FAN_OUT).toString(16)}`;
  return nodes.length > MAX_LISTED ? `${nodes.length} nodes` : nodes.map(pathOf).join(', ');
}

function positionText({ term, number }: LogPosition): string {
  return `#${number} of ${termText(term)}`;
}

function termText({ count }: Term): string {
  return `term ${count}`;
}

function text(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

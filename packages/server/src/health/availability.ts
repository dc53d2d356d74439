/** Describes the consequences of missing replicas: commands that fail now, and data that is gone. */
import { countWithNounText, durationText, listText } from '@torc/base/quantity-text';
import type { UnmetLevel } from '@torc/control/status/level-status';
import { AskError } from '../net/ask-server.ts';
import { databaseListText } from '../settings/database-list.ts';
import type { NodeStatus } from '../status.ts';
import { type ClusterView, statusesOf } from './cluster-view.ts';

/** Returns one problem for each default level that some member cannot meet. */
export function unmetLevelProblems(view: ClusterView): string[] {
  const reports = statusesOf(view).flatMap(([node, { ring }]) => (ring ? [{ node, all: ring.unmetLevels }] : []));
  const found = reports.flatMap(({ node, all }) => all.map((unmet) => ({ node, unmet })));
  return [...Map.groupBy(found, ({ unmet }) => JSON.stringify(unmet)).values()].flatMap((alike) => {
    const through = alike.length === reports.length ? '' : ` through ${listText(alike.map(({ node }) => node))}`;
    return alike.slice(0, 1).map(({ unmet }) => unmetLevelText(unmet, through));
  });
}

/** Reports the partitions whose replicas are all down, in which not even a read at the level `one` works. */
export function unreadablePartitionProblems({ ring, answers }: ClusterView): string[] {
  // A member that answers the operator is running, even if the asked member cannot reach it.
  const down = ring.members.filter(({ node, isUp }) => !isUp && !isAnswer(answers.get(node)));
  const actors = new Set(down.map(({ actor }) => actor));
  const unreadable = ring.classes
    .flatMap(({ seats }) => seats)
    .filter((replicas) => replicas.some((actor) => actors.has(actor)))
    .filter((replicas) => replicas.every((actor) => actor < 0 || actors.has(actor)));
  if (unreadable.length === 0) return [];
  const holders = down.filter(({ actor }) => unreadable.some((replicas) => replicas.includes(actor)));
  const subject = `${countWithNounText(unreadable.length, 'partition')} ${unreadable.length === 1 ? 'has' : 'have'}`;
  return [
    `${subject} no available replica, so their keys cannot be read: start ${listText(holders.map(({ node }) => node))} with the same data, because no other member has a copy`,
  ];
}

export function dataLossProblems(node: string, status: NodeStatus): string[] {
  const confirm = 'confirm the loss with torc recover --accept-loss';
  const [replicas, writes] = [lostReplicasText(node, status), lostWritesText(node, status)];
  return [
    ...(replicas === undefined ? [] : [`${replicas}: restore a backup if you have one, and ${confirm}`]),
    ...(writes === undefined
      ? []
      : [`${writes}: review the file, load what you need with torc import --replace, and ${confirm}`]),
  ];
}

export function dataLossText(node: string, status: NodeStatus): string | undefined {
  const texts = [lostReplicasText(node, status), lostWritesText(node, status)].filter((text) => text !== undefined);
  return texts.length === 0 ? undefined : texts.join('. ');
}

export function uncertainWritesText(node: string, { ring }: NodeStatus): string | undefined {
  if (ring?.uncertainWrites === undefined) return undefined;
  const { keys, file, isFull } = ring.uncertainWrites;
  return `${node} has saved its last writes of ${countWithNounText(keys, 'key')} in ${file} in its data directory${isFull ? ', which is full and may lack some' : ''}. No acknowledged write is lost, unless a member was started on an old copy of its disk`;
}

export function uncertainWritesWarnings(node: string, status: NodeStatus): string[] {
  const text = uncertainWritesText(node, status);
  return text === undefined ? [] : [`${text}: if so, review the file. Clear this with torc recover --accept-loss`];
}

function lostWritesText(node: string, { ring }: NodeStatus): string | undefined {
  if (ring?.lostWrites === undefined) return undefined;
  const { keys, file, isFull } = ring.lostWrites;
  return `${node} had acknowledged writes of ${countWithNounText(keys, 'key')} that the ring has lost, and has saved them in ${file} in its data directory${isFull ? ', which is full and may lack some' : ''}`;
}

function lostReplicasText(node: string, { ring, timeMs }: NodeStatus): string | undefined {
  if (ring?.dataLoss === undefined) return undefined;
  const age = durationText(Math.max(0, timeMs - ring.dataLoss.timeMs) / 1000);
  return `${node} has lost data of ${countWithNounText(ring.dataLoss.partitions, 'partition')} without another replica, because it started on an empty, outdated or salvaged disk ${age} ago`;
}

function isAnswer(answer: NodeStatus | AskError | undefined): boolean {
  return answer !== undefined && !(answer instanceof AskError);
}

function unmetLevelText(
  { access, level, databases, isFlag, unavailable, isImpossible }: UnmetLevel,
  through: string,
): string {
  const fact = `${access}s at the level ${level}${through} fail in ${databasesText(databases)}`;
  const lower = `lower the level with ${isFlag ? `--${access}-level or ` : ''}torc db levels`;
  if (isImpossible)
    return `${fact}, because it needs replicas that the ring or the member's data centre lacks: add replicas, or ${lower}`;
  const [verb, pronoun] = unavailable.length === 1 ? ['is', 'it'] : ['are', 'them'];
  return `${fact}, because ${listText(unavailable)} ${verb} unavailable: start ${pronoun}, let any rebuild finish, or ${lower}`;
}

/** For example `databases 0-3, 7`. */
function databasesText(databases: readonly number[]): string {
  const list = databaseListText(databases.toSorted((a, b) => a - b)).replaceAll(',', ', ');
  return `${databases.length === 1 ? 'database' : 'databases'} ${list}`;
}

/** Checks the invariants of the replication simulation after all faults have been healed. */
import type { ReplicaConfiguration } from '@torc/cluster/replication/replica';
import type { History } from '../checkers/history.ts';
import { checkRegister } from '../checkers/linearizability.ts';
import type { ReplicationNode } from './replication-node.ts';
import { formatRecords } from './replica-store.ts';

export interface ReplicationRunFinalState {
  readonly nodes: readonly ReplicationNode[];
  readonly placements: readonly ReplicaConfiguration[];
  /**
   * Maps the operation number of each final read to the key that it read. The final reads are made after all faults
   * have ended.
   */
  readonly asked: ReadonlyMap<number, string>;
  readonly history: History;
}

/** Runs all checks on the final state of the simulation, and returns the violations found. */
export function checkReplicationRunFinalState(state: ReplicationRunFinalState): string[] {
  return [...unanswered(state), ...divergedReplicas(state), ...hintsLeft(state), ...linearizabilityViolations(state)];
}

function unanswered({ asked, history }: ReplicationRunFinalState): string[] {
  const operations = history.operations();
  const silent = [...asked].filter(([operation]) => operations[operation]?.replied === undefined);
  return silent.map(([, name]) => `no answer for ${name} after everything was healed`);
}

function divergedReplicas({ nodes, placements }: ReplicationRunFinalState): string[] {
  const wrong: string[] = [];
  for (const [partition, { replicas }] of placements.entries()) {
    const replicaNodes = replicas.map(({ node }) => nodes[node] as ReplicationNode);
    const horizon = Math.max(...replicaNodes.map(({ leadership }) => leadership.horizonOf(partition)));
    const contents = replicaNodes.map(({ node, store }) => [node, formatRecords(store, partition, horizon)] as const);
    if (new Set(contents.map(([, copy]) => copy)).size <= 1) continue;
    const listed = contents.map(([node, copy]) => `n${node}: ${copy}`).join('; ');
    wrong.push(`replicas of partition ${partition} differ: ${listed}`);
  }
  return wrong;
}

function hintsLeft({ nodes, placements }: ReplicationRunFinalState): string[] {
  const wrong: string[] = [];
  for (const { node, leadership } of nodes) {
    const left = [...placements.keys()].flatMap((partition) => leadership.hints.of(partition));
    if (left.length > 0) wrong.push(`n${node} still has ${left.length} hints after everything was healed`);
  }
  return wrong;
}

function linearizabilityViolations({ history }: ReplicationRunFinalState): string[] {
  const wrong: string[] = [];
  for (const [name, ofKey] of history.byKey()) {
    const verdict = checkRegister(ofKey);
    if (verdict.verdict === 'undecided') wrong.push(`the search for a linearization of ${name} is undecided`);
    if (verdict.verdict === 'illegal')
      wrong.push(`${name} is not linearizable: ${verdict.explanation.text.split('\n', 1)[0]}`);
  }
  return wrong;
}

/**
 * Finds members that run on one machine under different host labels. The placement takes them for separate hosts, so
 * it can put several replicas of a key on that machine. Members that report no machine id are ignored.
 */
import { listText } from '@torc/base/quantity-text';
import { type ClusterView, type ReportedRingStatus, statusesOf } from './cluster-view.ts';

type Members = ReportedRingStatus['members'];

/** Returns one warning for each such machine, if the ring has several machines. */
export function sharedMachineWarnings(view: ClusterView): string[] {
  const machines = membersByMachine(view);
  if (machines.length < 2) return [];
  const remedy = 'move them to separate machines, or use torc replace with nodes that share one --host-label';
  return machines.filter(haveDifferentLabels).map((members) => `${findingText(members)}: ${remedy}`);
}

/** A ring on a single machine is usually a trial, and no label would protect it, so it gets only a note. */
export function singleMachineNotes(view: ClusterView): string[] {
  const [members = [], ...others] = membersByMachine(view);
  if (others.length > 0 || !haveDifferentLabels(members)) return [];
  return [`${findingText(members)}: use separate machines in production`];
}

function membersByMachine({ ring, answers }: ClusterView): Members[] {
  const machines = new Map<string, Members>();
  for (const [node, answer] of statusesOf({ answers })) {
    if (answer.machineId === undefined) continue;
    // Behind a port mapping, another member can answer at this member's address.
    const member = answer.ring?.node === node ? ring.members.find((one) => one.node === node) : undefined;
    if (member !== undefined) machines.set(answer.machineId, [...(machines.get(answer.machineId) ?? []), member]);
  }
  return [...machines.values()];
}

function haveDifferentLabels(members: Members): boolean {
  return new Set(members.map(({ host }) => host)).size > 1;
}

function findingText(members: Members): string {
  const names = members.map(({ node }) => node).sort();
  return `${listText(names)} run on one machine but have different host labels, so its failure can lose several replicas of a key`;
}

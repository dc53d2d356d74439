/** Describes data centres and zones to operators: those that are down, and those that the ring depends on. */
import { countWithNounText, listText } from '@torc/base/quantity-text';
import { DEFAULT_DC, DEFAULT_RACK } from '@torc/ring/membership/first-topology';
import type { FailureDomainReport, FailureDomainStatus } from '@torc/control/status/failure-domain-status';
import type { ReportedRingStatus } from './cluster-view.ts';

type Members = ReportedRingStatus['members'];

export interface DomainOutage {
  /** For example `data centre east` or `zone a`. */
  readonly name: string;
  readonly members: readonly string[];
  readonly remedy: string;
}

/**
 * Returns the data centres that are down, and the failed zones of the remaining data centres. A zone with one member is
 * omitted, because that member's failure is reported separately. A domain is listed only if `isSilent` is true for all
 * its members, because a node that is cut off or has just started considers running members down.
 */
export function domainOutages(report: FailureDomainReport, isSilent: (node: string) => boolean): DomainOutage[] {
  const down = report.domains.filter(({ isDown, members }) => isDown && members.every(isSilent));
  const downDcs = new Set(down.filter(isDc).map(({ dc }) => dc));
  return down
    .filter((domain) => isDc(domain) || (domain.members.length > 1 && !downDcs.has(domain.dc)))
    .map((domain) => ({ name: nameOf(domain, report), members: domain.members, remedy: outageRemedy(domain, report) }));
}

export function domainOutageText({ name, members, remedy }: DomainOutage): string {
  return `${name} is down (${members.join(', ')}): ${remedy}`;
}

/** Returns the lasting risks of the placement. They do not change the exit code of `torc status`. */
export function failureDomainWarnings({ failureDomains: report, members }: ReportedRingStatus): string[] {
  // An evacuation can be cancelled.
  const evacuated = new Set(members.filter(({ dcState }) => dcState === 'evacuated').map(({ dc }) => dc));
  const unfinished = report.domains.filter((domain) => isDc(domain) && evacuated.has(domain.dc) && domain.replicas > 0);
  return [
    ...missingLabelWarnings(members),
    ...unfinished.map(
      ({ dc, replicas }) =>
        `data centre ${dc} is evacuated, but still holds ${countWithNounText(replicas, 'replica')}: keep its nodes running, and run torc rebalance unless torc moves shows a change in progress`,
    ),
    ...majorityRiskWarnings(report),
  ];
}

export function majorityRiskWarnings(report: FailureDomainReport): string[] {
  return report.domains
    .filter(({ partitionsAtRisk, isDown }) => partitionsAtRisk > 0 && !isDown)
    .map(
      (domain) =>
        `losing ${nameOf(domain, report)} would leave ${countWithNounText(domain.partitionsAtRisk, 'partition')} without a majority: ${riskRemedy(domain, report)}`,
    );
}

/** For example `replication factor 3, 2 zones, 1 data centre`. */
export function failureDomainSummary({ failureDomains, members, classes }: ReportedRingStatus): string {
  const count = (unlabelled: Members, noun: string, nameOf: (member: Members[number]) => string): string[] => [
    countWithNounText(new Set(members.filter((one) => !unlabelled.includes(one)).map(nameOf)).size, noun),
    ...(unlabelled.length === 0 ? [] : [`${countWithNounText(unlabelled.length, 'member')} without a ${noun}`]),
  ];
  const { copies = 0, seats = [] } = classes[0] ?? {};
  const placed = seats.reduce((most, { length }) => Math.max(most, length), 0);
  const shortage = placed < copies ? ` (only ${countWithNounText(placed, 'replica')} placed)` : '';
  return [
    `replication factor ${failureDomains.factor}${shortage}`,
    ...count(membersWithoutZone(members), 'zone', ({ dc, rack }) => `${dc}/${rack}`),
    ...count(membersWithoutDc(members), 'data centre', ({ dc }) => dc),
  ].join(', ');
}

function missingLabelWarnings(members: Members): string[] {
  const warning = (unlabelled: Members, noun: string, name: string, remedy: string): string[] => {
    if (unlabelled.length === 0) return [];
    const subject = `${listText(unlabelled.map(({ node }) => node))} ${unlabelled.length === 1 ? 'has' : 'have'}`;
    return [
      `${subject} no ${noun}, unlike other members, so the ring assumes a separate one, ${name}, and a real ${noun} may hold more replicas of a key than it seems: ${remedy}`,
    ];
  };
  return [
    ...warning(membersWithoutDc(members), 'data centre', DEFAULT_DC, 'use torc replace with a node that has --dc'),
    ...warning(membersWithoutZone(members), 'zone', DEFAULT_RACK, 'restart each such member with --zone'),
  ];
}

/**
 * The topology does not record whether a label was given. The default counts as missing if there are other labels, and
 * none of them continues its numbering, as `rack2` does.
 */
function membersWithDefaultLabel(members: Members, label: 'dc' | 'rack', byDefault: string): Members {
  const others = members.map((member) => member[label]).filter((name) => name !== byDefault);
  const isChosen = others.length === 0 || others.some((name) => name.replace(/\d+$/, '1') === byDefault);
  return isChosen ? [] : members.filter((member) => member[label] === byDefault);
}

function membersWithoutDc(members: Members): Members {
  return membersWithDefaultLabel(members, 'dc', DEFAULT_DC);
}

function membersWithoutZone(members: Members): Members {
  const byDc = Map.groupBy(members, ({ dc }) => dc);
  return [...byDc.values()].flatMap((inDc) => membersWithDefaultLabel(inDc, 'rack', DEFAULT_RACK));
}

function outageRemedy(domain: FailureDomainStatus, { partitionsWithoutMajority }: FailureDomainReport): string {
  if (domain.replicas === 0)
    return 'it holds no replicas, but deleted keys keep using some disk space until you start or remove its nodes';
  const start = 'start its nodes, or check the network';
  if (!isDc(domain)) return `${start}; if they are gone for good, run torc replace or torc remove`;
  const fence = `if it is lost, run torc dc fence ${domain.dc}`;
  return partitionsWithoutMajority > 0
    ? `${start}; ${fence}, so that the remaining replicas can elect leaders`
    : `${start}; every partition still has a majority, but ${fence} before another node fails`;
}

function riskRemedy(domain: FailureDomainStatus, { domains }: FailureDomainReport): string {
  const kind = isDc(domain) ? 'data centre' : 'zone';
  const siblings = domains.filter((other) => (isDc(domain) ? isDc(other) : !isDc(other) && other.dc === domain.dc));
  return siblings.length < 3
    ? `add a node in a third ${kind}`
    : `run torc rebalance; if that moves nothing, add hosts in other ${kind}s, or choose an odd replication factor`;
}

function nameOf({ dc, zone }: FailureDomainStatus, { domains }: FailureDomainReport): string {
  if (zone === null) return `data centre ${dc}`;
  return domains.every((other) => other.dc === dc) ? `zone ${zone}` : `zone ${dc}/${zone}`;
}

function isDc({ zone }: FailureDomainStatus): boolean {
  return zone === null;
}

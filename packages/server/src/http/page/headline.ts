/** Chooses the sentence at the top of the page: the most urgent fact, and what to do about it. */
import { countWithNounText, durationText, listText } from '@torc/base/quantity-text';
import type { ClusterStatusHeadline, ErrorSummary, NodeSummary, BackgroundTask } from '@torc/dashboard/model';
import { type DomainOutage, domainOutageText } from '../../health/failure-domains.ts';

const MAX_NAMES = 3;
const MAX_PROBLEMS = 8;

/**
 * Replicas without a leader are a problem only after this long. A membership change causes one election after another,
 * so it is given more time.
 */
const ELECTION_MS = { usual: 10_000, duringChange: 60_000 };

/** Errors stay in the headline for this long. */
const RECENT_ERROR_MS = 60_000;

/** Client libraries expect these errors, and handle them. */
const ROUTINE_ERRORS: ReadonlySet<string | null> = new Set(['NOSCRIPT', 'MOVED', 'BUSYGROUP']);

/** The optional fields concern rings only. */
export interface HealthSummary {
  readonly nodes: readonly Pick<NodeSummary, 'name' | 'state' | 'silentMs' | 'missedWrites'>[];
  /** The problems of the nodes that are not down, as `torc status` prints them: a fact, a colon and the remedy. */
  readonly problems: readonly string[];
  /** The number of partitions in which half or more of the replicas are on nodes that are down. */
  readonly withoutMajority?: number;
  /** The problems that say which consistency levels cannot be met. They are also in `problems`. */
  readonly unmetLevels?: readonly string[];
  /** Whether some member has lost data. */
  readonly hasLostData?: boolean;
  readonly outages?: readonly DomainOutage[];
  /** Warnings about the placement of replicas. They can last for months, so other headlines take priority. */
  readonly risks?: readonly string[];
  /** For how long there have been replicas without a leader. */
  readonly leaderlessMs?: number;
  /** The membership changes in progress. */
  readonly changes?: readonly Pick<BackgroundTask, 'title' | 'done' | 'total' | 'waitsFor'>[];
  /** The members that are up, but cannot report their problems. */
  readonly unchecked?: readonly string[];
}

export function healthHeadlineOf(condition: HealthSummary): ClusterStatusHeadline {
  const headline = withRisks(mostUrgent(condition), condition);
  const { unchecked = [] } = condition;
  const note = `This page cannot check ${namesOf(unchecked)}, because embedded members send no reports: run torc status`;
  return { ...headline, more: [...headline.more.slice(0, MAX_PROBLEMS), ...(unchecked.length > 0 ? [note] : [])] };
}

/** Adds recent errors to the "All is well" headline, because clients can get errors from healthy nodes too. */
export function withRecentErrors(
  headline: ClusterStatusHeadline,
  errors: readonly Pick<ErrorSummary, 'code' | 'lastMs'>[],
  nowMs: number,
): ClusterStatusHeadline {
  const codes = errors
    .filter(({ code, lastMs }) => lastMs > nowMs - RECENT_ERROR_MS && !ROUTINE_ERRORS.has(code))
    .map(({ code }) => code ?? 'other');
  if (headline.tone !== 'ok' || codes.length === 0) return headline;
  const kinds = codes.length > MAX_NAMES ? `${codes.length} kinds of` : namesOf(codes);
  return {
    ...headline,
    advice: `Nothing needs repair, but clients got ${kinds} errors in the last minute: see Errors below.`,
  };
}

function withRisks(headline: ClusterStatusHeadline, { nodes, risks = [] }: HealthSummary): ClusterStatusHeadline {
  if (headline.tone === 'ok' && risks.length > 0) return fromProblems('warning', risks, nodes);
  return { ...headline, more: [...headline.more, ...risks] };
}

function mostUrgent({
  nodes,
  problems,
  withoutMajority = 0,
  unmetLevels = [],
  hasLostData = false,
  outages = [],
  leaderlessMs = 0,
  changes = [],
}: HealthSummary): ClusterStatusHeadline {
  const isElecting = leaderlessMs < ELECTION_MS[changes.length > 0 ? 'duringChange' : 'usual'];
  const known = problems.filter((problem) => !(isElecting && problem.includes(' has no leader for ')));
  const [passing, lasting] = [known.filter(isTransient), known.filter((problem) => !isTransient(problem))];
  const all = [...lasting, ...passing];
  const down = nodes.filter(({ state }) => state === 'down');
  if (down.length > 0) {
    const domain = outages.find(({ members }) => members.length === down.length);
    const others = outages.filter((one) => one !== domain).map(domainOutageText);
    const [unmet] = withoutMajority === 0 ? unmetLevels : [];
    const consequence = unmet === undefined ? undefined : fromProblems('critical', [unmet], nodes);
    const more = [...others, ...all.filter((problem) => problem !== unmet)];
    return { ...outage(down, withoutMajority, domain, consequence), more };
  }
  if (unmetLevels.length > 0) return fromProblems('critical', [...new Set([...unmetLevels, ...all])], nodes);
  if (lasting.length > 0) return fromProblems(hasLostData ? 'critical' : 'warning', all, nodes);
  const change = changes.find(({ waitsFor }) => waitsFor !== null) ?? changes[0];
  if (change?.waitsFor === null) return busy(`${change.title} has moved ${change.done} of ${change.total} replicas.`);
  if (change !== undefined) {
    return {
      tone: 'warning',
      sentence: `${change.title} is waiting.`,
      advice: `It waits for ${change.waitsFor}.`,
      more: all,
    };
  }
  const late = nodes.filter(({ state }) => state === 'catching up' || state === 'starting');
  if (late.length > 0)
    return busy(
      `${namesOf(late.map(({ name }) => name))} ${late.length === 1 ? 'is' : 'are'} catching up${missedWritesText(late)}.`,
    );
  if (passing.length > 0) return fromProblems('busy', all, nodes);
  if (known.length < problems.length) return busy('The nodes are electing leaders.');
  const up = nodes.length === 1 ? 'The node is up' : `All ${nodes.length} nodes are up`;
  return { tone: 'ok', sentence: 'All is well.', advice: `${up}. There is nothing to do.`, more: [] };
}

function busy(sentence: string): ClusterStatusHeadline {
  return { tone: 'busy', sentence, advice: 'There is nothing to do: this ends by itself.', more: [] };
}

/**
 * `domain` is the data centre or zone that consists of exactly the nodes in `down`, if there is one. `consequence`
 * describes commands that fail although every partition has a majority.
 */
function outage(
  down: HealthSummary['nodes'],
  withoutMajority: number,
  domain: DomainOutage | undefined,
  consequence: ClusterStatusHeadline | undefined,
): Omit<ClusterStatusHeadline, 'more'> {
  const isOne = down.length === 1;
  const span = durationText(Math.min(...down.map(({ silentMs }) => silentMs)) / 1000);
  const subject = domain === undefined ? namesOf(down.map(({ name }) => name)) : capitalized(domain.name);
  const fact = `${subject} ${isOne || domain !== undefined ? 'has' : 'have'} been down for ${span}.`;
  const remedy = domain && `${capitalized(domain.remedy)}.`;
  const start = `Start ${isOne ? 'it' : 'them'} again, or check the network.`;
  if (withoutMajority > 0) {
    return {
      tone: 'critical',
      sentence: `${fact} ${countWithNounText(withoutMajority, 'partition')} ${withoutMajority === 1 ? 'has' : 'have'} no majority.`,
      advice: `${remedy ?? start} Until then, commands that need a leader fail in those partitions.`,
    };
  }
  if (consequence !== undefined) return { ...consequence, sentence: `${fact} ${consequence.sentence}` };
  return {
    tone: 'warning',
    sentence: `${fact} Nothing is lost${missedWritesText(down)}.`,
    advice: remedy ?? `${start} If ${isOne ? 'it' : 'a node'} is gone for good, run torc replace or torc remove.`,
  };
}

function fromProblems(
  tone: ClusterStatusHeadline['tone'],
  [first = '', ...more]: readonly string[],
  nodes: HealthSummary['nodes'],
): ClusterStatusHeadline {
  const [fact = '', ...remedy] = first.split(': ');
  const sentenceOf = (text: string): string => {
    const beginsWithName = nodes.some(({ name }) => text.startsWith(`${name} `));
    return `${beginsWithName ? text : capitalized(text)}.`;
  };
  return { tone, sentence: sentenceOf(fact), advice: remedy.length === 0 ? '' : sentenceOf(remedy.join(': ')), more };
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

function isTransient(problem: string): boolean {
  return /: (wait|it is waiting|it will) /.test(problem);
}

function missedWritesText(nodes: HealthSummary['nodes']): string {
  const writes = Math.max(...nodes.map(({ missedWrites }) => missedWrites));
  return writes === 0
    ? ''
    : `; ${nodes.length === 1 ? 'it lacks' : 'they lack'} at least ${countWithNounText(writes, 'write')}`;
}

function namesOf(names: readonly string[]): string {
  if (names.length > MAX_NAMES) return `${names.length} nodes`;
  return listText(names);
}

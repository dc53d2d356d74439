/** Parses the autoscaler's policy file (`docs/operating/autoscaling.md`). Unknown settings are errors. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import {
  type AutoscaleSettings,
  DEFAULT_POLICY,
  type ScalingRule,
  type Policy,
  type LoadSignal,
  LOAD_SIGNALS,
} from '@torc/server/autoscale/autoscale-settings';
import { parseDatabaseList } from '@torc/server/settings/database-list';
import { MAX_MEMBERS } from '@torc/server/settings/peer-list';
import { InvalidArgumentError } from 'commander';
import { parseDatabasesArgument } from '../../flags/database-list.ts';
import { parseDuration, integerParser } from '../../flags/flag-values.ts';
import { readConfigText } from '../config-text.ts';
import { SettingsError } from '../settings-error.ts';
import { tomlLibrary } from '../toml-library.ts';
import { PolicyTableReader } from './policy-table.ts';
import { parseProviderSettings } from './provider-table.ts';

const JOIN_TIMEOUT_MS = 600_000;
const EVERY_MS = { min: 100, max: 3_600_000 };

const THRESHOLDS: Readonly<Record<LoadSignal, readonly [name: string, parse: (text: string) => number]>> = {
  disk: ['disk', parsePercent],
  eventLoop: ['event-loop', parsePercent],
  p99Ms: ['p99', parseTime],
  commands: ['commands', integerParser(1, 1e9)],
};

/**
 * Reads a policy file. Throws a `SettingsError` that lists every problem. If `advises` is set, the policy is only
 * evaluated and not applied, so the file's `[provider]` table is ignored.
 */
export function readPolicyFile(path: string, advises = false): AutoscaleSettings {
  if (!existsSync(path)) throw new SettingsError([`${path}: there is no such file`]);
  const problems: string[] = [];
  const top = new PolicyTableReader(parsed(path), '', problems);
  const policy = policyOf(top);
  const joinTimeoutMs = top.value('join-timeout', parseTime) ?? JOIN_TIMEOUT_MS;
  const provider =
    top.has('provider') && !advises
      ? top.table('provider', (table) => parseProviderSettings(table, dirname(path), policy.maxNodes))
      : undefined;
  top.end();
  // Check that the settings agree with each other only if all of them were valid. An invalid setting has been replaced
  // by its default, which could cause misleading errors here.
  if (problems.length === 0) requireConsistent(policy, top);
  if (problems.length > 0) throw new SettingsError(problems.map((problem) => `${path}: ${problem}`));
  return { policy, provider, joinTimeoutMs };
}

function parsed(path: string): Readonly<Record<string, unknown>> {
  const { parse, TomlError } = tomlLibrary();
  try {
    return parse(readConfigText(path));
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const why = error.message.split('\n')[0]?.replace(/^Invalid TOML document: /, '');
    throw new SettingsError([
      `${path}, line ${error.line}: invalid TOML: ${why}; a value with a unit needs quotes: "70%"`,
    ]);
  }
}

function policyOf(top: PolicyTableReader): Policy {
  const usual = DEFAULT_POLICY;
  const minNodes = top.value('min-nodes', integerParser(1, MAX_MEMBERS)) ?? usual.minNodes;
  return {
    minNodes,
    maxNodes: top.value('max-nodes', integerParser(1, MAX_MEMBERS)) ?? Math.max(minNodes, usual.maxNodes),
    everyMs: top.value('every', parseTime) ?? usual.everyMs,
    hotPartition: top.value('hot-partition', orOff(parsePercent)) ?? usual.hotPartition,
    mayShard: top.value('may-shard', (text) => parseDatabaseList(parseDatabasesArgument(text))) ?? usual.mayShard,
    grow: top.table('grow', (table) => directionOf(table, usual.grow)),
    shrink: top.table('shrink', (table) => directionOf(table, usual.shrink)),
  };
}

function directionOf(table: PolicyTableReader, usual: ScalingRule): ScalingRule {
  const thresholds = LOAD_SIGNALS.flatMap((signal) => {
    const [name, read] = THRESHOLDS[signal];
    const value = table.value(name, orOff(read)) ?? usual.thresholds[signal] ?? Infinity;
    return value === Infinity ? [] : [[signal, value] as const];
  });
  return {
    thresholds: Object.fromEntries(thresholds),
    forMs: table.value('for', parseTime) ?? usual.forMs,
    pauseMs: table.value('pause', parseTime) ?? usual.pauseMs,
  };
}

function requireConsistent({ everyMs, grow, maxNodes, minNodes, shrink }: Policy, top: PolicyTableReader): void {
  if (maxNodes < minNodes) top.problem('max-nodes', `must be at least min-nodes, which is ${minNodes}.`);
  if (everyMs < EVERY_MS.min || everyMs > EVERY_MS.max) top.problem('every', 'expected a duration from 100ms to 1h.');
  for (const signal of LOAD_SIGNALS) {
    const [name] = THRESHOLDS[signal];
    if ((shrink.thresholds[signal] ?? 0) < (grow.thresholds[signal] ?? Infinity)) continue;
    top.problem(`shrink.${name}`, `must be below grow.${name}, or the ring would keep growing and shrinking.`);
  }
}

/** Also accepts `off`, as a threshold that is never reached. */
function orOff(read: (text: string) => number): (text: string) => number {
  return (text) => (/^(off|false)$/i.test(text) ? Infinity : read(text));
}

/** Requires the percent sign, because either 0.7 or 70 could mean 70 %. */
function parsePercent(text: string): number {
  const percent = Number(/^(\d{1,3}(?:\.\d{1,3})?)\s*%$/.exec(text)?.[1]);
  if (percent > 0 && percent <= 100) return percent / 100;
  throw new InvalidArgumentError('expected a percentage up to "100%", including the % sign, or "off".');
}

/**
 * Parses a duration. A unit is required, because a latency threshold of `20`, meant as ms, would be read as 20 seconds.
 */
function parseTime(text: string): number {
  if (/\d$/.test(text))
    throw new InvalidArgumentError('expected a duration with a unit, such as "20ms", "30s" or "10m".');
  return parseDuration(text.toLowerCase().replace(' ', ''));
}

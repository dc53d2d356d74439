/**
 * Parses the `[provider]` table of an autoscaling policy file, which says how nodes are started and stopped. The
 * resource that the provider scales must be named explicitly; it has no default.
 */
import { accessSync, constants, readFileSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ProviderSettings } from '@torc/server/autoscale/autoscale-settings';
import { PEER_PORT_OFFSET } from '@torc/server/settings/peer-list';
import { isLoopback } from '@torc/server/net/loopback';
import { InvalidArgumentError } from 'commander';
import { parseDuration, integerParser } from '../../flags/flag-values.ts';
import type { PolicyTableReader } from './policy-table.ts';

const KINDS = ['process', 'kubernetes', 'command'] as const;

const DEFAULT_PREFIX = 'auto-';
const TIMEOUT_MS = { command: 300_000, kubernetes: 10_000 };
const MAX_WAIT_MS = 86_400_000;

/** Relative paths are resolved against `folder`. The result is meaningless if `table` has recorded a problem. */
export function parseProviderSettings(
  table: PolicyTableReader,
  folder: string,
  maxNodes: number,
): ProviderSettings | undefined {
  const kind = table.required('kind', kindOf);
  const path = (text: string): string => resolve(folder, matching(/^\P{Cc}+$/u, 'a path')(text));
  if (kind === undefined) return undefined;
  if (kind === 'kubernetes') {
    const name = matching(/^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/, 'a Kubernetes name: lower-case letters, digits and -');
    const file = (text: string): string => usable(path(text), constants.R_OK, 'read');
    const namespaceIn = (text: string): string => name(readFileSync(file(text), 'utf8').trim());
    const ownNamespace = table.value('namespace-file', namespaceIn);
    const volumeClaim = table.value('volume-claim', name);
    return {
      kind,
      server: table.required('server', serverOf) ?? '',
      namespace:
        (ownNamespace === undefined ? table.required('namespace', name) : table.value('namespace', name)) ??
        ownNamespace ??
        '',
      statefulSet: table.required('statefulset', name) ?? '',
      ...(volumeClaim !== undefined && { volumeClaim }),
      tokenFile: table.value('token-file', file),
      caFile: table.value('ca-file', file),
      timeoutMs: table.value('timeout', parseWait) ?? TIMEOUT_MS.kubernetes,
    };
  }
  const prefixOf = matching(
    /^[a-z\d][\w-]{0,30}[a-z_-]$/i,
    'a prefix for node names: letters, digits and -, not ending in a digit',
  );
  const prefix = table.value('prefix', prefixOf) ?? DEFAULT_PREFIX;
  if (kind === 'process') {
    const firstPort = table.required('first-port', integerParser(1, 65_535 - PEER_PORT_OFFSET - maxNodes)) ?? 0;
    return {
      kind,
      prefix,
      directory: table.required('directory', path) ?? '',
      firstPort,
      flags: table.stringArray('flags'),
    };
  }
  const program = (text: string): string => usable(path(text), constants.X_OK, 'run');
  const [start = '', stop = ''] = [table.required('start', program), table.required('stop', program)];
  return { kind, prefix, start, stop, timeoutMs: table.value('timeout', parseWait) ?? TIMEOUT_MS.command };
}

function parseWait(text: string): number {
  const ms = parseDuration(text);
  if (ms <= MAX_WAIT_MS) return ms;
  throw new InvalidArgumentError('the maximum is one day.');
}

function kindOf(text: string): (typeof KINDS)[number] {
  const kind = KINDS.find((one) => one === text.toLowerCase());
  if (kind === undefined) throw new InvalidArgumentError(`expected one of ${KINDS.join(', ')}.`);
  return kind;
}

function matching(pattern: RegExp, what: string): (text: string) => string {
  return (text) => {
    if (pattern.test(text)) return text;
    throw new InvalidArgumentError(`expected ${what}.`);
  };
}

function serverOf(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.href !== url.origin + url.pathname) {
    throw new InvalidArgumentError('expected a URL without a user or a query, such as https://kubernetes.default.svc.');
  }
  if (url.protocol === 'https:' || isLoopback(url.hostname.replaceAll(/[[\]]/g, ''))) return url.href;
  throw new InvalidArgumentError(
    'a server that is not on loopback requires https, or the token would be sent unencrypted.',
  );
}

function usable(path: string, mode: number, verb: string): string {
  try {
    accessSync(path, mode);
    if (statSync(path).isFile()) return path;
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    throw new InvalidArgumentError(isMissing ? `there is no file ${path}.` : `this user may not ${verb} ${path}.`);
  }
  throw new InvalidArgumentError(`${path} is not a file.`);
}

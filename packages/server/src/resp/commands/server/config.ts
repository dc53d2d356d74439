/** CONFIG: reads and changes settings. */
import { asciiBytes } from '@torc/base/bytes';
import { SETTINGS, type Setting } from '../../server-settings.ts';
import { Glob } from '../../values/glob.ts';
import { wrongArity } from '../../dispatch.ts';
import { clampToSafe } from '../../values/int64.ts';
import type { Session } from '../../session.ts';
import type { Row, Container } from '../../table/row.ts';

const configGet: Row = {
  name: 'config|get',
  arity: -3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '2.0.0',
  summary: 'Answers settings that match the patterns.',
  complexity: 'O(N)',
  syntax: '{parameter} ...',
  run(session): void {
    const { args, info, reply } = session;
    const globs: Glob[] = [];
    for (let at = 2; at < args.count; at += 1) globs.push(new Glob(asciiBytes(session.text(at).toLowerCase())));
    const found = SETTINGS.filter(({ name }) => globs.some((glob) => glob.matches(asciiBytes(name), 0, name.length)));
    reply.value(new Map(found.map((setting) => [setting.name, String(setting.value(info))])));
  },
};

const configResetstat: Row = {
  name: 'config|resetstat',
  arity: 2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '2.0.0',
  summary: 'Forgets the statistics of commands and errors.',
  run(session): void {
    session.info.stats.reset();
    session.reply.ok();
  },
};

const configRewrite: Row = {
  name: 'config|rewrite',
  arity: 2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '2.8.0',
  summary: 'Answers that there is no configuration file: a node changes none, and its settings are those of its start.',
  run(session): void {
    session.reply.error('ERR The server is running without a config file');
  },
};

/** CONFIG SET name value [name value …]: all or none, until the process ends. */
const configSet: Row = {
  name: 'config|set',
  arity: -4,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  since: '2.0.0',
  summary: 'Changes settings that can be changed while the node runs.',
  complexity: 'O(N)',
  syntax: '{parameter value} ...',
  run(session): void {
    const { args, reply } = session;
    if (args.count % 2 !== 0) return reply.error(wrongArity(configSet));
    const changes: (() => void)[] = [];
    const named = new Set<string>();
    for (let at = 2; at < args.count; at += 2) {
      const name = session.text(at);
      const setting = SETTINGS.find((one) => one.name === name.toLowerCase());
      if (setting === undefined) {
        return reply.error(`ERR Unknown option or number of arguments for CONFIG SET - '${name}'`);
      }
      const problem = named.has(setting.name) ? 'duplicate parameter' : plan(session, setting, at + 1, changes);
      if (problem !== undefined) {
        return reply.error(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${problem}`);
      }
      named.add(setting.name);
    }
    for (const change of changes) change();
    reply.ok();
  },
};

/** Adds the change; what is wrong with it, if anything is. */
function plan(session: Session, { change }: Setting, arg: number, changes: (() => void)[]): string | undefined {
  if (change === undefined) return "can't set immutable config";
  const value = session.int64(arg);
  if (value === undefined) return "argument couldn't be parsed into an integer";
  if (value < change.least || value > change.most) {
    return `argument must be between ${change.least} and ${change.most} inclusive`;
  }
  changes.push(() => change.set(session.info, clampToSafe(value)));
  return undefined;
}

export const config: Container = {
  name: 'config',
  arity: -2,
  since: '2.0.0',
  summary: 'Tells and changes settings.',
  helpSince: '5.0.0',
  subcommands: [configGet, configResetstat, configRewrite, configSet],
};

/** CONFIG: reads and changes settings. */
import { asciiBytes } from '@torc/base/bytes';
import { DEFAULT_USER } from '@torc/commands/acl/user';
import { byteString } from '@torc/commands/args';
import { isError } from '@torc/commands/routing/reply-parts';
import type { Render } from '../../resp/ring/parked-replies.ts';
import { SETTINGS, type Setting } from './settings.ts';
import { Glob } from '@torc/base/glob';
import { wrongArity } from '@torc/commands/errors';
import { clampToSafe } from '@torc/commands/values/int64';
import type { Session } from '@torc/commands/session';
import type { Container } from '@torc/commands/table/row';
import { changeUsers } from '../users/change-users.ts';

export const config: Container = {
  name: 'config',
  since: '2.0.0',
  summary: 'Reads and changes settings.',
  helpSince: '5.0.0',
  shared: { flags: ['admin', 'noscript', 'loading', 'stale'] },
  subcommands: {
    get: {
      summary: 'Returns settings that match the patterns.',
      complexity: 'O(N)',
      syntax: '{parameter} ...',
      run(session): void {
        const { args, info, reply } = session;
        const globs: Glob[] = [];
        for (let at = 2; at < args.count; at += 1) globs.push(new Glob(asciiBytes(session.text(at).toLowerCase())));
        const found = SETTINGS.filter(({ name }) =>
          globs.some((glob) => glob.matches(asciiBytes(name), 0, name.length)),
        );
        reply.value(new Map(found.map((setting) => [setting.name, String(setting.value(info))])));
      },
    },
    resetstat: {
      summary: 'Resets the statistics of commands and errors.',
      run(session): void {
        session.info.stats.reset();
        session.reply.ok();
      },
    },
    rewrite: {
      since: '2.8.0',
      summary: 'Returns an error: a node never writes its configuration file.',
      run(session): void {
        session.reply.error('ERR The server is running without a config file');
      },
    },
    /** CONFIG SET name value [name value …]: all or none. */
    set: {
      tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
      summary: 'Changes runtime settings until the next start.',
      complexity: 'O(N)',
      syntax: '{parameter value} ...',
      mayQueue: (session) => passwordOf(planAll(session)) === undefined,
      begin(session) {
        const password = passwordOf(planAll(session));
        if (password === undefined) return undefined;
        const rules = password === '' ? ['nopass'] : ['resetpass', `>${password}`];
        return changeUsers(session, 'config|set', (users) => users.setUser(DEFAULT_USER, rules));
      },
      run(session): void {
        const { brought, reply } = session;
        const planned = planAll(session);
        if (typeof planned === 'string') return reply.error(planned);
        const begin = reply.end;
        if (planned.password === undefined) reply.ok();
        else (brought as Render)(reply);
        if (!isError(reply.bytes.subarray(begin))) for (const change of planned.changes) change();
      },
    },
  },
};

interface Planned {
  readonly changes: (() => void)[];
  /** The new `requirepass`, as a byte string. It is a change of the user `default`, and so durable. */
  password: string | undefined;
}

/** A string is an error reply. */
function planAll(session: Session): Planned | string {
  const { args } = session;
  if (args.count % 2 !== 0) return wrongArity({ name: 'config|set' });
  const planned: Planned = { changes: [], password: undefined };
  const named = new Set<string>();
  for (let at = 2; at < args.count; at += 2) {
    const name = session.text(at);
    const setting = SETTINGS.find((one) => one.name === name.toLowerCase());
    if (setting === undefined) return `ERR Unknown option or number of arguments for CONFIG SET - '${name}'`;
    const problem = named.has(setting.name) ? 'duplicate parameter' : plan(session, setting, at + 1, planned);
    if (problem !== undefined) return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${problem}`;
    named.add(setting.name);
  }
  return planned;
}

function passwordOf(planned: Planned | string): string | undefined {
  return typeof planned === 'string' ? undefined : planned.password;
}

/** Adds the change; what is wrong with it, if anything is. */
function plan(session: Session, setting: Setting, arg: number, planned: Planned): string | undefined {
  const { name, change, isFixed } = setting;
  if (name === 'requirepass') {
    planned.password = byteString(session.args, arg);
    return undefined;
  }
  if (isFixed === true) {
    const only = String(setting.value(session.info));
    return session.text(arg).toLowerCase() === only ? undefined : `this node supports only "${only}"`;
  }
  if (change === undefined) return "can't set immutable config";
  const value = session.int64(arg);
  if (value === undefined) return "argument couldn't be parsed into an integer";
  if (value < change.least || value > change.most) {
    return `argument must be between ${change.least} and ${change.most} inclusive`;
  }
  planned.changes.push(() => change.set(session.info, clampToSafe(value)));
  return undefined;
}

/** ACL: users and permissions. The reply to a change is sent once it is durable and the reachable peers have it. */
import { asciiBytes, latin1Bytes } from '@torc/base/bytes';
import { isKeyspaceEventChannel } from '@torc/node/pubsub/keyspace-events';
import type { ReplyValue } from '@torc/wire/resp/reply-buffer';
import { describeDenial } from '../../acl/access-check.ts';
import { asciiLowerCase } from '../../acl/command-catalog.ts';
import { CommandPermissions } from '../../acl/command-permissions.ts';
import {
  channelRules,
  databaseRules,
  formatKeyPatternRules,
  type Selector,
  userFlags,
  isUserName,
} from '../../acl/user.ts';
import { argText, NOT_AN_INTEGER, argTexts } from '../../args.ts';
import { arityFits } from '../../dispatch.ts';
import { subcommandSyntaxError, wrongArity } from '../../errors.ts';
import { defineAsyncCommandHandlers } from '../../keys/walk.ts';
import { renderError } from '../../render.ts';
import { CATEGORIES } from '../../table/description.ts';
import { clampToSafeInteger } from '../../values/int64.ts';
import type { AdminCall, AdminContainerCommand, AdminCommandServices } from '../admin-server.ts';
import { REDACTED } from '../info/slow-log.ts';
import { changeUsers } from './change-users.ts';

const FOR_ALL = ['noscript', 'loading', 'stale'] as const;
const DEFAULT_BITS = 256;
const MAX_BITS = 4096;
const DEFAULT_ENTRIES = 10;

export const acl: AdminContainerCommand = {
  name: 'acl',
  since: '6.0.0',
  summary: 'Manages users and their permissions.',
  helpSince: '6.0.0',
  shared: { flags: ['admin', ...FOR_ALL] },
  subcommands: {
    cat: {
      arity: -2,
      flags: FOR_ALL,
      summary: 'Lists the ACL categories, or the commands in a category.',
      syntax: '[categoryname]',
      run(call): void {
        const { args, server, reply } = call;
        if (args.count > 3) return reply.error(subcommandSyntaxError(call.args, 'ACL'));
        if (args.count === 2) return reply.value([...CATEGORIES]);
        const category = call.text(2).toLowerCase();
        if (!CATEGORIES.includes(category)) return reply.error(`ERR Unknown category '${call.text(2)}'`);
        const commands = [...server.access.users.catalog.commands.values()];
        reply.value(commands.filter(({ categories }) => categories.includes(category)).map(({ name }) => name));
      },
    },
    deluser: {
      summary: 'Deletes users and closes their connections, on every node.',
      syntax: 'username ...',
      ...defineAsyncCommandHandlers<AdminCommandServices>((call) => {
        const names = argTexts(call.args, 2);
        return changeUsers(call, 'acl|deluser', (users) => users.deleteUsers(names));
      }),
    },
    dryrun: {
      since: '7.0.0',
      summary: 'Checks whether a user may run a command, without running it.',
      syntax: 'username command [arg ...]',
      isSecret: (_args, arg) => arg >= 4,
      run: dryRun,
    },
    genpass: {
      flags: FOR_ALL,
      summary: 'Returns a random password in hexadecimal.',
      syntax: '[bits:integer]',
      run(call): void {
        const { args, reply } = call;
        if (args.count > 3) return reply.error(subcommandSyntaxError(call.args, 'ACL'));
        const bits = args.count === 3 ? call.int64(2) : DEFAULT_BITS;
        if (bits === undefined) return reply.error(NOT_AN_INTEGER);
        if (bits <= 0 || bits > MAX_BITS) {
          return reply.error(
            `ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to ${MAX_BITS}`,
          );
        }
        const digits = Math.ceil(Number(bits) / 4);
        reply.text(call.server.secureRandomBytes(digits).toHex().slice(0, digits));
      },
    },
    getuser: {
      summary: 'Describes a user.',
      complexity: 'O(N)',
      syntax: 'username',
      run({ args, server, reply }): void {
        const user = server.access.users.find(argText(args, 2))?.user;
        if (user === undefined) return reply.null();
        const head = { flags: new Set(userFlags(user)), passwords: [...user.hashes] };
        reply.value({ ...head, ...selectorFields(user.root), selectors: user.selectors.map(selectorFields) });
      },
    },
    list: {
      summary: 'Returns the users as the lines of an ACL file.',
      complexity: 'O(N)',
      run: ({ server, reply }) => reply.value(server.access.users.lines.map(latin1Bytes)),
    },
    load: {
      summary: "Replaces the users on all nodes with those in this node's ACL file.",
      complexity: 'O(N)',
      ...defineAsyncCommandHandlers<AdminCommandServices>((call) =>
        changeUsers(call, 'acl|load', (users) => users.load()),
      ),
    },
    log: {
      summary: 'Returns the failed logins and denied commands on this node, newest first.',
      complexity: 'O(N)',
      syntax: '[count:integer | RESET]',
      run: aclLog,
    },
    save: {
      summary: 'Writes the users into the ACL file of this node.',
      complexity: 'O(N)',
      ...defineAsyncCommandHandlers<AdminCommandServices>((call) =>
        changeUsers(call, 'acl|save', (users) => users.save().then(() => [])),
      ),
    },
    setuser: {
      summary: 'Creates or changes a user, on every node.',
      complexity: 'O(N)',
      syntax: 'username [rule ...]',
      isSecret: (_args, arg) => arg >= 2,
      ...defineAsyncCommandHandlers<AdminCommandServices>((call) => {
        const [name = '', ...rules] = argTexts(call.args, 2);
        if (isUserName(name)) return changeUsers(call, 'acl|setuser', (users) => users.setUser(name, rules));
        const problem = name === '' ? 'be empty' : 'contain spaces or null characters';
        return Promise.resolve(renderError(`ERR Usernames can't ${problem}`));
      }),
    },
    users: {
      summary: 'Returns the names of the users.',
      complexity: 'O(N)',
      run: ({ server, reply }) => reply.value(server.access.users.accounts.map(({ name }) => latin1Bytes(name))),
    },
    whoami: {
      flags: FOR_ALL,
      summary: 'Returns the user of the connection.',
      run: ({ reply, session: { account } }) => reply.value(account === undefined ? null : latin1Bytes(account.name)),
    },
  },
};

function selectorFields(selector: Selector): Record<string, ReplyValue | undefined> {
  return {
    commands: latin1Bytes(selector.commands.join(' ')),
    keys: latin1Bytes(formatKeyPatternRules(selector).join(' ')),
    channels: latin1Bytes(channelRules(selector).join(' ')),
    databases: databaseRules(selector)[0],
  };
}

/**
 * Implements ACL DRYRUN, which tests whether a user may run a command. The test uses the database that the calling
 * connection has selected.
 */
function dryRun(call: AdminCall): void {
  const { args, db, server, reply } = call;
  const account = server.access.users.find(argText(args, 2));
  if (account === undefined) return reply.error(`ERR User '${call.text(2)}' not found`);
  const base = server.table.findByName(call.text(3));
  const isSubcommand = base?.subcommands !== undefined && args.count > 4;
  const name = `${base?.name}|${isSubcommand ? asciiLowerCase(call.text(4)) : ''}`;
  const command = isSubcommand ? base.subcommands?.find((row) => row.name === name) : base;
  if (command === undefined) return reply.error(`ERR Command '${call.text(3)}' not found`);
  const asked = {
    bytes: args.bytes,
    starts: args.starts.subarray(3),
    ends: args.ends.subarray(3),
    count: args.count - 3,
  };
  if (!arityFits(command, asked.count)) return reply.error(wrongArity(command));
  const needs = new CommandPermissions(command, asked, db);
  const denial = command.flags.includes('no_auth') ? undefined : account.rights.denial(needs);
  if (denial === undefined) reply.ok();
  else reply.value(latin1Bytes(`This user has no permissions to ${describeDenial(denial, needs)}`));
}

function aclLog(call: AdminCall): void {
  const { args, server, reply } = call;
  const { access } = server;
  if (args.count > 3) return reply.error(subcommandSyntaxError(call.args, 'ACL'));
  if (args.count === 3 && call.isWord(2, 'reset')) {
    access.log.reset();
    return reply.ok();
  }
  const maxEntries = args.count === 3 ? call.int64(2) : DEFAULT_ENTRIES;
  if (maxEntries === undefined) return reply.error(NOT_AN_INTEGER);
  const entries = access.log.entries.slice(0, Math.max(0, clampToSafeInteger(maxEntries)));
  reply.array(entries.length);
  for (const { count, reason, context, object, username, atMs, clientInfo } of entries) {
    reply.map(7);
    // A key, or the channel of its events, is logged truncated and without its database, so it cannot be checked.
    const namesKey = reason === 'key' || (reason === 'channel' && isKeyspaceEventChannel(latin1Bytes(object)));
    const shown = namesKey && !call.session.readsAllData ? REDACTED : object;
    const fields = { count, reason, context, object: latin1Bytes(shown), username: latin1Bytes(username) };
    for (const part of [...Object.entries(fields).flat(), 'age-seconds']) reply.value(part);
    // Encode the age of the ACL LOG entry by hand. It is the only RESP3 double that Torc sends.
    if (reply.protocol === 3) reply.raw(asciiBytes(`,${access.ageOf(atMs)}\r\n`));
    else reply.text(String(access.ageOf(atMs)));
    reply.text('client-info');
    reply.text(clientInfo);
  }
}

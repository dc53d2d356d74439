/** Generates `docs/reference/commands.md` from the command table. */
import type { Command, CommandGroup } from '@torc/commands/command';
import { stripTypeAnnotations } from '@torc/commands/table/syntax';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { TORC_ONLY_COMMANDS, RULES } from '../differential/rules.ts';
import { EXAMPLES, exampleText } from './command-examples.ts';

const GROUPS: readonly (readonly [CommandGroup, string])[] = [
  ['string', 'Strings'],
  ['bitmap', 'Bits'],
  ['hash', 'Hashes'],
  ['list', 'Lists'],
  ['set', 'Sets'],
  ['sorted-set', 'Sorted sets'],
  ['stream', 'Streams'],
  ['json', 'JSON'],
  ['search', 'Search'],
  ['geo', 'Geo'],
  ['hyperloglog', 'HyperLogLog'],
  ['generic', 'Keys'],
  ['transactions', 'Transactions'],
  ['pubsub', 'Publish and subscribe'],
  ['connection', 'Connection'],
  ['server', 'Server'],
  ['scripting', 'Scripting'],
  ['cluster', 'Cluster'],
];

const INTERNAL = COMMANDS.rows.filter(({ isInternal }) => isInternal).map(({ name }) => name);

export function commandsPage(): string {
  const rows = COMMANDS.rows.filter(({ isInternal }) => !isInternal).flatMap((row) => row.subcommands ?? [row]);
  const parts = [
    '# Commands',
    `Torc supports the ${rows.length} commands and subcommands on this page. Any other command returns Redis's
\`ERR unknown command\` error, which suggests an alternative for common commands. [The RESP server](../internals/resp.md)
explains how replies, transactions, SCAN and limits work.`,
    `Replies match Redis 7.0 byte for byte, in RESP2 and RESP3, except for the differences listed at the end of this page. A
test checks this by sending the same commands to both servers.`,
    `Each table is followed by tested examples, in the output format of redis-cli. Each example starts with an empty database,
and \`…\` marks output that varies.`,
    `You can send any command to any node of a ring. The \`ring\` column shows where the command runs: \`leader\` on the leader
of its keys, \`all\` across the whole ring, and \`here\` on the node or connection that receives it.`,
    'This page is generated from the command table in `packages/server/src/admin/server-commands.ts`.',
  ];
  for (const [group, title] of GROUPS) {
    const lines = rows.filter((row) => row.group === group).map((row) => tableLine(row));
    if (lines.length === 0) continue;
    parts.push(`## ${title}`, ['| command | description | ring | since |', '|---|---|---|---|', ...lines].join('\n'));
    const names = new Set(rows.filter((row) => row.group === group).map(({ name }) => name));
    const examples = EXAMPLES.filter(({ command }) => names.has(command)).map((example) => exampleText(example));
    parts.push(`\`\`\`text\n${examples.join('\n\n')}\n\`\`\``);
  }
  const internal = INTERNAL.map((name) => `\`${name.toUpperCase()}\``).join(', ');
  parts.push(
    '## Internal commands',
    `Only Torc's own programs send these, and any release may change them: ${internal}. You may need their names in [ACL rules](acl.md).`,
  );
  parts.push('## Differences from Redis', differences());
  return `${parts.join('\n\n')}\n`;
}

function tableLine(row: Command): string {
  const { name, syntax, summary, since } = row;
  const words = `${name.replace('|', ' ').toUpperCase()} ${stripTypeAnnotations(syntax)}`.trim();
  return `| \`${words.replaceAll('|', '\\|')}\` | ${summary} | ${onRingWord(row)} | ${name.startsWith('torc.') ? 'Torc' : since} |`;
}

function onRingWord({ keySpecs, name, onRing, publishes }: Command): string {
  if (onRing !== undefined || publishes === true) return 'all';
  return keySpecs.length > 0 || name === 'exec' ? 'leader' : 'here';
}

function differences(): string {
  const lines = [...RULES, ...[...TORC_ONLY_COMMANDS].map(([name, why]) => [name, { why }] as const)]
    .filter(([name]) => !name.endsWith('|help') && !INTERNAL.includes(name))
    .map(([name, { why }]) => `| \`${name.replace('|', ' ').toUpperCase()}\` | ${why} |`);
  const others = [
    ['`HELP` of any command', 'the text lists the subcommands that Torc supports'],
    [
      '`SET` with `IFEQ`, `IFNE`, `IFDEQ` or `IFDNE`',
      'added in Redis 8.4, and compared with Redis 8.8; with `GET` and a malformed digest, Redis sends the value before the error, and Torc only the error',
    ],
    [
      '`JSON.*`',
      'follows Redis 8, but is not compared with it; see [JSON documents](../using/json.md#differences-from-redis)',
    ],
    ['`FT.*`', 'a part of Redis 8; see [search](../using/search.md#differences-from-redis)'],
    ['expiry beyond 2^53 ms', 'The key expires at 2^53 − 1 ms, in the year 287,396'],
    ['values beyond the limit', '`ERR value too long …`: the default limit is 16 MiB'],
    [
      '`WAIT`',
      'waits for at most a minute, and returns immediately if asked for more followers than exist; returns 0 on a standalone node',
    ],
    [
      '`CLUSTER`',
      'a standalone node replies as a one-node cluster, but to `CLUSTER INFO` only with `--cluster-enabled yes`; Redis without cluster support rejects `CLUSTER`, `READONLY` and `READWRITE`',
    ],
    [
      '`FLUSHALL SAVE`, `DEBUG SLEEP` inside `MULTI`; in a sharded database also `SCAN KEYS RANDOMKEY FLUSHDB`',
      '`ERR Command not allowed inside a transaction`: these commands do not run atomically',
    ],
    ['`DEBUG`', 'only with `--enable-debug-command`, and only `SLEEP` and `ERROR`'],
  ].map(([what, why]) => `| ${what} | ${why} |`);
  return ['| command | difference |', '|---|---|', ...lines.sort(), ...others].join('\n');
}

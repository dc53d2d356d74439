/** Generates the reference of redis.conf from the table of directives. */
import { DIRECTIVE_ROWS, type DirectiveRow, namesOf } from '../../src/redis-conf/directives.ts';

const BEGIN = `# redis.conf

\`torc start\` accepts the configuration file and the flags of \`redis-server\`, from Redis 6.2 to 8.8 and Valkey 9.1. Each
directive is [applied](#applied), [refused](#refused) with an alternative, or ignored as [unnecessary](#unnecessary).
The tables are generated from the code.

\`\`\`bash
torc start /etc/redis/redis.conf --config-check     # lists the problems, with file and line
torc start /etc/redis/redis.conf --daemonize no     # flags override the file
torc start --dir /var/lib/torc --maxclients 500 --save 60 1
torc start redis.conf --print-config > torc.toml    # converts the file; you must fill in passwords and users
\`\`\`

## Syntax and precedence

The syntax is Redis's, including quotes, escapes, units, and \`include\` with wildcards. The last line with a name wins.
Relative paths in the file are relative to \`dir\`, and those in flags to the working directory. An unknown directive is
an error. So are two directives on one line. **\`save ""\` does not keep data off the disk**, and causes a warning.

A [setting](configuration.md) comes from the first of these that has it:

1. Torc's flags, such as \`--max-connections\`.
2. Redis's flags, such as \`--maxclients\`.
3. \`TORC_\` variables.
4. The redis.conf.
5. The TOML file of \`--config\`.

With a redis.conf, even \`/dev/null\`, the default port is 6379. Without \`bind\`, a standalone node then listens on all
addresses if every user has a password or \`protected-mode\` is \`no\`, and otherwise on loopback. Without \`dir\`, the data
directory stays \`./data/node-1\`.

Flags that both programs have keep Torc's meaning: \`--port 0\` alone and \`--tls-port 0\` pick a free port, and
\`--cluster-enabled\` [selects the replies](../using/cluster-clients.md#clients-that-detect-a-cluster) that clients get.

Debian's file has \`daemonize yes\`, so the command returns once the node listens. Under systemd, use
[Torc's unit](../operating/deploy.md#systemd) and \`--daemonize no\`: Redis's unit waits for a notification, and forbids
the run-time compilation that Node.js needs.

## Redis's data files

A node does not load an RDB or append-only file. If it finds one in a new data directory, it does not start, and
prints the \`torc import\` command for it. [Moving from Redis](../using/moving-from-redis.md#reuse-rediss-files) has the
steps.

## Unix sockets

\`unixsocket\` opens a socket beside the TCP port, or with \`port 0\` in place of it. A socket left by a killed process is
replaced; a socket in use, or any other file, prevents the start. A member of a ring also needs its TCP port, and
forwards commands from the socket even with \`--redirect moved\`. The \`torc\` command and the Node.js client use TCP only.

## Idle clients

\`timeout\` closes a connection within a second after it has been idle for that long. Subscribers, monitors, and clients
that wait for a reply or have yet to read one are exempt. \`CONFIG SET timeout\` changes it for one node, until it
restarts.
`;

export function redisConfPage(): string {
  const applied = DIRECTIVE_ROWS.filter((row) => row.treatment === 'applied').map(
    (row) => `| ${namesCell(row)} | \`${row.setting}\` | ${row.note ?? ''} |\n`,
  );
  const refused = DIRECTIVE_ROWS.filter((row) => row.treatment === 'refused').map(
    (row) => `| ${namesCell(row)} | ${row.unless?.text ?? ''} | ${sentence(row.advice)} |\n`,
  );
  const unnecessary = DIRECTIVE_ROWS.filter((row) => row.treatment === 'unnecessary').map(
    (row) => `| ${sentence(row.reason)} | ${namesCell(row)} |\n`,
  );
  return `${BEGIN}
## Applied

| directive | [setting](configuration.md) | notes |
|---|---|---|
${applied.join('')}
## Refused

The node does not start with one of these, unless its value is empty or harmless.

| directive | harmless if | alternative |
|---|---|---|
${refused.join('')}
## Unnecessary

At each start, one log line (\`directives-ignored\`) names those that were given.

| reason | directives |
|---|---|
${unnecessary.join('')}`;
}

function namesCell(row: DirectiveRow): string {
  return namesOf(row)
    .map((name) => `\`${name}\``)
    .join(', ');
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

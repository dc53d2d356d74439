/**
 * Runs documented commands and programs verbatim, as a reader would. Only ports and paths are replaced: 7379, 8379 and
 * the following ports by free ones, and `/var/lib/torc` and `./data` by the test's own directories.
 */
import assert from 'node:assert/strict';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { root } from '../../../tools/root.ts';
import { type CodeBlock, type DocumentedCommand, expectedOutputOf } from './code-blocks.ts';
import { ServerCommand } from './server-command.ts';

/** Commands that start servers and run until they are stopped. */
const SERVES = /^(npm start|npm run torc -- (dev|start)|torc (start|dev)(?!.*--(print-config|config-check)))/;

/** Commands that may exit with 1, because a node was killed or because there is no output to match yet. */
const MAY_FAIL = /torc( --)? status|grep torc_errors_total/;
const PEER_OFFSET = 10_000;

/** The replacements for 7379 and 8379. Commands with the same ports also get the same data directories. */
export interface Ports {
  readonly port: number;
  readonly httpPort: number;
}

export interface RunOptions {
  /** The ports of the servers that the commands start. Default: free ones. */
  readonly own?: Ports;
  /** A running ring, which gets the commands until they start a server. */
  readonly shared?: Ports;
  /** Runs after the last command, before the servers are stopped. */
  readonly check?: () => Promise<void>;
}

export async function freeDocumentedPorts(): Promise<Ports> {
  return { port: await freePortRange(6), httpPort: await freePortRange(3) };
}

export class Reader implements AsyncDisposable {
  readonly place: TorcShellSandbox = new TorcShellSandbox();

  constructor() {
    const { folder } = this.place;
    writeFileSync(join(folder, 'torc.toml'), 'memory = "300mb"\n');
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }\n');
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  }

  /**
   * Runs commands in order. Servers keep running until the last command ends, and other commands wait until the servers
   * are ready.
   */
  async run(commands: readonly DocumentedCommand[], options: RunOptions): Promise<void> {
    const { shared, check } = options;
    const startsServer = commands.some(({ command }) => SERVES.test(command));
    const own = options.own ?? (startsServer || shared === undefined ? await freeDocumentedPorts() : shared);
    const servers: ServerCommand[] = [];
    let variables = '';
    /** Replaces `PID` in a command: the process ID that an earlier command printed. */
    let pid = 'PID';
    try {
      for (const { command, prints } of commands) {
        const ports = servers.length > 0 || SERVES.test(command) || /^\w+=\S+$/.test(command) ? own : (shared ?? own);
        const line = this.substitute(command, ports).replace(/\bPID\b/, pid);
        if (/^\w+=\S+$/.test(line)) variables += `${line}; `;
        else if (SERVES.test(command)) servers.push(new ServerCommand(this.place, variables + line, ports.port));
        else {
          await Promise.all(servers.map((server) => server.ready()));
          const { code, text, err } = await this.place.sh(line, ports.port);
          assert.ok(code === 0 || (code === 1 && MAY_FAIL.test(command)), `${line}\nended with ${code}\n${text}${err}`);
          if (prints !== undefined) assert.equal(text.trim(), prints, line);
          pid = /^process_id:(\d+)/m.exec(text)?.[1] ?? pid;
        }
      }
      await Promise.all(servers.map((server) => server.ready()));
      await check?.();
    } finally {
      await Promise.all(servers.map((server) => server.stop()));
    }
  }

  /** Substitutes the test's ports and directories into a command. npm scripts are taken from this checkout. */
  substitute(line: string, { port, httpPort }: Ports): string {
    const { folder } = this.place;
    const moved = line
      .replaceAll(/\b83(79|8[01])\b/g, (_, last: string) => String(httpPort + Number(last) - 79))
      .replaceAll(/\b(1?)73(79|8\d)\b/g, (_, peer: string, last: string) =>
        String(port + Number(last) - 79 + (peer === '' ? 0 : PEER_OFFSET)),
      )
      .replaceAll('/var/lib/torc', join(folder, `var-${port}`))
      .replaceAll('./data', join(folder, `data-${port}`))
      .replaceAll(/\/etc\/torc\.toml/g, join(folder, 'torc.toml'));
    if (!moved.startsWith('npm ')) return moved;
    const own = ` --port ${port} --data ${join(folder, `data-${port}`)}`;
    const whole = moved.startsWith('npm start')
      ? `npm start --${own} --http-port ${httpPort}`
      : moved.replace(/ -- dev\b.*/, (dev) => dev + own);
    return `cd '${root}' && ${whole}`;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.place.remove();
  }
}

export function programCommand(block: CodeBlock): DocumentedCommand {
  const node = `'${process.execPath}' --conditions=torc-src`;
  const file = `program.m${block.language}`;
  return {
    command: [`cat > ${file} <<'END' && ${node} ${file}`, ...block.lines, 'END'].join('\n'),
    prints: expectedOutputOf(block).join('\n'),
  };
}

export function withRedisAt(port: number, command: string): string {
  return command.replace('localhost:6379', `127.0.0.1:${port}`);
}

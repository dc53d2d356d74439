/** A `InProcessMember` with one client, whose commands and replies are lines of text. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CommandTable } from '@torc/commands/table/command-table';
import type { RequestOutcome, RoutedRequest } from '@torc/ring/request';
import { RespConnection } from './differential/pair.ts';
import { formatReplyAsOneLine as textOf } from '@torc/testkit/clients/reply-tree';
import { InProcessMember } from './in-process-member.ts';

export class MemberWithClient implements AsyncDisposable {
  readonly node: InProcessMember;
  readonly #folder: string;
  readonly #line: RespConnection;

  private constructor(node: InProcessMember, folder: string, line: RespConnection) {
    this.node = node;
    this.#folder = folder;
    this.#line = line;
  }

  static async begin(table?: CommandTable): Promise<MemberWithClient> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    const node = await InProcessMember.start({ layout: 'sharded', dataDirectory: join(folder, 'data'), table });
    return new MemberWithClient(node, folder, await RespConnection.open(node.port));
  }

  /** Sends the commands in one socket write, and returns their replies. Arguments are separated by spaces. */
  async ask(...commands: readonly string[]): Promise<string[]> {
    const replies = await this.#line.send(commands.map((command) => command.split(' ')));
    return replies.map((reply) => textOf(reply));
  }

  /** Stops intercepting commands, so that they run normally. */
  stopIntercepting(): void {
    this.node.leaders.interceptor = (_command, _ended, carry) => carry();
  }

  /** Returns a set that collects the roles of all later requests, which run normally. */
  recordRoles(): ReadonlySet<RoutedRequest['role']> {
    const roles = new Set<RoutedRequest['role']>();
    this.node.leaders.interceptor = ({ role }, _ended, carry) => {
      roles.add(role);
      carry();
    };
    return roles;
  }

  /** Makes every later command end with `outcome` without being run. */
  endAll(outcome: RequestOutcome): void {
    this.node.leaders.interceptor = (_command, ended) => ended(outcome);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#line.socket.destroy();
    await this.node[Symbol.asyncDispose]();
    await rm(this.#folder, { recursive: true, force: true });
  }
}

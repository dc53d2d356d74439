/** Describes how to generate and compare the commands of one data type. All text is Latin-1, one character a byte. */
import type { Command, CommandGroup } from '@torc/commands/command';
import type { SyntaxArgument } from '@torc/commands/table/syntax';
import type { ReplyTree } from '@torc/testkit/clients/reply-tree';
import type { DifferenceRule } from '../rule.ts';
import type { ArgumentGenerator } from './argument-generator.ts';

export type CommandWords = readonly string[];

export interface Suite {
  /** The suite compares the commands of this group. `TORC_DIFFERENTIAL_GROUPS` selects suites by it. */
  readonly group: CommandGroup;
  /** The reply of TYPE for the suite's keys. */
  readonly type: string;
  /** Whether the suite is compared with Redis 8.8 instead of 7.0, which has bugs in these commands. */
  readonly needsRedis8?: boolean;
  /** Commands of other groups that belong to this suite, and are left out of the streams of string commands. */
  readonly owns?: CommandWords;
  /** Commands of other groups that are also sent. */
  readonly borrows?: CommandWords;
  /** Commands that are never generated, because another test compares them. */
  readonly omits?: CommandWords;
  /** Returns a command that adds elements to a key. */
  grow(key: string, draw: ArgumentGenerator): CommandWords;
  /** Returns the commands that read all of a key's data. */
  dump(key: string): readonly CommandWords[];
  /** Returns the value of one argument of a command's syntax, or `undefined` for the default. */
  value?(argument: SyntaxArgument, draw: ArgumentGenerator, row: Command): string | undefined;
  /** Generates all arguments after the name, for commands whose syntax says too little. */
  readonly calls?: Readonly<Record<string, (draw: ArgumentGenerator) => CommandWords>>;
  /** The accepted differences, by command. They also apply inside MULTI and scripts, and to `dump`. */
  readonly rules?: Readonly<Record<string, DifferenceRule>>;
  /**
   * For writes with a random effect: returns commands for both servers that make their data equal again. Such a write
   * is the last of its batch, and is never in MULTI or a script.
   */
  readonly reconcile?: Readonly<
    Record<string, (sent: CommandWords, torc: ReplyTree, redis: ReplyTree) => readonly CommandWords[]>
  >;
}

/** The HELP of a command with subcommands, from its rows: lines as Redis lays them out. */
import { type ReplyValue, StatusLine } from '@torc/wire/resp/reply-buffer';
import type { Command } from '../command.ts';

export function helpLines(
  container: string,
  subcommands: readonly Pick<Command, 'name' | 'syntax' | 'summary'>[],
): ReplyValue {
  const lines = [`${container.toUpperCase()} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`];
  for (const { name, syntax, summary } of subcommands) {
    const word = name.slice(container.length + 1).toUpperCase();
    lines.push(`${word} ${withoutTypes(syntax)}`.trimEnd(), `    ${summary}`);
  }
  return lines.map((line) => new StatusLine(line));
}

/** Syntax for people: without the types that are for COMMAND DOCS. */
export function withoutTypes(syntax: string): string {
  return syntax.replaceAll(/([a-z0-9])(?<!ip):(key|integer|double|pattern|string|unix-time)\b/g, '$1');
}

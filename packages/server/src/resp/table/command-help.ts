/** The HELP of a command with subcommands, from its rows: lines as Redis lays them out. */
import type { Command } from '../command.ts';
import type { Session } from '../session.ts';

export function answerHelp({ reply }: Session, container: Command): void {
  const subcommands = container.subcommands ?? [];
  const lines = [`${container.name.toUpperCase()} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`];
  for (const { name, syntax, summary } of subcommands) {
    const word = name.slice(container.name.length + 1).toUpperCase();
    lines.push(`${word} ${withoutTypes(syntax)}`.trimEnd(), `    ${summary}`);
  }
  reply.array(lines.length);
  for (const line of lines) reply.status(line);
}

/** Syntax for people: without the types that are for COMMAND DOCS. */
export function withoutTypes(syntax: string): string {
  return syntax.replaceAll(/([a-z0-9])(?<!ip):(key|integer|double|pattern|string|unix-time)\b/g, '$1');
}

/**
 * The examples of the command reference. `command-examples.txt` is a transcript with one case for each command, in
 * which `…` stands for text that varies between calls.
 *
 * A command name may have a tag. `[newer]` means that the example needs Redis 8.8 instead of 7.0. `[Torc]` means that
 * standalone Redis replies differently. `[ring]` means that the command is meant for members of a cluster.
 */
import { readFileSync } from 'node:fs';
import { DATA_COMMANDS } from '@torc/commands/data-commands';
import { type RequestReplyExchange, parseTranscript } from '@torc/testkit/clients/transcript';

export interface CommandExample {
  /** The command's name in the command table, such as `client|id`. */
  readonly command: string;
  readonly where: 'anywhere' | 'newer' | 'Torc' | 'ring';
  readonly exchanges: readonly RequestReplyExchange[];
}

export const EXAMPLES: readonly CommandExample[] = parseTranscript(
  readFileSync(new URL('command-examples.txt', import.meta.url), 'utf8'),
).map(({ title, tags: [where = 'anywhere'], exchanges }) => ({
  command: title.toLowerCase().replace(' ', '|'),
  where: where as CommandExample['where'],
  exchanges,
}));

/**
 * Whether the example's command works on data. That excludes WAIT and Torc's own commands, which describe replicas, and
 * HELP and QUIT, which redis-cli treats specially.
 */
export function isDataCommand({ command }: CommandExample): boolean {
  if (/^(wait|quit|torc\..*|.*\|help)$/.test(command)) return false;
  return DATA_COMMANDS.some(({ name }) => name === command.split('|')[0]);
}

/** Formats an example's requests and replies as they appear in the examples file and in the command reference. */
export function exampleText({ exchanges }: CommandExample): string {
  return exchanges.map(({ request, reply }) => `> ${request}\n${reply}`.trimEnd()).join('\n');
}

/** Returns a pattern for the output of redis-cli when it runs all requests of an example in order. */
export function expectedOutput({ exchanges }: CommandExample): RegExp {
  const replies = exchanges.map(({ request, reply }) => {
    const pattern = reply.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`).replaceAll('…', '[^]*');
    // Accept any large TTL, because time passes between setting an expiry and querying it.
    return /^P?TTL /.test(request) ? pattern.replace(/(?<!-)\b\d{3,}$/, '\\d+') : pattern;
  });
  return new RegExp(`^${replies.join('\\s+')}\\s*$`);
}

/** What became of a command that was brought to a leader, as the bytes of a RESP reply. */
import { asciiBytes } from '@torc/base/bytes';
import { idText } from '@torc/base/hex';
import type { RequestOutcome } from '@torc/node/request';
import type { CommandArgs } from '../args.ts';
import type { Command } from '../command.ts';
import { REJECTION_CODES } from '../render.ts';
import { onlyReply } from './plain.ts';
import { replyOf } from './forwarded-runner.ts';

const LOST = 'UNKNOWN it was carried out once, and its reply was lost with the leader that wrote it';

export function ledReply(command: Command, asked: { readonly args: CommandArgs }, outcome: RequestOutcome): Uint8Array {
  if (outcome.outcome === 'unknown') return errorReply(`UNKNOWN ${idOf(command, asked.args)}${outcome.text}`);
  if (outcome.outcome !== 'done') return plainReply(outcome);
  const only = onlyReply(command, asked.args);
  return only === undefined ? plainReply(outcome) : asciiBytes(only);
}

/** The id under which TORC.RESOLVE finds the write, where the client gave one. */
function idOf({ name }: Command, { bytes, count, ends, starts }: CommandArgs): string {
  if (name !== 'torc.put') return '';
  const word = (arg: number): Uint8Array => bytes.subarray(starts[arg], ends[arg]);
  for (let arg = 3; arg + 1 < count; arg += 2) {
    if (Buffer.from(word(arg)).toString('latin1').toLowerCase() === 'id') return `id=${idText(word(arg + 1))} `;
  }
  return '';
}

/** The same where nobody can tell which reply was lost. */
export function plainReply(outcome: RequestOutcome): Uint8Array {
  if (outcome.outcome === 'answered') return replyOf(outcome.reply);
  if (outcome.outcome === 'done') return errorReply(LOST);
  if (outcome.outcome === 'unknown') return errorReply(`UNKNOWN ${outcome.text}`);
  return errorReply(`${REJECTION_CODES[outcome.code]} ${outcome.text}`);
}

export function errorReply(text: string): Uint8Array {
  return asciiBytes(`-${text.replaceAll(/[\r\n]/g, ' ')}\r\n`);
}

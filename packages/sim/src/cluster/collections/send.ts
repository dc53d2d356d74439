/** Sends commands on collections alone, in MULTI or from a script, and interprets the replies. */
import type { Level } from '@torc/base/consistency-level';
import { ErrorReply, type Reply, causeOfError } from '@torc/wire/resp/reply';
import type { OperationOutcome } from '../../checkers/job-queue.ts';
import { bytesToText } from '../buckets.ts';
import { type RequestResult, interpretReply, isArrayReply, type RespCommand } from '../requests.ts';
import type { SimConnection } from '../sim-connection.ts';
import { normalizeReply } from './model/commands.ts';
import type { ModelReply, CommandArgs } from './model/keyspace.ts';

export interface CommandBatch {
  readonly db: number;
  readonly level: Level;
  readonly form: 'alone' | 'multi' | 'script';
  /** The keys that a script declares. */
  readonly keys: CommandArgs;
  readonly commands: readonly CommandArgs[];
  readonly timeoutMs?: number | undefined;
}

export interface CommandBatchResult {
  readonly outcome: OperationOutcome;
  /** The commands that ran, and their replies. A fault can fail one command of a transaction, which is left out. */
  readonly commands: readonly CommandArgs[];
  readonly results: readonly ModelReply[];
  readonly code: string | undefined;
}

/** Runs the commands in ARGV, each of which is preceded by its number of words. */
const RUN_ALL = `local replies, at = {}, 1
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, last))
  at = last + 1
end
return replies`;

/** The errors that depend on the data, and that the model gives too. */
const DATA_ERROR = /^(WRONGTYPE|NOGROUP|BUSYGROUP|ERR no such key|ERR index out of range|ERR could not perform)/;
/** A fault can keep a new ring from agreeing on its formats. The whole transaction or script is then discarded. */
const FORMATS_PENDING = 'ERR the ring cannot store JSON documents yet';
/** No fault explains this error: it means that a head and its pages disagree. */
const BROKEN = /^DAMAGED.*collection/;

/** The connection reports an invalid reply as a violation, and the outcome is then unknown. */
export async function sendCommands(connection: SimConnection, sending: CommandBatch): Promise<CommandBatchResult> {
  const { form, commands, timeoutMs } = sending;
  const ran: CommandArgs[] = [];
  const results: ModelReply[] = [];
  const parseOne = (command: CommandArgs, reply: Reply): RequestResult | undefined => {
    if (reply instanceof ErrorReply && !DATA_ERROR.test(reply.text)) return failureOf(reply);
    ran.push(command);
    results.push(normalizeReply(command, resultOf(reply)));
    return { outcome: 'applied', values: [] };
  };
  const parse = (reply: Reply): RequestResult | undefined => {
    if (form === 'alone') return parseOne(commands[0] as CommandArgs, reply);
    if (reply instanceof ErrorReply) return failureOf(reply);
    if (reply === null && form === 'multi') return { outcome: 'rejected', values: [], code: 'aborted' };
    if (!isArrayReply(reply) || reply.length !== commands.length) return undefined;
    const answers = reply.map((item, at) => parseOne(commands[at] as CommandArgs, item));
    if (answers.includes(undefined)) return undefined;
    return answers.find((answer) => answer?.outcome === 'unknown') ?? { outcome: 'applied', values: [] };
  };
  const { outcome, code } = (await connection.send(sending, stepsOf(sending, parse), timeoutMs)).at(
    -1,
  ) as RequestResult;
  if (outcome === 'applied') return { outcome, commands: ran, results, code };
  return { outcome: outcome === 'silent' ? 'unknown' : outcome, commands, results: [], code };
}

function stepsOf({ form, keys, commands }: CommandBatch, parse: RespCommand['parse']): RespCommand[] {
  const last = (args: CommandArgs): RespCommand => ({ args, parse, takesErrors: true });
  if (form === 'alone') return [last(commands[0] as CommandArgs)];
  if (form === 'script') {
    const words = commands.flatMap((command) => [String(command.length), ...command]);
    return [last(['EVAL', RUN_ALL, String(keys.length), ...keys, ...words])];
  }
  const status = (args: CommandArgs, text: string): RespCommand => ({
    args,
    parse: (reply) => (reply === text ? { outcome: 'applied', values: [] } : undefined),
  });
  return [status(['MULTI'], 'OK'), ...commands.map((args) => status(args, 'QUEUED')), last(['EXEC'])];
}

function failureOf(reply: ErrorReply): RequestResult | undefined {
  // A client that waits in XREADGROUP gets this error when the stream is deleted.
  if (reply.code === 'UNBLOCKED') return { outcome: 'rejected', values: [], code: reply.code };
  if (reply.text.includes(FORMATS_PENDING)) return { outcome: 'rejected', values: [], code: reply.code };
  return BROKEN.test(causeOfError(reply).text) ? undefined : interpretReply({ parse: () => undefined }, reply);
}

function resultOf(reply: Reply): ModelReply {
  if (reply instanceof Uint8Array) return bytesToText(reply);
  if (reply instanceof ErrorReply) return `-${reply.code}`;
  return isArrayReply(reply) ? reply.map(resultOf) : (reply as ModelReply);
}

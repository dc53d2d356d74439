/** Commands on keys whose names say in which database they are, so that one transaction can use several databases. */
import { type CommandBatch, type CommandBatchResult, sendCommands } from '../collections/send.ts';
import type { SimConnection } from '../sim-connection.ts';

export const TRANSACTION_KEY_PREFIX = 'tx-';

export interface KeyCommand {
  /** A key in the command's database. */
  readonly key: string;
  readonly args: readonly string[];
}

/** `name` must not begin with a digit. */
export function keyInDatabase(db: number, name: string): string {
  return `${TRANSACTION_KEY_PREFIX}${db}${name}`;
}

export function databaseOfKey(key: string): number {
  return Number.parseInt(key.slice(TRANSACTION_KEY_PREFIX.length), 10);
}

/** Runs each command in the database of its key, and several commands in MULTI. The default level is `strict`. */
export async function sendKeyCommands(
  connection: SimConnection,
  keyCommands: readonly KeyCommand[],
  options: Partial<Pick<CommandBatch, 'form' | 'level' | 'timeoutMs'>> = {},
): Promise<Pick<CommandBatchResult, 'code' | 'outcome' | 'results'>> {
  const db = databaseOfKey((keyCommands[0] as KeyCommand).key);
  const commands = keyCommands.flatMap(({ key, args }) =>
    databaseOfKey(key) === db ? [args] : [['SELECT', String(databaseOfKey(key))], args, ['SELECT', String(db)]],
  );
  const form = commands.length === 1 ? 'alone' : 'multi';
  const result = await sendCommands(connection, { db, level: 'strict', form, keys: [], commands, ...options });
  return { ...result, results: result.results.filter((_, at) => result.commands[at]?.[0] !== 'SELECT') };
}

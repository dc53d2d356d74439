/** Derives the condition for which a blocked client waits from its command. */
import type { WaitCondition } from '@torc/node/blocking/waiters';
import type { CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { BlockingSpec, Command } from '../command.ts';
import { CommandAborted, errorReplyOfException } from '../errors.ts';
import { keyArguments, copyKeyArg } from '../table/keys.ts';

export interface BlockingCommand extends Command {
  readonly blocking: BlockingSpec;
}

export function isBlockingCommand(command: Command): command is BlockingCommand {
  return command.blocking !== undefined;
}

/** Returns the indexes of the arguments that name the keys to wait for. */
export function awaitedKeys(command: BlockingCommand, args: CommandArgs): readonly number[] {
  return command.blocking.keys?.(args) ?? keyArguments(command, args);
}

/** Returns the timeout in ms, or 0 for none. Returns `undefined` if the call runs as an ordinary command. */
export function blockingTimeoutMsOf(command: BlockingCommand, args: CommandArgs): number | undefined {
  try {
    const canWait = command.blocking.watch !== undefined || awaitedKeys(command, args).length > 0;
    return canWait ? command.blocking.timeoutMs(args) : undefined;
  } catch (error) {
    if (!(error instanceof CommandAborted)) throw error;
    return undefined;
  }
}

/** The result keeps `call`, which must not be used for anything else. */
export function waitConditionOf(call: Call, command: BlockingCommand): WaitCondition {
  const { blocking } = command;
  const awaited = awaitedKeys(command, call.args);
  const isReady = (index: number): boolean => {
    try {
      return blocking.isReady?.(call, awaited[index] as number) === true;
    } catch (error) {
      if (errorReplyOfException(error) === undefined) throw error;
      // The next attempt reports the error.
      return true;
    }
  };
  const keys = awaited.map((arg) => copyKeyArg(call.args, call.db, arg));
  return { keys, type: blocking.type, isReady: blocking.isReady === undefined ? undefined : isReady };
}

/** Levels in arguments. */
import { LevelError, parseLevel, type Level } from '@torc/node/admin/ring-api';
import { SYNTAX_ERROR } from '../command.ts';
import type { Session } from '../session.ts';

/** What stands behind `LEVEL` at an argument, the level of reads of the session without it, or what is wrong. */
export function askedLevel(
  session: Session,
  arg: number,
  count: number = session.args.count,
): Level | { readonly problem: string } {
  if (count === arg) return session.readLevel;
  return count === arg + 2 && session.isWord(arg, 'level')
    ? possibleLevelOf(session, arg + 1)
    : { problem: SYNTAX_ERROR };
}

/** The guarantee that this run of the command meets, if `MET` stands behind the pairs of options that begin at `arg`. */
export function askedMet(session: Session, arg: number): 'linearizable' | 'eventual' | undefined {
  const { count } = session.args;
  if ((count - arg) % 2 === 0 || !session.isWord(count - 1, 'met')) return undefined;
  return session.keyspace.mayBeStale ? 'eventual' : 'linearizable';
}

/** As `levelOf`, for the command that runs: a lone node refuses a level that needs more replicas. */
export function possibleLevelOf(session: Session, arg: number): Level | { readonly problem: string } {
  const level = levelOf(session, arg);
  const reason = typeof level === 'object' ? undefined : session.node.impossible(level);
  return reason === undefined ? level : { problem: `LEVEL ${reason}` };
}

/** An argument as a level, or what is wrong with it. */
export function levelOf(session: Session, arg: number): Level | { readonly problem: string } {
  try {
    return parseLevel(session.text(arg));
  } catch (error) {
    if (!(error instanceof LevelError)) throw error;
    return { problem: `ERR ${error.message}` };
  }
}

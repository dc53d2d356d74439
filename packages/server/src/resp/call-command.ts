/** Runs a command that has all that it needs, and answers what it throws: then nothing of what it had written is left of its reply. */
import type { Command } from './command.ts';
import { failureText } from './refusals.ts';
import type { Session } from './session.ts';

/** `several`: it is about several keys. `failure`: why what it had begun to wait for cannot be had. */
export function callCommand(session: Session, command: Command, several: boolean, failure?: Error): void {
  const { node, reply } = session;
  try {
    if (failure !== undefined && command.begin !== undefined) throw failure;
    // A command over several keys must not stop in the middle: first see that all of them can be had.
    if (several) session.touch(command);
    if (command.writes) session.keyspace.prepare();
    if (several) node.withLoaded(() => command.run(session));
    else command.run(session);
  } catch (error) {
    reply.end = session.replyBegin;
    const text = failureText(error);
    if (text === undefined) throw error;
    reply.error(text);
    command.failed?.(session);
  }
}

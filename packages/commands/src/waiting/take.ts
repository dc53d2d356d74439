/** Runs one attempt of a blocking command: on this node if it is standalone, and otherwise at the keys' leader. */
import { CallbackRequest, type RequestOutcome } from '@torc/node/request';
import { runAside } from '@torc/storage/run-aside';
import type { Call } from '../call.ts';
import type { Command, Prepared } from '../command.ts';
import { execute } from '../execute.ts';
import type { RingAccess } from '../ring-access.ts';
import { takeBody, tookUsOf } from '../routing/body.ts';
import { appendResolved } from '../routing/empty-take.ts';
import { commandReply } from '../routing/outcome-reply.ts';
import { noteWrite } from '../routing/send.ts';
import type { Session } from '../session.ts';

export interface Taken {
  /** The RESP reply. It is valid only during the callback that receives it. */
  readonly reply: Uint8Array;
  /** The log batch that must be committed before the reply is sent; 0 for none. */
  readonly waitBatch: number;
  /** The time for which the command ran. */
  readonly tookUs: number;
}

/** Receives `undefined` if the attempt was abandoned before it had any effect. */
export type OnTaken = (taken: Taken | undefined) => void;

/** `call` has a session of its own. `onTaken` is called in the turn in which the command has run. */
export function takeHere(call: Call, command: Command, onTaken: OnTaken, prepared?: Prepared): void {
  const { reply, server } = call;
  const beganMs = server.clock.monotonicMs();
  reply.end = 0;
  call.begin();
  const waiting = execute(call, command, prepared);
  if (waiting !== undefined) {
    const resumed = waiting.then((outcome) => resumeHere(call, command, onTaken, outcome));
    return void runAside(server.clock, resumed);
  }
  appendResolved(call, command);
  const tookUs = (server.clock.monotonicMs() - beganMs) * 1000;
  onTaken({ reply: reply.bytes.subarray(0, reply.end), waitBatch: call.waitBatch, tookUs });
}

/** Resumes a delayed attempt, or abandons it if its call has ended or the node has become a ring meanwhile. */
function resumeHere(call: Call, command: Command, onTaken: OnTaken, prepared: Prepared): void {
  if (call.session.closing || call.ringHost !== undefined) onTaken(undefined);
  else takeHere(call, command, onTaken, prepared);
}

export interface RingTake {
  readonly ringHost: RingAccess;
  readonly arc: number;
  /** The client's session. */
  readonly session: Session;
}

/**
 * Routes an attempt, even if this node is the leader. It then has a request id, so it runs once and keeps its reply
 * in a failover.
 */
export function takeAtLeader(
  { args, db, isWoken, reply }: Call,
  command: Command,
  { ringHost: { leaders, ring }, arc, session }: RingTake,
  onTaken: OnTaken,
): void {
  const { writes } = command;
  // Read at the leader, because a follower may not yet have the entry that woke the client.
  const readLevel = session.readLevel === 'strict' ? 'strict' : 'quorum';
  const body = takeBody(args, db, reply.protocol, isWoken);
  const onEnd = (outcome: RequestOutcome): void => {
    if (writes) noteWrite(session, arc, outcome);
    const tookUs = outcome.outcome === 'answered' ? tookUsOf(outcome.reply) : 0;
    onTaken({ reply: commandReply(command, { args }, outcome), waitBatch: 0, tookUs });
  };
  const head = { arc, body, writes, level: writes ? session.writeLevel : readLevel } as const;
  leaders.run(new CallbackRequest(head, ring.monotonicMs() + ring.options.deadlineMs, onEnd));
}

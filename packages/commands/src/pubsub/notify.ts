/** Reports a command's changes as keyspace notifications. */
import { messagesForKeyspaceEvent, type KeyEvent, NEW_KEY_EVENT_FLAG } from '@torc/node/pubsub/keyspace-events';
import { KeyReadResultView } from '@torc/node/store/views';
import type { Call } from '../call.ts';

/**
 * Reports an event of the key in argument `arg`. A command that runs without a leader has no events, because only the
 * leader decides later whether its writes take effect.
 */
export function notifyKeyspaceEvent(call: Call, event: KeyEvent, arg: number, db: number = call.db): void {
  if (call.node.broker.eventClasses !== 0 && !call.keyspace.mayBeStale) addEvent(call, event, arg, db);
}

/** Reports that a value was set, and that it was given an expiry unless `expiresAtMs` is 0. */
export function notifySetAndExpireEvents(call: Call, arg: number, expiresAtMs = 0): void {
  notifyKeyspaceEvent(call, 'set', arg);
  if (expiresAtMs !== 0) notifyKeyspaceEvent(call, 'expire', arg);
}

/** Whether the event `new` is enabled. */
export function isNewKeyEventEnabled({ node }: Call): boolean {
  return (node.broker.eventClasses & NEW_KEY_EVENT_FLAG) !== 0;
}

/** Reports the event `new` if the key has no value. Call it just before a value is written. It keeps `call.view`. */
export function notifyIfNewKey(call: Call, arg: number, db: number = call.db): void {
  const { bytes, starts, ends } = call.args;
  if (!call.keyspace.read(db, bytes, starts[arg] as number, ends[arg] as number, new KeyReadResultView()))
    notifyKeyspaceEvent(call, 'new', arg, db);
}

function addEvent({ args, node, session }: Call, event: KeyEvent, arg: number, db: number): void {
  const key = args.bytes.subarray(args.starts[arg], args.ends[arg]);
  for (const message of messagesForKeyspaceEvent(node.broker.eventClasses, event, db, key))
    session.outbox.notify(message);
}

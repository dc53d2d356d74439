/** The entry point of a thread that runs long scripts. `script-threads.ts` is its counterpart on the main thread. */
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '@torc/base/assert';
import type { ScriptInvocation, ScriptHost } from '@torc/commands/scripting/lua/bridge';
import { Interpreter } from '@torc/commands/scripting/lua/interpreter';
import { lowerThreadPriority } from '../process/thread-priority.ts';
import { createHeapGrowthGauge } from './heap-gauge.ts';
import { ScriptMailbox } from './script-mailbox.ts';
import type { ScriptThreadSettings } from './script-threads.ts';

lowerThreadPriority();

const port = parentPort;
assert(port !== null, 'this module runs in a worker');
const { maxDepth, replies, mailboxBuffer } = workerData as ScriptThreadSettings;
const interpreter = new Interpreter({
  maxDepth,
  measureHeap: createHeapGrowthGauge(),
  readClockMs: () => performance.now(),
});

const mailbox = new ScriptMailbox(mailboxBuffer, port, replies);
const host: ScriptHost = {
  serve: (request) => mailbox.exchange(request),
  // The main thread ends a script by terminating this thread.
  checkpoint(): void {},
};

port.on('message', (invocation: ScriptInvocation) => port.postMessage(interpreter.runToEnd(invocation, host)));

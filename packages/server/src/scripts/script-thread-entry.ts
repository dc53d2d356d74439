/** The entry point of a thread that runs long scripts. `script-threads.ts` is its counterpart on the main thread. */
import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import { assert } from '@torc/base/assert';
import type { ScriptInvocation, ScriptHost } from '@torc/commands/scripting/lua/bridge';
import { Interpreter } from '@torc/commands/scripting/lua/interpreter';
import { lowerThreadPriority } from '../process/thread-priority.ts';
import { createHeapGrowthGauge } from './heap-gauge.ts';
import type { ScriptThreadSettings } from './script-threads.ts';

lowerThreadPriority();

const port = parentPort;
assert(port !== null, 'this module runs in a worker');
const { maxDepth, replies, signal } = workerData as ScriptThreadSettings;
const interpreter = new Interpreter({
  maxDepth,
  measureHeap: createHeapGrowthGauge(),
  readClockMs: () => performance.now(),
});

const host: ScriptHost = {
  serve(request): Uint8Array {
    Atomics.store(signal, 0, 0);
    port.postMessage(request);
    // The notification for the previous reply may arrive late, so check the signal after each wake-up.
    while (Atomics.load(signal, 0) === 0) Atomics.wait(signal, 0, 0);
    return receiveMessageOnPort(replies)?.message as Uint8Array;
  },
  // The main thread ends a script by terminating this thread.
  checkpoint(): void {},
};

port.on('message', (invocation: ScriptInvocation) => port.postMessage(interpreter.runToEnd(invocation, host)));

/**
 * Runs the proxies of `DelayedNetwork`, on a thread that the load generator cannot hold up. It posts each node's routes
 * when the proxies listen, and then acknowledges each round trip in ms that it receives.
 *
 * Node's timers can be a millisecond late, which would double a round trip of 2 ms. For short delays, the thread
 * therefore polls the proxies, and sleeps for a fraction of a millisecond in between.
 */
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { ProxiedNetwork } from '@torc/testkit/nemesis/faults/network';

const POLL_MS = 0.15;
/** A chunk waits about half a poll to be read, and again to be sent. The kernel adds 0.05 ms to each sleep. */
const POLLING_LATENESS_MS = POLL_MS + 0.05;
const MAX_POLLED_DELAY_MS = 5;

const parent = parentPort as MessagePort;
const ports = workerData as readonly number[];
const nodes = [...ports.keys()];
const network = await ProxiedNetwork.between(ports);
const wires = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => network.wire(from, to)));
const neverNotified = new Int32Array(new SharedArrayBuffer(4));
let nextPoll: NodeJS.Immediate | undefined;

function poll(): void {
  Atomics.wait(neverNotified, 0, 0, POLL_MS);
  for (const { streams } of wires) for (const stream of streams) stream.flush();
  nextPoll = setImmediate(poll);
}

parent.on('message', (roundTripMs: number) => {
  const delayMs = roundTripMs / 2;
  const isPolled = delayMs > 0 && delayMs <= MAX_POLLED_DELAY_MS;
  for (const wire of wires) wire.delayMs = isPolled ? Math.max(0, delayMs - POLLING_LATENESS_MS) : delayMs;
  clearImmediate(nextPoll);
  nextPoll = isPolled ? setImmediate(poll) : undefined;
  parent.postMessage(roundTripMs);
});

await Promise.all(nodes.map((node) => network.up(node)));
parent.postMessage(nodes.map((node) => network.routesOf(node)));

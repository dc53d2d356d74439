/**
 * A history that random runs reach once in thousands: a leader runs a write that the next leader undoes, then leads
 * again, and only then is sent the write once more.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { History, type Request } from '../checkers/history.ts';
import { checkRegister } from '../checkers/linearizability.ts';
import { LeaderNode, type Forwarded } from '../leader/leader-node.ts';
import { SimProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';

export function runUndoneCommand(planted: readonly PlantedBug[]): readonly string[] {
  const probe = new SimProbe({ random: new SimRandom(0), cruelty: 0, planted });
  const nodes = [0, 1, 2].map((node) => new LeaderNode({ node, probe, rate: 1, offsetMs: 0 }, 0));
  const [first, ...others] = nodes as [LeaderNode, ...LeaderNode[]];
  const history = new History();
  let nowMs = 0;
  const pass = (among: readonly LeaderNode[]): void => {
    for (const untilMs = nowMs + 3000; nowMs < untilMs; nowMs += 4) {
      for (const node of nodes) {
        node.leadership.tick(nowMs);
        const { sent, ended } = node.flush(nowMs);
        node.sync(nowMs);
        for (const { operation, reply } of ended) history.reply(operation, reply ?? { outcome: 'unknown' }, nowMs);
        for (const { to, message } of among.includes(node) ? sent : [])
          among.find((peer) => peer.node === to)?.receive(node.node, message, nowMs);
      }
    }
  };
  const connect = (): void => {
    for (const node of nodes) for (const peer of nodes) if (peer !== node) node.leadership.connected(peer.node);
    pass(nodes);
  };
  const ask = (request: Request): Forwarded => {
    const operation = history.invoke('client', 'a', request, nowMs);
    const name = { node: 0, boot: 1, count: operation };
    const command = { operation, name, request, partition: 0, key: 'a', isStrict: true, firstSent: first.stamp() };
    first.run(command, false, nowMs);
    return command;
  };
  const replicas = nodes.map(({ node }) => ({ node, counts: true }));
  for (const node of nodes) node.place(0, { number: 1, replicas }, true, nowMs);
  connect();
  const write = ask({ kind: 'write', value: 'v' });
  for (const { leadership } of others) leadership.disconnected(first.node, nowMs);
  pass(others);
  connect();
  for (const { leadership } of others) leadership.handOver(0, first.node);
  pass(nodes);
  first.run(write, true, nowMs);
  pass(nodes);
  ask({ kind: 'read' });
  pass(nodes);
  const judged = checkRegister(history.operations());
  return judged.verdict === 'illegal' ? [`not linearizable: ${judged.explanation.text}`] : [];
}

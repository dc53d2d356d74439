/** A few nodes whose messages each take one millisecond, and a readable transcript of those messages. */
import { unpackEntries } from '@torc/cluster/replication/codec/entries';
import type { ReplicaStateForNewLeader, Message } from '@torc/cluster/replication/messages';
import type { LogPosition } from '@torc/cluster/replication/position';
import type { ReplicaConfiguration } from '@torc/cluster/replication/replica';
import type { Term } from '@torc/cluster/replication/term';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import type { Request } from '@torc/sim/checkers/history';
import { ReplicationNode } from '@torc/sim/replication/replication-node';

interface Travelling {
  readonly from: number;
  readonly to: number;
  readonly message: Message;
}

const PLACEMENT: ReplicaConfiguration = { number: 1, replicas: [0, 1, 2].map((node) => ({ node, counts: true })) };

export class Transcript {
  readonly lines: string[] = [];
  readonly nodes: readonly ReplicationNode[];
  readonly #dead = new Set<number>();
  #travelling: Travelling[] = [];
  #operations = 0;
  #nowMs = 0;

  constructor() {
    const parts = { probe: NO_OP_PROBE, rate: 1, offsetMs: 0 };
    this.nodes = [0, 1, 2].map((node) => new ReplicationNode({ node, ...parts }, 0));
    for (const node of this.nodes) {
      node.place(0, PLACEMENT, true, 0);
      for (const other of this.nodes) if (other !== node) node.leadership.connected(other.node);
    }
  }

  say(line: string): void {
    this.lines.push('', `# ${line}`);
  }

  /** Advances time in steps of 1 ms. In each step, messages are delivered and then disks are synced. */
  pass(forMs: number): void {
    for (let untilMs = this.#nowMs + forMs; this.#nowMs < untilMs;) {
      this.#nowMs += 1;
      const arriving = this.#travelling;
      this.#travelling = [];
      for (const { from, to, message } of arriving) {
        if (!this.#dead.has(to)) this.#turn(to, (node) => node.receive(from, message, this.#nowMs));
      }
      for (const { node } of this.nodes) {
        if (this.#dead.has(node)) continue;
        this.#turn(node, (each) => each.sync(this.#nowMs));
        if (this.#nowMs % 10 === 0) this.#turn(node, (each) => each.leadership.tick(this.#nowMs));
      }
    }
  }

  run(node: number, key: string, request: Request): void {
    this.#operations += 1;
    const operation = this.#operations;
    const name = { node, boot: 1, count: operation };
    this.lines.push(`${this.#at()} n${node}         ${request.kind} ${key}`);
    this.#turn(node, (each) =>
      each.run({ operation, partition: 0, key, request, isStrict: false, name, firstSent: 0 }, false, this.#nowMs),
    );
  }

  /** Kills the node. Messages that it has already sent still arrive, and then its connections close. */
  kill(node: number): void {
    this.#dead.add(node);
    this.pass(1);
    for (const other of this.nodes) {
      if (!this.#dead.has(other.node))
        this.#turn(other.node, (each) => each.leadership.disconnected(node, this.#nowMs));
    }
  }

  #turn(node: number, act: (node: ReplicationNode) => void): void {
    const actor = this.nodes[node] as ReplicationNode;
    act(actor);
    const { sent, notices } = actor.flush(this.#nowMs);
    for (const notice of notices) {
      if (notice.type === 'serves')
        this.lines.push(`${this.#at()} n${node}         serves in term ${term(notice.term)}`);
      if (notice.type === 'committed') this.lines.push(`${this.#at()} n${node}         answers`);
    }
    for (const { to, message } of sent) {
      this.#travelling.push({ from: node, to, message });
      for (const line of describe(message)) this.lines.push(`${this.#at()} n${node} -> n${to}  ${line}`);
    }
  }

  #at(): string {
    return String(this.#nowMs).padStart(4);
  }
}

function describe(message: Message): string[] {
  if (message.type === 'ack') {
    const { rejected, inventories, number } = message;
    const named = rejected.length === 0 ? '' : ', rejected';
    return [`ack #${number}${named}${inventories.map((reply) => `, has ${inventory(reply.inventory)}`).join('')}`];
  }
  if (message.type === 'hints') return [`hints: ${message.give.length} given, ${message.taken.length} taken`];
  if (message.type === 'ballot') {
    return [
      ...message.voteRequests.map(
        (request) =>
          `${request.isPreVote ? 'pre-vote for' : 'vote for'} ${term(request.term)}? I have ${position(request.position)}`,
      ),
      ...message.votes.map((vote) =>
        vote.inventory === undefined
          ? `pre-vote granted for ${term(vote.term)}`
          : `vote for ${term(vote.term)}, has ${inventory(vote.inventory)}`,
      ),
      ...message.refusals.map((refusal) => `no: ${refusal.reason}`),
    ];
  }
  const parts = [
    ...unpackEntries(message.entries).map(({ changes }) => text(changes)),
    ...message.probes.map(() => 'probe'),
    ...message.catchUps.map(({ changes, since }) => `catch-up, since ${position(since)}: ${text(changes)}`),
    ...message.left.map(() => 'left'),
    ...message.handOvers.map(() => 'hand-over'),
  ];
  return [`append #${message.number}, committed to #${message.committed}${parts.map((part) => `; ${part}`).join('')}`];
}

function inventory({ commit, tail }: ReplicaStateForNewLeader): string {
  return `${position(commit)} committed, tail ${text(tail)}`;
}

function position({ term: of, number }: LogPosition): string {
  return of.count === 0 ? 'nothing' : `${term(of)} #${number}`;
}

function term({ placement, count, node }: Term): string {
  return `${placement}.${count}.n${node}`;
}

function text(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes).replaceAll('"', '');
}

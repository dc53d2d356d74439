/**
 * An in-process model of nodes that bootstrap and join a cluster. It tracks each node's disk and whether the node is
 * up, and can lose join requests or their replies. Time advances only when the test advances it.
 */
import { BootstrapNodeRegistry } from '../../src/join/bootstrap-registry.ts';
import { joinAnswerWithMemberList, JoinRefusal, type JoinAnswer } from '../../src/join/join-answer.ts';
import { JoinStateMachine } from '../../src/join/join-state-machine.ts';
import { parseMember, type PeerListEntry } from '../../src/settings/peer-list.ts';

export interface NodePlan {
  readonly name: string;
  /** For a node that bootstraps the cluster, the expected number of members. */
  readonly expect?: number;
  /** For a node that joins, the index of the node whose address it was given. */
  readonly join?: number;
}

interface FormingProcess {
  readonly founding?: BootstrapNodeRegistry;
  readonly joining?: JoinStateMachine;
}

const FIRST_PORT = 7000;

export class BootstrapNodeModel {
  readonly own: PeerListEntry;
  readonly plan: NodePlan;
  /** The contents of the node's members file, if it has written one. */
  stored: readonly PeerListEntry[] | undefined;
  /** The refusal that made the node exit, if any. */
  refusal: JoinRefusal | undefined;
  process: FormingProcess | undefined;

  constructor(number: number, plan: NodePlan) {
    this.plan = plan;
    this.own = parseMember(`${plan.name}=127.0.0.1:${FIRST_PORT + 10_000 + number}`);
  }

  start(): void {
    const { expect, join = 0 } = this.plan;
    this.refusal = undefined;
    this.process =
      expect === undefined
        ? { joining: new JoinStateMachine(this.own, endpointOf(join)) }
        : { founding: new BootstrapNodeRegistry(this.own, expect) };
  }

  /**
   * Answers a join request. A member answers from its stored member list. Any other node answers from its bootstrap or
   * join state.
   */
  answer(asker: PeerListEntry, nowMs: number): JoinAnswer {
    if (this.stored !== undefined) return joinAnswerWithMemberList(this.stored, asker);
    const { founding, joining } = this.process as FormingProcess;
    return (
      founding?.ask(asker, nowMs) ?? {
        state: 'waiting',
        here: 0,
        expected: 0,
        ask: (joining as JoinStateMachine).endpoints,
      }
    );
  }
}

export class BootstrapSimulation {
  readonly nodes: readonly BootstrapNodeModel[];
  nowMs = 0;

  constructor(plans: readonly NodePlan[]) {
    this.nodes = plans.map((plan, number) => new BootstrapNodeModel(number, plan));
  }

  start(number: number): void {
    const node = this.#node(number);
    if (node.process === undefined) node.start();
  }

  kill(number: number): void {
    this.#node(number).process = undefined;
  }

  /**
   * Runs one step of a node. A bootstrapping node stores its member list if the list is complete. A joining node sends
   * one request, whose reply is dropped if `isLost` is true.
   */
  act(number: number, isLost: boolean = false): void {
    const node = this.#node(number);
    if (node.process === undefined || node.stored !== undefined) return;
    const { founding, joining } = node.process;
    if (founding !== undefined) node.stored = founding.list;
    if (joining === undefined) return;
    const asked = this.nodes[Number(joining.endpoint.split(':')[1]) - FIRST_PORT];
    try {
      const answer = asked?.process === undefined ? undefined : asked.answer(node.own, this.nowMs);
      if (answer === undefined || isLost) joining.tryNextServer();
      else node.stored = joining.onAnswer(answer);
    } catch (error) {
      if (!(error instanceof JoinRefusal)) throw error;
      this.#refused(node, joining, error);
    }
  }

  #refused(node: BootstrapNodeModel, joining: JoinStateMachine, refusal: JoinRefusal): void {
    try {
      joining.onRefusal(refusal, this.nowMs);
    } catch (error) {
      if (error !== refusal) throw error;
      node.refusal = refusal;
      node.process = undefined;
    }
  }

  #node(number: number): BootstrapNodeModel {
    return this.nodes[number % this.nodes.length] as BootstrapNodeModel;
  }
}

function endpointOf(number: number): string {
  return `127.0.0.1:${FIRST_PORT + number}`;
}

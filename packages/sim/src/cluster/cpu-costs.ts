/**
 * Charges a simulated member virtual CPU time, so that it has a capacity and can be overloaded. The product has no
 * hooks for this: the functions here wrap its entry points.
 */
import type { ConnectionHandler, Transport } from '@torc/base/ports/transport';
import type { RingMember } from '@torc/node/member';
import type { CommandRunner } from '@torc/node/request';
import type { SimClock } from '../clock.ts';

export interface CpuCosts {
  /** Routing a command or a transaction's step. */
  readonly routeMs: number;
  /** Each attempt to run one. */
  readonly runMs: number;
  /** Storing a hint, and merging it. */
  readonly hintMs: number;
  /** Receiving a message from a peer, and each byte of it, which also stands for applying a leader's changes. */
  readonly messageMs: number;
  readonly byteMs: number;
}

export function chargeMessages(transport: Transport, clock: SimClock, { messageMs, byteMs }: CpuCosts): Transport {
  const charged = (handler: ConnectionHandler): ConnectionHandler => ({
    opened: () => handler.opened(),
    drained: () => handler.drained(),
    closed: (reason) => handler.closed(reason),
    received(bytes, start, end): void {
      clock.compute(messageMs + byteMs * (end - start));
      handler.received(bytes, start, end);
    },
  });
  return {
    limits: transport.limits,
    listen: (accept) => transport.listen((connection) => charged(accept(connection))),
    connect: (address, kind, handler) => transport.connect(address, kind, charged(handler)),
    close: () => transport.close(),
  };
}

export function chargeCommands(member: RingMember, runner: CommandRunner, clock: SimClock, costs: CpuCosts): void {
  const charge = <Name extends string>(
    owner: Record<Name, (...args: never[]) => unknown>,
    name: Name,
    ms: number,
  ): void => {
    const method = owner[name].bind(owner);
    owner[name] = (...args) => {
      clock.compute(ms);
      return method(...args);
    };
  };
  charge(member.router, 'run', costs.routeMs);
  charge(member.router.local, 'end', costs.runMs);
  charge(runner, 'run', costs.runMs);
  charge(member.transactions, 'serveStep', costs.runMs);
  charge(member.leaders.store, 'keepHint', costs.hintMs);
  charge(member.leaders.store, 'merge', costs.hintMs);
}

/**
 * Charges a simulated member virtual CPU time, so that it has a capacity and can be overloaded. The product has no
 * hooks for this: the functions here wrap its entry points.
 */
import type { ConnectionHandler, Transport } from '@torc/base/ports/transport';
import type { RingMember } from '@torc/control/member';
import type { CommandRunner } from '@torc/ring/request';
import type { SimClock } from '../clock.ts';

export interface CpuCosts {
  /** CPU time to route one command, or one step of a transaction. */
  readonly routeMs: number;
  /** CPU time of each attempt to run a command or a step. */
  readonly runMs: number;
  /** CPU time to store a hint. Merging it costs the same again. */
  readonly hintMs: number;
  /** CPU time to receive a peer's message. `byteMs` is added for each byte, and includes applying replicated writes. */
  readonly messageMs: number;
  readonly byteMs: number;
  /** Whether the costs apply at the moment. Default: always. */
  readonly isActive?: () => boolean;
}

export function chargeMessages(transport: Transport, clock: SimClock, costs: CpuCosts): Transport {
  const charged = (handler: ConnectionHandler): ConnectionHandler => ({
    opened: () => handler.opened(),
    drained: () => handler.drained(),
    closed: (reason) => handler.closed(reason),
    received(bytes, start, end): void {
      if (costs.isActive?.() !== false) clock.compute(costs.messageMs + costs.byteMs * (end - start));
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
      if (costs.isActive?.() !== false) clock.compute(ms);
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

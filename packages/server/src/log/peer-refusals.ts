/** Tells of nodes that are turned away. They try again and again, and anybody may: one line in a while has to do. */
import type { PeerIdentity } from '@torc/base/ports/transport';
import type { NodeLog } from './node-log.ts';
import { Seldom } from './seldom.ts';

export class PeerRefusals {
  readonly #log: NodeLog;
  readonly #seldom: Seldom;

  constructor(log: NodeLog, nowMs: () => number) {
    this.#log = log;
    this.#seldom = new Seldom(nowMs);
  }

  /** `peer`: who it says it is; of another version that cannot be read. */
  readonly refused = (peer: Pick<PeerIdentity, 'node'> | undefined, why: string): void => {
    const name = peer?.node ?? 'unknown';
    this.#seldom.emit((untold) => {
      if (why === 'leaders-differ') this.#log.emit('leaders-differ', { peer: name, untold });
      else this.#log.emit('peer-refused', { peer: name, why, untold });
    });
  };
}

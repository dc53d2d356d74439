/** Keeps a member's record of database uses (`multi-slot-usage-record.ts`) in sync with those of the other members. */
import { runInBackground } from '@torc/storage/background-errors';
import type { MultiSlotUsageRecord } from '@torc/node/usage/multi-slot-usage-record';
import { withoutObsoleteUsageEntries } from '@torc/node/usage/usage-document';
import { exchangeInRing, type SharedDocumentExchange } from './shared-document-exchange.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';

type Deps = PickNodeDependencies<'clock' | 'engine' | 'peers' | 'probe' | 'ring'>;

export class MultiSlotUsageExchange {
  readonly #deps: Deps;
  readonly #exchange: SharedDocumentExchange;
  #isSpreadDue = false;
  #isClosed = false;

  constructor(deps: Deps, record: MultiSlotUsageRecord) {
    this.#deps = deps;
    this.#exchange = exchangeInRing(deps, record.document, withoutObsoleteUsageEntries);
    record.onChange = () => this.#spreadSoon();
  }

  /** Merges the records of a majority into this node's. Resolves with false if too few members have replied. */
  readMajority(): Promise<boolean> {
    return this.#exchange.readMajority();
  }

  /** Exchanges records with every connected member. Resolves with whether a majority has replied. */
  exchangeWithAll(): Promise<boolean> {
    return this.#exchange.writeMajority();
  }

  close(): void {
    this.#isClosed = true;
    this.#exchange.close();
  }

  /** Entries are added in the middle of commands, so the messages are sent at the end of the turn. */
  #spreadSoon(): void {
    if (this.#isSpreadDue) return;
    const { clock } = this.#deps;
    this.#isSpreadDue = true;
    clock.onTurnEnd(() => {
      this.#isSpreadDue = false;
      if (!this.#isClosed) void runInBackground(clock, this.#exchange.spread());
    });
  }
}

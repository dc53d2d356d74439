/** The options that SET and GETEX share, read as Redis reads them: which of them go together, and which may be repeated. */
import { NOT_AN_INTEGER } from '../command.ts';
import { badExpiry, expiryOption, expiryTime, type ExpiryOption } from '../values/expiry.ts';
import type { Session } from '../session.ts';

export class StringOptions {
  condition: 'absent' | 'present' | undefined;
  answersOld = false;
  keepsExpiry = false;
  persists = false;
  unit: ExpiryOption | undefined;
  /** The argument that has the amount. */
  amountArg = 0;

  /** Reads the arguments from `from` on; `false` when they make no sense together. */
  parse(session: Session, from: number, isSet: boolean): boolean {
    this.condition = undefined;
    this.answersOld = false;
    this.keepsExpiry = false;
    this.persists = false;
    this.unit = undefined;
    const { count } = session.args;
    for (let at = from; at < count; at += 1) {
      const unit = expiryOption(session, at);
      if (unit !== undefined) {
        if (at + 1 >= count || this.keepsExpiry || this.persists) return false;
        if (this.unit !== undefined && this.unit !== unit) return false;
        this.unit = unit;
        this.amountArg = at + 1;
        at += 1;
      } else if (!(isSet ? this.#takeForSet(session, at) : this.#takeForGet(session, at))) {
        return false;
      }
    }
    return true;
  }

  #takeForSet(session: Session, at: number): boolean {
    if (session.isWord(at, 'nx') && this.condition !== 'present') this.condition = 'absent';
    else if (session.isWord(at, 'xx') && this.condition !== 'absent') this.condition = 'present';
    else if (session.isWord(at, 'get')) this.answersOld = true;
    else if (session.isWord(at, 'keepttl') && this.unit === undefined) this.keepsExpiry = true;
    else return false;
    return true;
  }

  #takeForGet(session: Session, at: number): boolean {
    if (!session.isWord(at, 'persist') || this.unit !== undefined) return false;
    this.persists = true;
    return true;
  }

  /** When it is to expire, 0 for never; or what is wrong with the amount. */
  expiresAtMs(session: Session, command: string): number | string {
    if (this.unit === undefined) return 0;
    const amount = session.int64(this.amountArg);
    if (amount === undefined) return NOT_AN_INTEGER;
    return expiryTime(this.unit, amount, session.node.wallMs()) ?? badExpiry(command);
  }
}

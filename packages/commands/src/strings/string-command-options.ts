/** The options that SET, MSETEX and GETEX share, with Redis's rules for combining and repeating them. */
import { NOT_AN_INTEGER } from '../args.ts';
import type { Call } from '../call.ts';
import { expiryOption, type ExpiryOption, positiveExpiryTimeMsOf } from '../values/expiry.ts';
import { type ValueComparisonOption, parseValueComparisonArg } from './comparison.ts';

export class StringCommandOptions {
  condition: 'absent' | 'present' | undefined;
  comparison: ValueComparisonOption | undefined;
  /** Index of the argument with the value or digest that `comparison` compares with. */
  operandArg = 0;
  returnsOld = false;
  keepsExpiry = false;
  persists = false;
  unit: ExpiryOption | undefined;
  /** Index of the argument with the expiry amount. */
  amountArg = 0;

  /** Parses the arguments from index `from` on. Returns `false` on a syntax error. */
  parse(call: Call, from: number, command: 'set' | 'msetex' | 'getex'): boolean {
    this.condition = undefined;
    this.comparison = undefined;
    this.returnsOld = false;
    this.keepsExpiry = false;
    this.persists = false;
    this.unit = undefined;
    const { count } = call.args;
    for (let at = from; at < count; at += 1) {
      const unit = expiryOption(call, at);
      if (unit !== undefined) {
        if (at + 1 >= count || this.keepsExpiry || this.persists) return false;
        if (this.unit !== undefined && this.unit !== unit) return false;
        this.unit = unit;
        this.amountArg = at + 1;
        at += 1;
      } else if (!(command === 'getex' ? this.#takeForGet(call, at) : this.#takeForSet(call, at))) {
        if (command !== 'set' || !this.#takeComparison(call, at)) return false;
        at += 1;
      }
    }
    return command !== 'msetex' || !this.returnsOld;
  }

  /** Redis rejects a comparison after NX or XX, but accepts the opposite order. Both conditions must then hold. */
  #takeComparison({ args }: Call, at: number): boolean {
    const comparison = parseValueComparisonArg(args, at);
    if (comparison === undefined || at + 1 >= args.count || this.condition !== undefined) return false;
    if (this.comparison !== undefined && this.comparison !== comparison) return false;
    this.comparison = comparison;
    this.operandArg = at + 1;
    return true;
  }

  #takeForSet(call: Call, at: number): boolean {
    if (call.isWord(at, 'nx') && this.condition !== 'present') this.condition = 'absent';
    else if (call.isWord(at, 'xx') && this.condition !== 'absent') this.condition = 'present';
    else if (call.isWord(at, 'get')) this.returnsOld = true;
    else if (call.isWord(at, 'keepttl') && this.unit === undefined) this.keepsExpiry = true;
    else return false;
    return true;
  }

  #takeForGet(call: Call, at: number): boolean {
    if (!call.isWord(at, 'persist') || this.unit !== undefined) return false;
    this.persists = true;
    return true;
  }

  /** Returns the expiry time that the options specify, or 0 if they specify none. A string result is an error reply. */
  expiresAtMs(call: Call, command: string): number | string {
    if (this.unit === undefined) return 0;
    const amount = call.int64(this.amountArg);
    if (amount === undefined) return NOT_AN_INTEGER;
    return positiveExpiryTimeMsOf(this.unit, amount, call.node.wallMs(), command);
  }
}

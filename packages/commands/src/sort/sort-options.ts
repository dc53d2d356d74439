/** The options of SORT and SORT_RO. Routing and ACL checks also parse them, so an error is a value. */
import { argText, type CommandArgs, parseInt64Arg, isKeywordArg, NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import { clampToSafeInteger } from '../values/int64.ts';

export class SortOptions {
  /** The reply to the first invalid option. */
  error: string | undefined;
  isDescending = false;
  isAlphabetic = false;
  /** False after a BY pattern without `*`, such as `nosort`. */
  sorts = true;
  offset = 0;
  /** Negative for no limit. */
  count = -1;
  /** The patterns, as byte strings. */
  by: string | undefined;
  readonly gets: string[] = [];
  /** The first option that needs permission to read every key. */
  patternOption: 'BY' | 'GET' | undefined;
  /** The index of the destination key. */
  storeArg: number | undefined;

  constructor(args: CommandArgs, mayStore: boolean) {
    for (let at = 2; at < args.count; at += 1) at += this.#take(args, at, mayStore);
  }

  /** Returns the number of the option's operands. */
  #take(args: CommandArgs, at: number, mayStore: boolean): number {
    const left = args.count - at - 1;
    if (left >= 2 && isKeywordArg(args, at, 'limit')) {
      const [offset, count] = [parseInt64Arg(args, at + 1), parseInt64Arg(args, at + 2)];
      if (offset === undefined || count === undefined) this.error ??= NOT_AN_INTEGER;
      else [this.offset, this.count] = [Math.max(0, clampToSafeInteger(offset)), clampToSafeInteger(count)];
      return 2;
    }
    if (left >= 1 && this.#takeWithOperand(args, at, mayStore)) return 1;
    if (isKeywordArg(args, at, 'asc')) this.isDescending = false;
    else if (isKeywordArg(args, at, 'desc')) this.isDescending = true;
    else if (isKeywordArg(args, at, 'alpha')) this.isAlphabetic = true;
    else this.error ??= SYNTAX_ERROR;
    return 0;
  }

  #takeWithOperand(args: CommandArgs, at: number, mayStore: boolean): boolean {
    if (isKeywordArg(args, at, 'by')) {
      this.by = argText(args, at + 1);
      if (this.by.includes('*')) this.patternOption ??= 'BY';
      else this.sorts = false;
    } else if (isKeywordArg(args, at, 'get')) {
      this.gets.push(argText(args, at + 1));
      this.patternOption ??= 'GET';
    } else if (mayStore && isKeywordArg(args, at, 'store')) this.storeArg = at + 1;
    else return false;
    return true;
  }
}

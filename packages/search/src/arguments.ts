/** A cursor over the arguments of a search command. Keywords ignore case, and every error names its option. */
import { quoted, refuse } from './errors.ts';
import { numberIn } from './values.ts';

export class Arguments {
  readonly #args: readonly string[];
  #at = 0;

  constructor(args: readonly string[]) {
    this.#args = args;
  }

  get isDone(): boolean {
    return this.#at === this.#args.length;
  }

  /** Skips the next argument if it is this keyword. */
  accept(keyword: string): boolean {
    const next = this.#args[this.#at];
    const isNext = next?.length === keyword.length && next.toUpperCase() === keyword;
    if (isNext) this.#at += 1;
    return isNext;
  }

  text(option: string): string {
    const text = this.#args[this.#at] ?? refuse(`Bad arguments for ${option}: an argument is missing`);
    this.#at += 1;
    return text;
  }

  choice<Choice extends string>(option: string, choices: readonly Choice[]): Choice {
    return (
      choices.find((choice) => this.accept(choice)) ??
      refuse(`${option} ${quoted(this.text(option))} is not supported: use ${choices.join(', ')}`)
    );
  }

  number(option: string, max: number = Number.MAX_VALUE): number {
    return boundedNumber(option, this.text(option), max);
  }

  integer(option: string, max?: number): number {
    return boundedInteger(option, this.text(option), max);
  }

  /** Reads a count, and then that many arguments. */
  list(option: string): string[] {
    const count = this.integer(option);
    if (count > this.#args.length - this.#at) refuse(`Bad arguments for ${option}: expected ${count} arguments`);
    this.#at += count;
    return this.#args.slice(this.#at - count, this.#at);
  }

  /** Refuses the next argument by name. */
  refuseNext(context: string): never {
    return refuse(`Unknown argument ${quoted(this.text(context))}: Torc does not support it in ${context}`);
  }
}

export function boundedNumber(option: string, text: string, max: number = Number.MAX_VALUE): number {
  const value = numberIn(text);
  if (value !== undefined && value >= 0 && value <= max) return value;
  const range = max >= Number.MAX_VALUE ? 'that is not negative' : `from 0 to ${max}`;
  return refuse(`Bad arguments for ${option}: expected a number ${range}, not ${quoted(text)}`);
}

export function boundedInteger(option: string, text: string, max: number = Number.MAX_SAFE_INTEGER): number {
  if (/^\d+$/.test(text) && Number(text) <= max) return Number(text);
  return refuse(`Bad arguments for ${option}: expected an integer from 0 to ${max}, not ${quoted(text)}`);
}

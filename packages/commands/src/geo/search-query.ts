/** Parses the arguments of GEOSEARCH, GEORADIUS and their variants. An invalid argument aborts the command. */
import type { SearchArea, SearchShape } from '@torc/base/geo/area';
import type { Position } from '@torc/base/geo/geohash';
import type { SortedSet } from '@torc/collections/types/sorted-set';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { CommandAborted } from '../errors.ts';
import { parseNumberArg } from '../sorted-sets/scores.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import { parsePositionArgs, parseUnitArgAsMetres } from './geo-values.ts';
import { memberPosition } from './geoadd.ts';

export type SearchCommand = 'georadius' | 'georadiusbymember' | 'geosearch' | 'geosearchstore';

const SWITCHES = ['withdist', 'withhash', 'withcoord', 'any'] as const;

export class SearchQuery {
  readonly switches: Set<(typeof SWITCHES)[number]> = new Set();
  /** The length of the query's unit in metres. */
  unitM = 1;
  /** 1 to sort nearest first, -1 for farthest first, and 0 for no sorting. */
  direction = 0;
  count: number = Infinity;
  /** The argument that names the destination, or 0 if the result is returned. */
  storeArg = 0;
  storesDistances = false;
  readonly #call: Call;
  readonly #set: SortedSet | undefined;
  #centreKind: 'member' | 'position' | undefined;
  #centre: Position | undefined;
  #outline: SearchShape | undefined;

  /** `acceptsStore` allows the options STORE and STOREDIST with a key. */
  constructor(call: Call, set: SortedSet | undefined, form: SearchCommand, acceptsStore: boolean) {
    this.#call = call;
    this.#set = set;
    const isSearch = form === 'geosearch' || form === 'geosearchstore';
    for (let arg = this.#parseFixed(form); arg < call.args.count;) {
      const length =
        this.#parseCommon(arg) ||
        (isSearch ? this.#parseArea(arg) : 0) ||
        this.#parseStore(arg, form === 'geosearchstore', acceptsStore);
      if (length === 0) throw new CommandAborted(SYNTAX_ERROR);
      arg += length;
    }
    this.#validate(form, isSearch);
    if (this.count < Infinity && this.direction === 0 && !this.switches.has('any')) this.direction = 1;
  }

  /** Available if the key exists. */
  get area(): SearchArea {
    return { centre: this.#centre as Position, outline: this.#outline as SearchShape };
  }

  /** The number of values that the reply has for each member, besides its name. */
  get detailCount(): number {
    return this.switches.size - (this.switches.has('any') ? 1 : 0);
  }

  /** Parses the arguments before the options, and returns the index of the first option. */
  #parseFixed(form: SearchCommand): number {
    switch (form) {
      case 'georadius':
        this.#centre = parsePositionArgs(this.#call, 2);
        this.#parseRadius(4);
        return 6;
      case 'georadiusbymember':
        this.#parseMember(2);
        if (this.#set !== undefined) this.#parseRadius(3);
        return 5;
      case 'geosearch':
        return 2;
      case 'geosearchstore':
        this.storeArg = 1;
        return 3;
    }
  }

  /** Like the next two methods, returns the number of arguments of the option at `arg`, or 0 if it does not know it. */
  #parseCommon(arg: number): number {
    const call = this.#call;
    if (this.#isOption(arg, 'count', 1)) {
      this.count = parseSafeIntegerArg(call.args, arg + 1);
      if (this.count <= 0) throw new CommandAborted('ERR COUNT must be > 0');
      return 2;
    }
    const name = SWITCHES.find((word) => call.isWord(arg, word));
    if (name !== undefined) this.switches.add(name);
    else if (call.isWord(arg, 'asc')) this.direction = 1;
    else if (call.isWord(arg, 'desc')) this.direction = -1;
    else return 0;
    return 1;
  }

  #parseArea(arg: number): number {
    const outline = this.#outline;
    if (this.#isOption(arg, 'frommember', 1) && this.#centreKind !== 'position') {
      this.#parseMember(arg + 1);
      return 2;
    }
    if (this.#isOption(arg, 'fromlonlat', 2) && this.#centreKind !== 'member') {
      this.#centreKind = 'position';
      this.#centre = parsePositionArgs(this.#call, arg + 1);
      return 3;
    }
    if (this.#isOption(arg, 'byradius', 2) && (outline === undefined || 'radiusM' in outline)) {
      this.#parseRadius(arg + 1);
      return 3;
    }
    if (this.#isOption(arg, 'bybox', 3) && (outline === undefined || 'widthM' in outline)) {
      this.#parseBox(arg + 1);
      return 4;
    }
    return 0;
  }

  #parseStore(arg: number, hasDestination: boolean, acceptsStore: boolean): number {
    const isDistances = this.#call.isWord(arg, 'storedist');
    if (hasDestination && isDistances) {
      this.storesDistances = true;
      return 1;
    }
    if (!acceptsStore || !this.#isOption(arg, isDistances ? 'storedist' : 'store', 1)) return 0;
    this.storeArg = arg + 1;
    this.storesDistances = isDistances;
    return 2;
  }

  #isOption(arg: number, word: string, operandCount: number): boolean {
    return arg + operandCount < this.#call.args.count && this.#call.isWord(arg, word);
  }

  #parseMember(arg: number): void {
    this.#centreKind = 'member';
    if (this.#set === undefined) return;
    this.#centre = memberPosition(this.#call, this.#set, arg);
    if (this.#centre === undefined) throw new CommandAborted('ERR could not decode requested zset member');
  }

  #parseRadius(arg: number): void {
    const radius = parseNumberArg(this.#call, arg, 'ERR need numeric radius');
    if (radius < 0) throw new CommandAborted('ERR radius cannot be negative');
    this.unitM = parseUnitArgAsMetres(this.#call, arg + 1);
    this.#outline = { radiusM: radius * this.unitM };
  }

  #parseBox(arg: number): void {
    const width = parseNumberArg(this.#call, arg, 'ERR need numeric width');
    const height = parseNumberArg(this.#call, arg + 1, 'ERR need numeric height');
    if (width < 0 || height < 0) throw new CommandAborted('ERR height or width cannot be negative');
    this.unitM = parseUnitArgAsMetres(this.#call, arg + 2);
    this.#outline = { widthM: width * this.unitM, heightM: height * this.unitM };
  }

  #validate(form: SearchCommand, isSearch: boolean): void {
    if (this.storeArg !== 0 && this.detailCount > 0) {
      const subject = form === 'geosearchstore' ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS';
      throw new CommandAborted(`ERR ${subject} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`);
    }
    if (isSearch && (this.#centreKind === undefined || this.#outline === undefined)) {
      const choice = this.#centreKind === undefined ? 'FROMMEMBER or FROMLONLAT' : 'BYRADIUS and BYBOX';
      throw new CommandAborted(`ERR exactly one of ${choice} can be specified for ${this.#call.text(0)}`);
    }
    if (this.switches.has('any') && this.count === Infinity) {
      throw new CommandAborted('ERR the ANY argument requires COUNT argument');
    }
  }
}

/**
 * The JSON commands that describe each match of a path. They answer a `$` path with an array, which has null for a
 * match of the wrong kind, and a legacy path with the answer for its first match.
 */
import { areEqual, type Value } from '@torc/json/compare';
import type { JsonNumber } from '@torc/json/numbers';
import { select } from '@torc/json/select';
import { unquote } from '@torc/json/strings';
import { JsonText, type Span } from '@torc/json/text';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Call } from '../call.ts';
import { abortCommand } from '../errors.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow, ContainerCommandRow } from '../table/row.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import {
  hasKind,
  jsonCommandHandler,
  lookUpText,
  NO_SUCH_KEY,
  noSuchPath,
  pathArg,
  rejectArgsFrom,
  valueArg,
  type WantedKind,
} from './documents.ts';

/** The replies to missing keys and paths differ among the commands, as they do in Redis. */
interface Inspection {
  /** Default: any kind. */
  readonly kind?: WantedKind;
  /** Default: null for a legacy path, and an error for a `$` path. */
  readonly ifKeyMissing?: (reply: ReplyBuffer, isLegacy: boolean) => void;
  /** Whether a legacy path without a match gives null instead of an error. */
  readonly allowsMissingPath?: boolean;
  /** Writes the reply for one match. */
  answer(reply: ReplyBuffer, text: JsonText, span: Span): TimeSlicedSteps | void;
}

const READ = {
  since: '8.0.0',
  complexity: 'O(N)',
  syntax: 'key [path]',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
} as const;

/** The path follows the key in argument `keyArg`. */
function* inspect(call: Call, keyArg: number, inspection: Inspection): TimeSlicedSteps {
  const { reply } = call;
  const { kind, ifKeyMissing = replyToMissingKey, allowsMissingPath } = inspection;
  const { isLegacy, steps } = pathArg(call, keyArg + 1);
  const text = lookUpText(call, keyArg);
  if (text === undefined) return ifKeyMissing(reply, isLegacy);
  const matches = yield* select(text, steps);
  if (!isLegacy) reply.array(matches.length);
  else if (matches.length === 0) return allowsMissingPath ? reply.null() : abortCommand(noSuchPath(call, keyArg + 1));
  for (const span of isLegacy ? matches.slice(0, 1) : matches) {
    if (kind === undefined || hasKind(text.kindOf(span), kind)) yield* inspection.answer(reply, text, span) ?? [];
    else if (isLegacy) abortCommand(noSuchPath(call, keyArg + 1, kind));
    else reply.null();
    if (text.spend()) yield;
  }
}

function replyToMissingKey(reply: ReplyBuffer, isLegacy: boolean): void {
  if (!isLegacy) abortCommand(NO_SUCH_KEY);
  reply.null();
}

function inspectionHandler(inspection: Inspection, keyArg = 1): Pick<CommandTableRow, 'run'> {
  return jsonCommandHandler((call) => {
    rejectArgsFrom(call, keyArg + 2);
    return inspect(call, keyArg, inspection);
  });
}

const jsonType: CommandTableRow = {
  ...READ,
  name: 'json.type',
  summary: 'Returns the types of the values at a path of a JSON document.',
  ...jsonCommandHandler((call) => {
    rejectArgsFrom(call, 3);
    if (call.reply.protocol === 3) call.reply.array(1);
    return inspect(call, 1, {
      ifKeyMissing: (reply) => reply.null(),
      allowsMissingPath: true,
      answer: (reply, text, span) => reply.text(text.kindOf(span)),
    });
  }),
};

const jsonStrlen: CommandTableRow = {
  ...READ,
  name: 'json.strlen',
  summary: 'Returns the lengths in bytes of the strings at a path of a JSON document.',
  ...inspectionHandler({
    kind: 'string',
    *answer(reply, text, span) {
      reply.integer((yield* text.stringOf(span)).length);
    },
  }),
};

function* replyWithChildCount(reply: ReplyBuffer, text: JsonText, span: Span): TimeSlicedSteps {
  reply.integer(yield* text.childCount(span));
}

const jsonArrlen: CommandTableRow = {
  ...READ,
  name: 'json.arrlen',
  summary: 'Returns the lengths of the arrays at a path of a JSON document.',
  ...inspectionHandler({ kind: 'array', answer: replyWithChildCount }),
};

const jsonObjlen: CommandTableRow = {
  ...READ,
  name: 'json.objlen',
  summary: 'Returns the numbers of members of the objects at a path of a JSON document.',
  ...inspectionHandler({ kind: 'object', allowsMissingPath: true, answer: replyWithChildCount }),
};

const jsonObjkeys: CommandTableRow = {
  ...READ,
  name: 'json.objkeys',
  summary: 'Returns the names of the members of the objects at a path of a JSON document.',
  ...inspectionHandler({
    kind: 'object',
    allowsMissingPath: true,
    *answer(reply, text, span) {
      reply.array(yield* text.childCount(span));
      for (const member of text.children(span)) {
        if (member === undefined) yield;
        else reply.value(yield* unquote(text.quotedNameOf(member)));
      }
    },
  }),
};

const jsonArrindex: CommandTableRow = {
  ...READ,
  name: 'json.arrindex',
  summary: 'Returns the first index of a value in the arrays at a path of a JSON document, or -1.',
  syntax: 'key path value [start:integer [stop:integer]]',
  ...jsonCommandHandler(function* (call) {
    rejectArgsFrom(call, 6);
    const [start = 0, stop = 0] = [4, 5].map((arg) =>
      arg < call.args.count ? parseSafeIntegerArg(call.args, arg) : 0,
    );
    const wanted = new JsonText((yield* valueArg(call, 3)).bytes);
    yield* inspect(call, 1, {
      kind: 'array',
      ifKeyMissing: () => abortCommand(noSuchPath(call, 2)),
      answer: (reply, text, span) =>
        replyWithInteger(reply, indexOf({ text, span }, { text: wanted, span: wanted.root }, start, stop)),
    });
  }),
};

function* replyWithInteger(reply: ReplyBuffer, steps: TimeSlicedSteps<number>): TimeSlicedSteps {
  reply.integer(yield* steps);
}

/** `stop` is exclusive, and 0 stands for the end. As in Redis, a `start` beyond the end means the last element. */
function* indexOf({ text, span: array }: Value, wanted: Value, start: number, stop: number): TimeSlicedSteps<number> {
  const count = start !== 0 || stop < 0 ? yield* text.childCount(array) : Infinity;
  const first = start < 0 ? count + start : Math.min(start, count - 1);
  const end = stop > 0 ? stop : count + stop;
  let index = 0;
  for (const span of text.children(array)) {
    if (index >= end) break;
    if (span === undefined) yield;
    else if (index >= first && (yield* areEqual({ text, span }, wanted))) return index;
    else index += 1;
  }
  return -1;
}

const jsonResp: CommandTableRow = {
  ...READ,
  name: 'json.resp',
  summary: 'Returns the values at a path of a JSON document as nested RESP arrays.',
  ...inspectionHandler({ ifKeyMissing: (reply) => reply.null(), answer: replyWithValue }),
};

function* replyWithValue(reply: ReplyBuffer, text: JsonText, span: Span): TimeSlicedSteps {
  // Only strings check the limit of the reply, and overlapping matches can repeat other values millions of times.
  reply.reserveValues(0);
  const kind = text.kindOf(span);
  if (kind === 'null') return reply.null();
  if (kind === 'boolean') return reply.status(String(text.isTrue(span)));
  if (kind === 'string') return reply.value(yield* text.stringOf(span));
  if (kind === 'integer' || kind === 'number') return replyWithNumber(reply, text.numberOf(span));
  reply.array(1 + (kind === 'object' ? 2 : 1) * (yield* text.childCount(span)));
  reply.status(kind === 'object' ? '{' : '[');
  for (const child of text.children(span)) {
    if (child === undefined) yield;
    else {
      if (kind === 'object') reply.value(yield* unquote(text.quotedNameOf(child)));
      yield* replyWithValue(reply, text, child);
    }
  }
}

/** An integer of RESP is signed, so a larger one becomes a double. */
export function replyWithNumber(reply: ReplyBuffer, value: JsonNumber): void {
  if (typeof value === 'bigint' && value < 2n ** 63n) reply.int64(value);
  else reply.double(Object.is(value, -0) ? '-0' : String(Number(value)));
}

const jsonDebug: ContainerCommandRow = {
  name: 'json.debug',
  since: '8.0.0',
  helpSince: '8.0.0',
  summary: 'Reports on JSON documents.',
  subcommands: {
    memory: {
      ...READ,
      keySpecs: [{ flags: ['RO'], first: 2 }],
      summary: 'Returns the stored sizes in bytes of the values at a path of a JSON document.',
      ...inspectionHandler(
        {
          ifKeyMissing: (reply, isLegacy) => reply.value(isLegacy ? 0 : []),
          answer: (reply, _, { start, end }) => reply.integer(end - start),
        },
        2,
      ),
    },
  },
};

export const JSON_INSPECT_COMMANDS: readonly (CommandTableRow | ContainerCommandRow)[] = [
  jsonArrindex,
  jsonArrlen,
  jsonDebug,
  jsonObjkeys,
  jsonObjlen,
  jsonResp,
  jsonStrlen,
  jsonType,
];

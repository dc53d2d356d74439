/** HOTKEYS, as documented for Redis 8.6: tracks the keys that use the most CPU time or network traffic on this node. */
import { SLOT_COUNT } from '@torc/base/position';
import { SYNTAX_ERROR } from '../../args.ts';
import type { AdminCall, AdminContainerCommand } from '../admin-server.ts';
import { HotKeyTracker, type HotKeyTrackingOptions } from './hot-key-tracker.ts';

/** The numeric options of HOTKEYS START and their limits, which are published in `docs/reference/limits.md`. */
const NUMBERS = [
  { word: 'count', option: 'count', min: 1, max: 64 },
  { word: 'duration', option: 'durationSeconds', min: 0, max: 1_000_000 },
  { word: 'sample', option: 'sampleRatio', min: 1, max: 2 ** 31 - 1 },
] as const;

const DEFAULTS = { count: 10, durationSeconds: 0, sampleRatio: 1, slots: undefined };

const ALREADY_TRACKING = 'ERR hot keys are being tracked: send HOTKEYS STOP first';
const METRICS = 'ERR the first option must be METRICS 1 CPU, METRICS 1 NET or METRICS 2 CPU NET';

export const hotkeys: AdminContainerCommand = {
  name: 'hotkeys',
  since: '8.6.0',
  summary: 'Tracks the keys that use the most CPU time or network traffic.',
  helpSince: '8.6.0',
  shared: { flags: ['admin', 'noscript'] },
  subcommands: {
    start: {
      summary: "Starts tracking the keys used by this node's clients.",
      syntax:
        'METRICS {count:integer [CPU] [NET]} [COUNT k:integer] [DURATION seconds:integer] [SAMPLE ratio:integer] [SLOTS {count:integer slot:integer...}]',
      run(call): void {
        const { server, reply } = call;
        const { sampler } = server.stats;
        const options = sampler.tracking?.isActive === true ? ALREADY_TRACKING : optionsOf(call);
        if (typeof options === 'string') return reply.error(options);
        sampler.tracking = new HotKeyTracker(options, sampler.clock, server);
        server.stats.sampleNext();
        reply.ok();
      },
    },
    stop: {
      summary: 'Stops tracking and keeps the results.',
      run({ server, reply }): void {
        const { tracking } = server.stats.sampler;
        if (tracking?.isActive !== true) return reply.error('ERR hot keys are not being tracked');
        tracking.stop();
        reply.ok();
      },
    },
    get: {
      tips: ['nondeterministic_output'],
      summary: 'Returns the results of the current or most recent tracking session.',
      complexity: 'O(K) with K tracked keys',
      run(call): void {
        const { tracking } = call.server.stats.sampler;
        call.reply.value(tracking === undefined ? null : [tracking.report(call)]);
      },
    },
    reset: {
      summary: 'Discards the results of a stopped tracking session.',
      run({ server, reply }): void {
        if (server.stats.sampler.tracking?.isActive === true) return reply.error(ALREADY_TRACKING);
        server.stats.sampler.tracking = undefined;
        reply.ok();
      },
    },
  },
};

/** Returns the options, or an error reply as a string. */
function optionsOf(call: AdminCall): HotKeyTrackingOptions | string {
  const { count } = call.args;
  const metrics = call.isWord(2, 'metrics') ? call.integer(3) : undefined;
  if ((metrics !== 1 && metrics !== 2) || count < 4 + metrics) return METRICS;
  const names = (word: string): boolean => call.isWord(4, word) || call.isWord(3 + metrics, word);
  let options: HotKeyTrackingOptions = { ...DEFAULTS, tracksCpu: names('cpu'), tracksNet: names('net') };
  if (Number(options.tracksCpu) + Number(options.tracksNet) !== metrics) return METRICS;
  for (let at = 4 + metrics; at < count; at += 2) {
    if (at + 1 === count) return SYNTAX_ERROR;
    const number = NUMBERS.find(({ word }) => call.isWord(at, word));
    if (number !== undefined) {
      const { word, option, min, max } = number;
      const value = call.integer(at + 1) ?? -1;
      if (value < min || value > max) return `ERR ${word.toUpperCase()} must be a number from ${min} to ${max}`;
      options = { ...options, [option]: value };
      continue;
    }
    const slots = call.isWord(at, 'slots') && options.slots === undefined ? slotsAt(call, at + 1) : SYNTAX_ERROR;
    if (typeof slots === 'string') return slots;
    options = { ...options, slots };
    at += slots.size;
  }
  return options;
}

/**
 * Parses the SLOTS option of HOTKEYS: a count at argument index `at`, followed by that many slots. Returns the slots,
 * or an error reply as a string.
 */
function slotsAt(call: AdminCall, at: number): ReadonlySet<number> | string {
  if (call.ringHost === undefined) return 'ERR the SLOTS option is not available on a standalone node';
  const count = call.integer(at) ?? 0;
  if (count < 1 || at + count >= call.args.count)
    return 'ERR SLOTS must be followed by a count and that number of slots';
  const slots = new Set<number>();
  for (let arg = at + 1; arg <= at + count; arg += 1) {
    const slot = call.integer(arg) ?? -1;
    if (slot < 0 || slot >= SLOT_COUNT) return `ERR a slot must be a number from 0 to ${SLOT_COUNT - 1}`;
    if (slots.has(slot)) return `ERR slot ${slot} is specified twice`;
    slots.add(slot);
  }
  return slots;
}

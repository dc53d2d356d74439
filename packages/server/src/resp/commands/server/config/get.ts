/** CONFIG GET pattern [pattern …]. */
import { asciiBytes } from '@torc/base/bytes';
import type { Command } from '../../../command.ts';
import { SETTINGS } from '../../../door-settings.ts';
import { Glob } from '../../../values/glob.ts';

export const configGet: Command = {
  name: 'config|get',
  writes: false,
  arity: -3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'server',
  since: '2.0.0',
  summary: 'Answers settings that match the patterns.',
  complexity: 'O(N)',
  syntax: '{parameter} ...',
  run(session): void {
    const { args, info, reply } = session;
    const globs: Glob[] = [];
    for (let at = 2; at < args.count; at += 1) globs.push(new Glob(asciiBytes(session.text(at).toLowerCase())));
    const found = SETTINGS.filter(({ name }) => globs.some((glob) => glob.matches(asciiBytes(name), 0, name.length)));
    reply.map(found.length);
    for (const setting of found) {
      reply.text(setting.name);
      reply.text(String(setting.value(info)));
    }
  },
};

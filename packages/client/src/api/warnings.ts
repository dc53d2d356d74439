/** Reports a probable mistake that cannot be an error, because earlier releases accepted the call. */
import process from 'node:process';

/** Published in `docs/reference/limits.md`. */
const MAX_WARNINGS = 256;

const emitted = new Set<string>();

/** Emits a process warning, unless one with the same text has been emitted before. */
export function warnOnce(
  code: 'TORC_IGNORED_OPTION' | 'TORC_INPUT_STORED' | 'TORC_SUSPICIOUS_PATH',
  text: string,
): void {
  if (emitted.has(text) || emitted.size >= MAX_WARNINGS) return;
  emitted.add(text);
  process.emitWarning(text, { type: 'TorcWarning', code });
}

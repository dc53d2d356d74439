/**
 * The logger of a node: lines on standard error, written before the call returns, so that the last one of a process that dies is
 * there. As JSON for machines, or the same line for a person at a terminal.
 */
import { pino, type Logger } from 'pino';
import type { LogOutput } from './log-output.ts';
import { NodeLog } from './node-log.ts';

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'silent'] as const;
export const LOG_FORMATS = ['json', 'pretty'] as const;

export type LogFormat = (typeof LOG_FORMATS)[number];

export function nodeLogger(level: string, format: LogFormat, output: LogOutput): Logger {
  const destination = format === 'json' ? output : { write: (line: string) => output.write(prettyLine(line)) };
  const options = {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  const logger = pino(options, destination);
  const log = new NodeLog(logger);
  output.onRecovered = (lines) => log.emit('log-lines-dropped', { lines });
  return logger;
}

/** `12:30:00.123 warn  peer-lost: a member is held down peer=n2`. */
export function prettyLine(line: string): string {
  const { time, level, event, msg, ...fields } = JSON.parse(line) as Readonly<Record<string, string>>;
  const shown = Object.entries(fields).map(([name, value]) => ` ${name}=${JSON.stringify(value)}`);
  return `${time?.slice(11, 23)} ${level?.padEnd(5)} ${event}: ${msg}${shown.join('')}\n`;
}

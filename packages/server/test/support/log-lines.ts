/** A log that is kept, for tests of what a node tells. */
import { LogOutput } from '../../src/log/log-output.ts';
import { NodeLog } from '../../src/log/node-log.ts';
import { nodeLogger } from '../../src/log/logger.ts';

export type LogLine = Readonly<Record<string, string | number>>;

export class LogLines {
  readonly #lines: LogLine[] = [];
  readonly #output = new LogOutput((line) => {
    this.#lines.push(JSON.parse(Buffer.from(line).toString()) as LogLine);
    return line.length;
  });
  readonly log: NodeLog = new NodeLog(nodeLogger('debug', 'json', this.#output));

  /** Lines since the last call, without what every line has: `event`, and its fields. */
  take(): LogLine[] {
    return this.#lines.splice(0).map(({ time: _time, level: _level, msg: _msg, ...rest }) => rest);
  }
}

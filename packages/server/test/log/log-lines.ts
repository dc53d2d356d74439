/** An in-memory logger, for tests of a node's log output. */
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

  /** Returns the lines logged since the last call. Each has its `event` and fields, but no time, level or message. */
  take(): LogLine[] {
    return this.#lines.splice(0).map(({ time: _time, level: _level, msg: _msg, ...rest }) => rest);
  }
}

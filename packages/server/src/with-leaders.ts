/** Whether rings that this process starts nodes of have a leader for each partition: for trying it out, until it is the only way. */
import process from 'node:process';

export function withLeaders(): boolean {
  return process.env['TORC_LEADERS'] !== '0';
}

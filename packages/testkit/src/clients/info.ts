/** Parses the `field:value` lines of INFO, as a monitoring tool would. */
import type { RawRespClient } from './raw-client.ts';

export async function fetchInfoFields(client: RawRespClient, ...sections: string[]): Promise<Map<string, string>> {
  const reply = await client.command('INFO', ...sections);
  if (!Buffer.isBuffer(reply)) throw new Error(`INFO answered ${JSON.stringify(reply)}`);
  const fields = reply
    .toString('utf8')
    .split('\r\n')
    .filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(fields.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]));
}

/** Reads a numeric INFO field. Throws if it is missing or not a number. */
export async function infoNumber(client: RawRespClient, field: string): Promise<number> {
  const value = (await fetchInfoFields(client)).get(field);
  const number = Number(value);
  if (value === undefined || value.trim() === '' || Number.isNaN(number)) throw new Error(`INFO has ${field}:${value}`);
  return number;
}

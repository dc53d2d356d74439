/** Parses a list of host names and addresses, separated by commas or, as in `redis.conf`, by spaces. */
import { normalizeHost } from '@torc/server/net/endpoint';
import { InvalidArgumentError } from 'commander';

/** Removes duplicates. Throws an `InvalidArgumentError` if the list is empty or a host is invalid. */
export function parseHosts(text: string): readonly string[] {
  const typed = text.split(/[\s,]+/).filter((one) => one !== '');
  if (typed.length === 0) throw new InvalidArgumentError('expected at least one host.');
  const hosts = typed.map((one) => {
    const host = normalizeHost(one);
    if (host === undefined)
      throw new InvalidArgumentError(`"${one}" is not a host name or address; do not include a port.`);
    return host;
  });
  return [...new Set(hosts)];
}

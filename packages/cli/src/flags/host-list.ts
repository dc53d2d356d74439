/** Names and addresses as people list them: with commas, or with spaces as in `redis.conf`. */
import { hostOf } from '@torc/server/net/endpoint';
import { InvalidArgumentError } from 'commander';

/** At least one, each once. Throws an `InvalidArgumentError`. */
export function parseHosts(text: string): readonly string[] {
  const typed = text.split(/[\s,]+/).filter((one) => one !== '');
  if (typed.length === 0) throw new InvalidArgumentError('it is empty.');
  const hosts = typed.map((one) => {
    const host = hostOf(one);
    if (host === undefined) throw new InvalidArgumentError(`"${one}" is no host name or address; leave out the port.`);
    return host;
  });
  return [...new Set(hosts)];
}

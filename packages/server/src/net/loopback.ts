/** Addresses that only this machine reaches. Any other name than `localhost` may lead elsewhere, now or later. */
import { isIPv4 } from 'node:net';

export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (isIPv4(host) && host.startsWith('127.'));
}

/** Addresses that only this machine reaches: the only ones to listen on until there are users to ask for a password. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d{1,3}){3}$/.test(host);
}

/** A server that was asked to listen where anybody could reach it. */
export class UnsafeBindError extends Error {
  override readonly name = 'UnsafeBindError';
}

export function requireLoopback(host: string): void {
  if (isLoopback(host)) return;
  throw new UnsafeBindError(
    `refusing to listen on ${host}: Torc has no users yet, so it serves this machine only; use --bind 127.0.0.1`,
  );
}

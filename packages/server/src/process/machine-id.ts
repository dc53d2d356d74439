/** Identifies the machine that this process runs on. */
import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { readTextOrEmpty } from './text-file.ts';

/** The random id that Linux chooses at each boot. Empty on other systems. */
export function bootId(): string {
  return readTextOrEmpty('/proc/sys/kernel/random/boot_id').trim();
}

/**
 * An id that all running processes of a machine share. Unlike the host name and `/etc/machine-id`, the boot id is the
 * same in all containers of a kernel, and differs between machines made from one image. It is hashed because clients
 * can read the result.
 */
export function defaultMachineId(): string {
  return createHash('sha256')
    .update(`torc ${bootId() || hostname()}`)
    .digest('hex')
    .slice(0, 16);
}

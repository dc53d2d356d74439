/** Loads the TOML library on first use, because most nodes start without a TOML file. */
import { createRequire } from 'node:module';
import type * as Toml from 'smol-toml';

export function tomlLibrary(): typeof Toml {
  return createRequire(import.meta.url)('smol-toml') as typeof Toml;
}

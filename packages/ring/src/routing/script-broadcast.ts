/** Repeats SCRIPT LOAD, SCRIPT FLUSH and SCRIPT KILL on all members that can be reached. */
import type { ScriptSubcommand } from '@torc/wire/peer/script-messages';
import type { CommandRunner } from '../request.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';

/** How long these commands wait for a peer. Published in `docs/reference/limits.md`. */
const REPLY_MS = 1000;

export class ScriptBroadcast {
  readonly #parts: PickNodeDependencies<'clock' | 'peers' | 'ring'>;
  #runner: CommandRunner | undefined;

  constructor(parts: PickNodeDependencies<'clock' | 'peers' | 'ring'>) {
    this.#parts = parts;
    parts.peers.handlers.onRequest('manage-scripts', (_from, { action, source }) => ({
      kind: 'scripts-managed',
      hasKilled: this.#runner?.manageScripts(action, source) === true,
    }));
  }

  begin(runner: CommandRunner): void {
    this.#runner = runner;
  }

  /** Resolves when the peers have replied or timed out, with whether any of them killed a script. */
  async send(action: ScriptSubcommand, source: Uint8Array): Promise<boolean> {
    const { clock, peers, ring } = this.#parts;
    const deadlineMs = clock.monotonicMs() + REPLY_MS;
    const reachable = ring.others.filter((peer) => peers.isConnected(peer) && !peers.isDown(peer));
    const ask = { kind: 'manage-scripts', action, source } as const;
    const replies = await Promise.all(reachable.map((peer) => peers.ask(peer, ask, deadlineMs)));
    return replies.some((reply) => typeof reply !== 'string' && reply.kind === 'scripts-managed' && reply.hasKilled);
  }
}

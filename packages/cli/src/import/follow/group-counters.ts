/**
 * Keeps the `entries-read` counter of consumer groups correct, and thus their lag. Before Redis 7.2, XREADGROUP is
 * replicated as XCLAIM with LASTID, which advances the group's last delivered ID but not this counter. The counter is
 * therefore fetched from the source.
 */
import { ErrorReply } from '@torc/wire/resp/reply';
import { keyId } from '../key-sink.ts';
import { itemsOf, propertyOf, textOfReply, upperCaseArgument } from '../reply-fields.ts';
import type { ServerConnection } from '../source/server-connection.ts';
import type { CommandReplayStep, SourceDbAndKey } from './change-plan.ts';

interface MovedGroups {
  readonly key: SourceDbAndKey;
  /** Maps each group's name, decoded as Latin-1, to its last delivered ID. */
  readonly lastIds: Map<string, string>;
}

export class GroupCounters {
  /** The streams whose counts are outdated in the target. */
  readonly #streams = new Map<string, MovedGroups>();

  get isEmpty(): boolean {
    return this.#streams.size === 0;
  }

  isOutdated(key: SourceDbAndKey): boolean {
    return this.#streams.size > 0 && this.#streams.has(keyId(key));
  }

  /** Records the groups that a replayed command advances, resets or destroys. */
  observe(name: string, key: SourceDbAndKey, args: readonly Uint8Array[]): void {
    if (name === 'XCLAIM' && upperCaseArgument(args.at(-2)) === 'LASTID') {
      const stream = this.#streams.getOrInsertComputed(keyId(key), () => ({ key, lastIds: new Map<string, string>() }));
      stream.lastIds.set(textOfReply(args[2]), textOfReply(args.at(-1)));
    } else if (name === 'XGROUP' && ['SETID', 'DESTROY'].includes(upperCaseArgument(args[1]))) {
      const stream = this.#streams.get(keyId(key));
      if (stream?.lastIds.delete(textOfReply(args[3])) === true && stream.lastIds.size === 0) {
        this.#streams.delete(keyId(key));
      }
    }
  }

  /**
   * Returns the commands that correct the counters. A group that has advanced further on the source is skipped, because
   * its later XCLAIM will be observed too.
   */
  async fetch(connection: ServerConnection): Promise<CommandReplayStep[]> {
    const steps = await Promise.all([...this.#streams.values()].map((stream) => stepsFor(connection, stream)));
    this.#streams.clear();
    return steps.flat();
  }
}

async function stepsFor(connection: ServerConnection, { key, lastIds }: MovedGroups): Promise<CommandReplayStep[]> {
  const [, groups] = await Promise.all([
    connection.pipelined(['SELECT', String(key.db)]),
    connection.pipelined(['XINFO', 'GROUPS', key.name]),
  ]);
  // The stream may have been renamed on the source since. Copy the key: the later RENAME is then not replayed, and its
  // destination is copied with the correct counters.
  if (groups instanceof ErrorReply) return [{ keys: [key] }];
  return itemsOf(groups).flatMap((group) => {
    const name = propertyOf(group, 'name') as Uint8Array;
    const lastId = textOfReply(propertyOf(group, 'last-delivered-id'));
    if (lastIds.get(textOfReply(name)) !== lastId) return [];
    const read = propertyOf(group, 'entries-read');
    const count = String(typeof read === 'number' ? read : -1);
    return [{ keys: [key], words: ['XGROUP', 'SETID', key.name, name, lastId, 'ENTRIESREAD', count] }];
  });
}

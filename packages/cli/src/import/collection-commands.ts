/** Turns the content of a collection into the commands that build it. */
import { entryIdText } from '@torc/rdb/entry-id';
import type { CollectionItemsEvent, HashField, PendingEntry } from '@torc/rdb/events';
import type { KeyType } from './key-sink.ts';
import type { CommandArgument, CommandWriter } from './target/command-buffer.ts';

/** A temporary group for creating an empty stream, with XGROUP CREATE MKSTREAM. */
const SCAFFOLD_GROUP = 'torc-import';

export class CollectionCommands {
  readonly name: Uint8Array;
  /** The number of elements or stream entries so far. */
  length = 0;
  hasFieldExpiries = false;
  hasPersistentFields = false;
  /**
   * Set for a target without TORC.SETPENDING. XCLAIM is used instead, and loses pending entries of deleted messages.
   */
  usesClaims = false;
  readonly #type: KeyType;
  #group: CommandArgument = '';
  #consumer: CommandArgument = '';

  constructor(name: Uint8Array, type: KeyType) {
    this.name = name;
    this.#type = type;
  }

  /** Appends the commands for an event, and returns the number of its items. A document must be text. */
  write(commands: CommandWriter, event: CollectionItemsEvent): number {
    const { name } = this;
    switch (event.kind) {
      case 'elements':
        commands.begin(this.#type === 'list' ? 'RPUSH' : 'SADD', 1 + event.elements.length);
        commands.word(name);
        for (const element of event.elements) commands.word(element);
        this.length += event.elements.length;
        return event.elements.length;
      case 'document':
        commands.command('JSON.SET', name, '$', event.bytes);
        return 1;
      case 'fields':
        this.#fields(commands, event.fields);
        return event.fields.length;
      case 'scores':
        commands.begin('ZADD', 1 + 2 * event.members.length);
        commands.word(name);
        for (const { member, score } of event.members) {
          commands.word(Number.isFinite(score) ? String(score) : score > 0 ? 'inf' : '-inf');
          commands.word(member);
        }
        return event.members.length;
      case 'entries':
        for (const { id, strings } of event.entries) {
          commands.begin('XADD', 2 + strings.length);
          commands.word(name);
          commands.word(entryIdText(id));
          for (const string of strings) commands.word(string);
        }
        this.length += event.entries.length;
        return event.entries.length;
      case 'pending':
        this.#pending(commands, event.entries);
        return event.entries.length;
      default:
        this.#streamState(commands, event);
        return 1;
    }
  }

  #fields(commands: CommandWriter, fields: readonly HashField[]): void {
    const { name } = this;
    commands.begin('HSET', 1 + 2 * fields.length);
    commands.word(name);
    for (const { field, value } of fields) {
      commands.word(field);
      commands.word(value);
    }
    for (const { field, expiresAtMs } of fields) {
      this.hasPersistentFields ||= expiresAtMs === undefined;
      if (expiresAtMs === undefined) continue;
      this.hasFieldExpiries = true;
      commands.command('HPEXPIREAT', name, String(expiresAtMs), 'FIELDS', '1', field);
    }
  }

  #streamState(
    commands: CommandWriter,
    event: CollectionItemsEvent & { readonly kind: 'stream-state' | 'group' | 'consumer' },
  ): void {
    const { name } = this;
    if (event.kind === 'stream-state') {
      if (this.length === 0) {
        commands.command('XGROUP', 'CREATE', name, SCAFFOLD_GROUP, '0', 'MKSTREAM');
        commands.command('XGROUP', 'DESTROY', name, SCAFFOLD_GROUP);
      }
      const counters = ['ENTRIESADDED', String(event.entriesAdded), 'MAXDELETEDID', entryIdText(event.maxDeletedId)];
      commands.command('XSETID', name, entryIdText(event.lastId), ...counters);
    } else if (event.kind === 'group') {
      this.#group = event.name;
      const position = [entryIdText(event.lastDeliveredId), 'ENTRIESREAD', String(event.entriesRead ?? -1)];
      commands.command('XGROUP', 'CREATE', name, event.name, ...position);
    } else {
      this.#consumer = event.name;
      commands.command('XGROUP', 'CREATECONSUMER', name, this.#group, event.name);
    }
  }

  #pending(commands: CommandWriter, entries: readonly PendingEntry[]): void {
    const owner = [this.name, this.#group, this.#consumer];
    const rows = entries.map(
      (one) => [entryIdText(one.id), String(one.deliveredAtMs), String(one.deliveries)] as const,
    );
    if (!this.usesClaims) return commands.command('TORC.SETPENDING', ...owner, ...rows.flat());
    for (const [id, time, count] of rows) {
      commands.command('XCLAIM', ...owner, '0', id, 'TIME', time, 'RETRYCOUNT', count, 'FORCE', 'JUSTID');
    }
  }
}

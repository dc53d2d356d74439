/** The rules that hold beyond those of a lone node while a leader runs one command on its records. */
import { Refusal } from '@torc/base/errors';
import { LEADER_LIMITS } from '@torc/cluster/leader/limits';
import { ENTRY_HEADER_BYTES } from '@torc/storage/commit-log/entry';
import { EngineKey, KEY_PREFIX_BYTES } from '@torc/storage/key';

const NONE: readonly EngineKey[] = [];

/** A record takes about so much in the log beside its key and value. */
const RECORD_BYTES = 256;

/** The rest of an entry's room is for a version vector that is longer than that. */
const MOST_BYTES: number = LEADER_LIMITS.changesBytes - 512 * 1024;

export class LedWork {
  /** The stamp with which the command was sent here, and at which its writes stand; 0: none. */
  sentStamp = 0;
  isOn = false;
  /** The disk refused a batch while the command ran: no frame would have its further writes. */
  isHalted = false;
  #expired: EngineKey[] | undefined;
  #writtenBytes = 0;
  #announcedBytes = 0;

  begin(sentStamp: number): void {
    this.sentStamp = sentStamp;
    this.isOn = true;
    this.isHalted = false;
    this.#writtenBytes = 0;
    this.#announcedBytes = 0;
  }

  /** Answers the keys whose values the command found expired. */
  end(): readonly EngineKey[] {
    const expired = this.#expired ?? NONE;
    this.sentStamp = 0;
    this.isOn = false;
    this.#expired = undefined;
    return expired;
  }

  foundExpired({ bucket, bytes, start, end }: EngineKey): void {
    if (!this.isOn) return;
    this.#expired ??= [];
    this.#expired.push(new EngineKey().aim(bucket, bytes.slice(start, end), 0, end - start));
  }

  /** One of several writes that are checked before the first is made. Throws a `Refusal`. */
  announce(bytes: number): void {
    if (!this.isOn) return;
    this.#announcedBytes += bytes + RECORD_BYTES;
    this.requireRoom(this.#announcedBytes);
  }

  /** All changes of a command travel in one frame. Throws a `Refusal`. */
  requireRoom(bytes: number): void {
    if (this.isOn && this.isHalted) throw new Refusal('disk-full', 'the disk is full: nothing was written');
    if (!this.isOn || this.#writtenBytes + bytes <= MOST_BYTES) return;
    this.#announcedBytes = 0;
    const text = `on a ring one command or transaction changes at most ${MOST_BYTES} bytes; nothing was written`;
    throw new Refusal('value-too-long', text);
  }

  wrote(bytes: number): void {
    this.#writtenBytes += ENTRY_HEADER_BYTES + KEY_PREFIX_BYTES + bytes;
    this.#announcedBytes = 0;
  }
}

/**
 * The partitions that follow a leader elsewhere: frames in, acknowledgements out.
 *
 * 1. Changes are applied when they arrive, not when they are committed. What turns out never to have been committed is replaced by the next join.
 * 2. A frame is put in place as one batch with its stream's mark, and acknowledged when that is durable.
 * 3. Nothing of a term below the promised one is taken. Its partitions are named in every acknowledgement until the sender has reacted.
 * 4. A newer stream from a node ends the older one: what that still brings is ignored.
 */
import { readU32, wordsOf } from '@torc/base/bytes';
import { Backlog } from '../backlog.ts';
import type { Changes } from '../changes.ts';
import type { Context } from '../protocol-context.ts';
import { type Entry, INDEX_BYTES, pack, unpack } from '../codec/entries.ts';
import { Incoming } from './incoming-stream.ts';
import type { Leading } from '../leader/leader.ts';
import { commitOf, compareStreams, horizonOf, stopped, type StreamName } from '../marks.ts';
import type { Frame, Inquiry, Inventory, Join, Piece } from '../messages.ts';
import { NOWHERE, type Position } from '../position.ts';
import type { Copying, Replica } from '../replica.ts';
import { compareTerms, NO_TERM, type Term } from '../term.ts';

const NOTHING = new Uint8Array(0);

export class Following {
  readonly #context: Context;
  readonly #leading: Leading;
  /** A leader says that this node is to lead in its place. */
  readonly #claim: (replica: Replica, released: Term) => void;
  readonly #incoming = new Map<number, Incoming>();
  /** The newest stream of each node that is over. */
  readonly #ended = new Map<number, StreamName>();

  constructor(context: Context, leading: Leading, claim: (replica: Replica, released: Term) => void) {
    this.#context = context;
    this.#leading = leading;
    this.#claim = claim;
  }

  take(from: number, frame: Frame): void {
    const incoming = this.#streamOf(from, frame);
    if (incoming === undefined) return;
    const { copies } = this.#context;
    for (const partition of frame.left) this.#left(incoming, partition);
    for (const partition of frame.settled) this.#settled(incoming, partition, frame.number);
    if (frame.entries.index.length > 0) this.#changes(incoming, frame);
    for (const question of frame.questions) this.#answer(incoming, question);
    for (const piece of frame.pieces) this.#piece(incoming, piece, frame);
    for (const join of frame.joins) this.#join(incoming, join, frame);
    incoming.mark.number = Math.max(incoming.mark.number, frame.number);
    incoming.mark.committed = Math.max(incoming.mark.committed, frame.committed);
    incoming.mark.horizon = Math.max(incoming.mark.horizon, frame.horizon);
    copies.markStream(incoming.mark);
    incoming.owe(copies.batch, frame.number, frame.sentMs);
    for (const { partition, term } of frame.yours) this.#takeOver(incoming, partition, term);
  }

  /** The connection is gone. Nobody leads from there any more, but the lease that the node has runs on. */
  disconnected(node: number): void {
    const incoming = this.#incoming.get(node);
    if (incoming === undefined) return;
    this.#incoming.delete(node);
    this.#ended.set(node, incoming.mark.name);
    const { nowMs, options, replicas } = this.#context;
    const leaseLeftMs = Math.max(incoming.leaseEndMs - nowMs, 0);
    for (const replica of replicas.values()) {
      // All followers notice it together. They take turns, also where the lease has run out, or both would claim.
      if (this.#follows(replica, incoming))
        this.#context.stopFollowing(replica, leaseLeftMs + options.leaseMs * replica.turn(this.#context.node));
    }
  }

  durable(batch: number): void {
    const { conditions, node, nowMs, options, outbox, replicas } = this.#context;
    for (const incoming of this.#incoming.values()) {
      const promisedIn = (partition: number): Term => replicas.get(partition)?.promised ?? NO_TERM;
      for (const ack of incoming.acks(batch, promisedIn, options.messageBytes, conditions.get(node) ?? 0)) {
        incoming.leaseEndMs = nowMs + options.leaseMs;
        outbox.acknowledge(incoming.from, ack);
      }
    }
  }

  /** Something has changed that leaders have to know, idle ones too. */
  acknowledgeAgain(): void {
    const { copies } = this.#context;
    for (const incoming of this.#incoming.values()) {
      copies.markStream(incoming.mark);
      incoming.oweAgain(copies.batch);
    }
  }

  /** Another term is promised: from now on the copy stays as it is. */
  promise(replica: Replica, term: Term): void {
    this.#leading.stepDown(replica);
    if (compareTerms(term, replica.promised) > 0) replica.promises += 1;
    replica.promised = term;
    replica.heard(term);
    // Late answers to an earlier question must not make this node disturb the election.
    replica.poll = undefined;
    this.#context.stopFollowing(replica, this.#context.electionMs(replica));
  }

  inventoryOf(replica: Replica): Inventory {
    const { copies, options } = this.#context;
    const { state } = replica.copy;
    if (state === 'old') return this.#oldInventory(replica);
    const commit = commitOf(replica.copy);
    const tail = copies.keysOf(replica.tail());
    // What cannot be named in a message cannot be mended key by key.
    if (tail.length > options.messageBytes) return { state: 'behind', commit, tail: NOTHING, base: 0 };
    return { state, commit, tail, base: 0 };
  }

  /** All changes since this node started, if it can still name them. */
  #oldInventory({ backlog, base }: Replica): Inventory {
    const { copies, options } = this.#context;
    const tail = copies.keysOf(backlog.after(NOWHERE));
    const isKnown = backlog.reaches(NOWHERE) && tail.length <= options.messageBytes;
    return { state: 'old', commit: NOWHERE, tail: isKnown ? tail : NOTHING, base: isKnown ? base : 0 };
  }

  #streamOf(from: number, { stream }: Frame): Incoming | undefined {
    const known = this.#incoming.get(from);
    if (known !== undefined) {
      const order = compareStreams(known.mark.name, stream);
      if (order === 0) return known;
      if (order > 0) return undefined;
      this.disconnected(from);
    }
    const ended = this.#ended.get(from);
    if (ended !== undefined && compareStreams(ended, stream) >= 0) return undefined;
    const incoming = new Incoming(from, stream);
    this.#incoming.set(from, incoming);
    return incoming;
  }

  #left(incoming: Incoming, partition: number): void {
    const { replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica !== undefined && this.#follows(replica, incoming)) {
      // A successor may be claiming already, and is not to be disturbed.
      this.#context.stopFollowing(replica, this.#context.options.leaseMs + this.#context.patience.extraMs);
    }
    // Also where the replica has stopped following by itself: the stream's other partitions would renew the lease for ever.
    if (replica?.lease === incoming) replica.lease = undefined;
    incoming.apart.delete(partition);
  }

  /** The entries of partitions that have joined this stream go into place together. Nearly always those are all. */
  #changes(incoming: Incoming, { commands, entries, number, stamp }: Frame): void {
    const { copies, options, replicas } = this.#context;
    const { changes, index } = entries;
    const words = wordsOf(changes);
    let areAll = true;
    for (let at = 0, start = 0; at < index.length; at += INDEX_BYTES) {
      const partition = readU32(index, at);
      const end = readU32(index, at + 4);
      const backlog = incoming.joined.get(partition);
      if (backlog === undefined) {
        areAll = false;
        this.#beforeJoin(incoming, { partition, changes: changes.subarray(start, end) }, number);
      } else {
        backlog.addRange(number, words, start, end);
        if (backlog.isOver(options.backlogBytes)) replicas.get(partition)?.trim(options);
      }
      start = end;
    }
    const termIn = (partition: number): Term | undefined => joinedTerm(replicas.get(partition), incoming);
    const taken = areAll ? entries : pack(unpack(entries).filter(({ partition }) => termIn(partition) !== undefined));
    copies.putAll(taken, (partition) => ({ term: termIn(partition) as Term, number }));
    for (const command of commands) {
      const term = termIn(command.partition);
      if (term !== undefined) replicas.get(command.partition)?.remember(command, { term, number }, stamp, options);
    }
  }

  /** An entry for a copy that is being replaced, or that does not follow this stream. */
  #beforeJoin(incoming: Incoming, { partition, changes }: Entry, number: number): void {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.state !== 'follows' || role.incoming !== incoming || role.copying === undefined) {
      incoming.apart.add(partition);
      return;
    }
    const at = { term: role.term, number };
    const { recent, staged } = role.copying;
    recent.add(at, changes);
    // The leader's word about commits holds from the first piece on.
    const { backlogBytes } = this.#context.options;
    if (recent.isOver(backlogBytes)) recent.trim({ ...at, number: incoming.mark.committed }, backlogBytes);
    this.#place(partition, changes, at, staged);
  }

  /** The leader asks what there is. With the promise the answer stays true until the join comes. */
  #answer(incoming: Incoming, { partition, term, from }: Inquiry): void {
    const replica = this.#acceptable(incoming, partition, term);
    if (replica === undefined) return;
    if (!this.#context.flaws.inventoryUnpromised) this.promise(replica, term);
    incoming.apart.delete(partition);
    const { copies } = this.#context;
    if (from === undefined) return incoming.reportInventory(copies.batch, partition, term, this.inventoryOf(replica));
    const page = copies.page(partition, from.length === 0 ? undefined : from);
    // Something is being loaded. The leader asks again.
    if (page !== undefined) incoming.reportOffer(copies.batch, { partition, term, ...page });
  }

  /** All that an old copy had is committed. */
  #settled(incoming: Incoming, partition: number, number: number): void {
    const replica = this.#context.replicas.get(partition);
    if (replica?.copy.state !== 'old' || replica.role.state !== 'follows' || !this.#follows(replica, incoming)) return;
    const { copying, term } = replica.role;
    if (copying !== undefined) return this.#replaced(replica, incoming, { term, number });
    replica.copy = { ...replica.copy, state: 'whole' };
    this.#context.copies.markPartition(partition, replica.mark);
  }

  /** From now on the copy is neither what it was nor what the leader has. */
  #replaced(replica: Replica, { mark }: Incoming, at: Position): void {
    const { commit, horizon } = stopped(replica.copy);
    replica.copy = { state: 'behind', at, commit, horizon, stream: mark };
    this.#context.copies.markPartition(replica.partition, replica.mark);
  }

  #piece(incoming: Incoming, { partition, term, changes, inPlace, isFirst }: Piece, { number, settled }: Frame): void {
    const replica = this.#acceptable(incoming, partition, term);
    if (replica === undefined) return;
    const at = { term, number };
    if (isFirst) {
      // Only a copy that may be elected is worth keeping until the last piece.
      const isStaged = !inPlace && (replica.copy.state === 'whole' || replica.copy.state === 'old');
      this.#follow(replica, incoming, term, {
        firstFrame: number,
        staged: isStaged ? [] : undefined,
        recent: new Backlog(this.#context.copies, at),
      });
      replica.base = 0;
      // What an old copy has is merged into what comes.
      const isMerged = replica.copy.state === 'old' && !settled.includes(partition);
      if (inPlace && !isMerged) this.#replaced(replica, incoming, at);
      else if (!inPlace && !isStaged) {
        replica.copy = { ...replica.copy, stream: incoming.mark };
        this.#context.copies.markPartition(partition, replica.mark);
      }
    }
    const { role } = replica;
    if (role.state !== 'follows' || role.incoming !== incoming) incoming.apart.add(partition);
    else this.#place(partition, changes, at, role.copying?.staged);
  }

  #place(partition: number, changes: Changes, at: Position, staged: Changes[] | undefined): void {
    if (changes.length === 0) return;
    if (staged === undefined) this.#context.copies.put(partition, changes, at);
    else staged.push(changes.slice());
  }

  #join(incoming: Incoming, join: Join, { number, settled, stamp }: Frame): void {
    const { partition, term, since, changes, commands } = join;
    const replica = this.#acceptable(incoming, partition, term);
    if (replica === undefined) return;
    const { copies, flaws } = this.#context;
    // The leader knows what this copy lacks because the copy was promised to it, and has not changed since.
    if (compareTerms(replica.promised, term) !== 0 && !flaws.inventoryUnpromised && !flaws.lowerTermsTaken) {
      incoming.apart.add(partition);
      return;
    }
    const { role } = replica;
    const at = { term, number };
    const isFollowing = role.state === 'follows' && role.incoming === incoming;
    const isOld = replica.copy.state === 'old';
    if (replica.copy.state !== 'whole' && !isOld && !isFollowing) {
      incoming.apart.add(partition);
      return;
    }
    const copying = isFollowing ? role.copying : undefined;
    for (const part of copying?.staged ?? []) copies.put(partition, part, at);
    this.#place(partition, changes, at, undefined);
    if (copying === undefined) replica.backlog.rejoin(since, at, changes);
    else {
      copying.recent.begin(since);
      if (changes.length > 0) copying.recent.add(at, changes);
      replica.backlog = copying.recent;
    }
    // What was carried out before a copy that came whole is not known here.
    const known = copying === undefined ? join.commandsSince : stamp;
    // Then `since` is the leader's commit, and names below it may be of changes that the copy has undone.
    const trusted = copying === undefined || flaws.namesOutliveCopy ? since : NOWHERE;
    replica.commands.rejoin(flaws.undoneRepliesKept ? at : trusted, at, commands, known);
    const state = isOld && !settled.includes(partition) ? 'old' : 'whole';
    replica.copy = { state, at, commit: since, horizon: horizonOf(replica.copy), stream: incoming.mark };
    this.#follow(replica, incoming, term, undefined);
    copies.markPartition(partition, replica.mark);
    this.#context.onJoin?.(copying === undefined && changes.length === 0 ? 'equal' : 'complete');
  }

  #takeOver(incoming: Incoming, partition: number, term: Term): void {
    const replica = this.#context.replicas.get(partition);
    if (replica !== undefined && this.#follows(replica, incoming) && compareTerms(replica.promised, term) === 0) {
      this.#left(incoming, partition);
      this.#claim(replica, term);
    } else this.#left(incoming, partition);
  }

  #follow(replica: Replica, incoming: Incoming, term: Term, copying: Copying | undefined): void {
    this.#leading.stepDown(replica);
    if (compareTerms(term, replica.promised) > 0) replica.promised = term;
    replica.heard(term);
    replica.role = { state: 'follows', incoming, term, copying };
    replica.promises = 0;
    replica.lease = incoming;
    replica.poll = undefined;
    incoming.apart.delete(replica.partition);
  }

  /** The replica, if the leader of this term may change it; otherwise the next acknowledgement names it. */
  #acceptable(incoming: Incoming, partition: number, term: Term): Replica | undefined {
    const { flaws, isDamaged, outbox, replicas, tables } = this.#context;
    const replica = replicas.get(partition);
    const isCurrent = replica?.placement.number === term.placement;
    // Pieces have to wait until the damaged block is gone: older records may show through where it was.
    const isReady = replica?.copy.state === 'whole' || !(isDamaged(partition) || tables.isInstalling(partition));
    if (
      replica !== undefined &&
      isCurrent &&
      isReady &&
      (flaws.lowerTermsTaken || compareTerms(term, replica.promised) >= 0)
    )
      return replica;
    if (!isCurrent) outbox.notify({ type: 'placement', partition, node: incoming.from });
    incoming.apart.add(partition);
    return undefined;
  }

  #follows({ role }: Replica, incoming: Incoming): boolean {
    return role.state === 'follows' && role.incoming === incoming;
  }
}

/** The term in which a replica follows this stream, once it has joined. */
function joinedTerm(replica: Replica | undefined, incoming: Incoming): Term | undefined {
  const role = replica?.role;
  return role?.state === 'follows' && role.incoming === incoming && role.copying === undefined ? role.term : undefined;
}

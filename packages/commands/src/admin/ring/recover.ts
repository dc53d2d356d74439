/** TORC.RECOVER: the server side of `torc recover`. */
import { noteLostWritesForFeedsNow } from '@torc/node/feed/lost-writes';
import { DiskError } from '@torc/base/errors';
import { acceptDataLoss } from '@torc/ring/membership/data-loss';
import { forgetRestore } from '@torc/ring/membership/restore-record';
import { parsePartitionRecoveryStep } from '@torc/ring/replication/recovery/stuck-partitions';
import { COMMAND_REQUIRES_RING_ERROR } from '../../errors.ts';
import type { AdminCommandRow } from '../admin-server.ts';

/**
 * Maximum length of an argument of TORC.RECOVER. It is long enough for a list of all partitions of the largest possible
 * ring.
 */
const MAX_CHARS = 100_000;

export const torcRecover: AdminCommandRow = {
  name: 'torc.recover',
  isInternal: true,
  flags: ['admin', 'stale'],
  since: '0.1.0',
  summary:
    "Used by torc recover. Reports this node's replicas as JSON, or makes partitions available again, accepting that writes may be lost.",
  complexity: 'O(P) with P partitions',
  syntax: '[ACCEPT-LOSS | step class partitions]',
  run(call): void {
    const { args, ringHost: host, reply } = call;
    const recovery = host?.ring.recovery;
    if (recovery === undefined) return call.reply.error(COMMAND_REQUIRES_RING_ERROR);
    if (args.count === 1) return reply.verbatim(JSON.stringify(recovery.reports()));
    if (args.count === 2 && call.isWord(1, 'accept-loss')) {
      const { engine } = call.node;
      if (!noteLostWritesForFeedsNow(engine)) return reply.error(`DISKFULL ${engine.fullDiskMessage()}`);
      try {
        host?.ring.lostWrites.accept();
        host?.ring.uncertainWrites.accept();
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        return reply.error(`IOERR ${error.message}`);
      }
      return acceptDataLoss(engine) && forgetRestore(engine)
        ? reply.ok()
        : reply.error(`DISKFULL ${engine.fullDiskMessage()}`);
    }
    const step = args.count === 4 ? parsePartitionRecoveryStep(call.text(1, MAX_CHARS)) : undefined;
    const list = step === undefined ? '' : call.text(3, MAX_CHARS);
    if (step === undefined || list.length >= MAX_CHARS || !/^\d{1,5}(,\d{1,5})*$/.test(list)) {
      return reply.error('ERR syntax error');
    }
    reply.integer(recovery.recover(step, call.text(2, MAX_CHARS), list.split(',').map(Number)));
  },
};

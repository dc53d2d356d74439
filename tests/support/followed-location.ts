/** A backup location that a follower in the test's own process fills, and whose points can be restored. */
import assert from 'node:assert/strict';
import { BackupArchive } from '@torc/cli/backup/archive';
import { chooseState, openState } from '@torc/cli/backup/choose-state';
import { DirectoryTarget } from '@torc/cli/backup/directory-target';
import { NodeConnections } from '@torc/cli/backup/node-connections';
import { BackupFollower } from '@torc/cli/backup/points/follower';
import { PointHistory } from '@torc/cli/backup/points/history';
import type { ListedPoint } from '@torc/cli/backup/points/point-file';
import { ScratchTarget } from '@torc/cli/backup/points/scratch-target';
import { BackupRestorer } from '@torc/cli/backup/restore';
import { sendCommands } from '@torc/testkit/clients/store-contents';
import { until } from '@torc/testkit/until';

export class FollowedLocation implements AsyncDisposable {
  readonly archive: BackupArchive;
  /** The reports and warnings of all followers. */
  readonly lines: string[] = [];
  #stop: (() => Promise<void>) | undefined;

  constructor(directory: string) {
    this.archive = new BackupArchive(new DirectoryTarget(directory));
  }

  /** Resolves when the follower has a restorable point. */
  async follow(port: number, { keepMs = 3_600_000, intervalMs = 100 } = {}): Promise<void> {
    const link = linkTo(port);
    const note = (line: string): void => void this.lines.push(line);
    const options = { intervalMs, keepMs, takesOver: false, report: note, warn: note };
    const [follower, beganMs] = [new BackupFollower(link, this.archive, options), Date.now()];
    const running = follower.run().finally(() => link.close());
    this.#stop = () => {
      follower.stop();
      return running;
    };
    await Promise.race([running, this.pointAfter(beganMs)]);
  }

  history(): Promise<PointHistory> {
    return PointHistory.read(this.archive);
  }

  pointAfter(timeMs: number): Promise<ListedPoint> {
    return until('there is a recovery point', 60_000, async () =>
      (await this.history()).restorable.find((point) => point.timeMs > timeMs),
    );
  }

  /** Returns a point with all earlier writes. It writes to database 5, because an idle store gets no points. */
  async nextPoint(port: number): Promise<ListedPoint> {
    const nowMs = Date.now();
    return until('there is a recovery point', 60_000, async () => {
      await sendCommands(port, ['SELECT', '5'], ['INCR', 'tick']);
      return (await this.history()).restorable.find((point) => point.timeMs > nowMs);
    });
  }

  /** Flushes the target first. */
  async restore(timeMs: number, port: number): Promise<void> {
    await sendCommands(port, ['FLUSHALL']);
    await using scratch = new ScratchTarget();
    const choice = await chooseState(this.archive, undefined, timeMs);
    const state = await openState(this.archive, scratch, choice, undefined, (_, __, work) => work(() => {}));
    const [link, options] = [linkTo(port), { databases: undefined, existing: 'refuse', keepsLayouts: true } as const];
    const report = await new BackupRestorer(link, state, options).write(() => {}).finally(() => link.close());
    assert.deepEqual(report.problems, []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop?.();
  }
}

function linkTo(port: number): NodeConnections {
  return new NodeConnections({ host: '127.0.0.1', port, credentials: {} });
}

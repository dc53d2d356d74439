/**
 * Simulates silent data loss on disk. It removes one key's record from the data directory of a stopped node, and leaves
 * the node's replication log positions unchanged.
 */
import { asciiBytes } from '@torc/base/bytes';
import { composeNodeParts } from '@torc/node/compose';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { EngineKey } from '@torc/storage/key';
import { NodeRuntime } from '@torc/server/runtime';

export async function eraseKeyFromDisk(dataDirectory: string, key: string): Promise<void> {
  const runtime = await NodeRuntime.acquireSilently({ dataDirectory });
  const { engine } = await composeNodeParts(runtime.ports, runtime.listener, runtime.options, {
    actor: 0,
    isStandalone: false,
  });
  engine.logRetention.retainFrom(() => 0);
  new LocalRecordOverwriter(engine).putAbsent(new EngineKey().pointAt(0, asciiBytes(key), 0, key.length));
  await engine.close();
  await runtime.close();
}

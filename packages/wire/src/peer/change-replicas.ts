/** A node asks the authority to change the state of its own replicas, and is sent the topology that holds then. */
import type { MessageForm } from './form.ts';
import { PEER_LIMITS, tooLong } from './limits.ts';
import type { ChangeReplicas, ReplicaName, ReplicasChanged } from './messages.ts';
import type { Reader } from './reader.ts';
import { blobBytes, codeBytes, REPLY_BYTES, REQUEST_BYTES } from './writer.ts';

/** In this order from 1 in the format. */
const CHANGES = ['rebuilding', 'filled'] as const;

/** The shortest name. */
const LEAST_REPLICA_BYTES = 8;

export const changeReplicasForm: MessageForm<ChangeReplicas> = {
  number: 16,
  bodyBytes({ replicas }) {
    let bytes = REQUEST_BYTES + 3;
    for (const { placementClass } of replicas) bytes += codeBytes(placementClass) + 6;
    return bytes;
  },
  write(message, writer) {
    const { change, replicas } = message;
    if (replicas.length > PEER_LIMITS.replicas) throw tooLong(replicas.length, 'replicas');
    writer.request(message);
    writer.oneOf(CHANGES, change);
    writer.u16(replicas.length);
    for (const { placementClass, partition, placement } of replicas) {
      writer.code(placementClass);
      writer.u16(partition);
      writer.u32(placement);
    }
  },
  read: (stamp, reader) => ({
    kind: 'change-replicas',
    stamp,
    id: reader.u32(),
    remainingMs: reader.u32(),
    change: reader.oneOf(CHANGES, 'change of replicas'),
    replicas: readReplicas(reader),
  }),
};

function readReplicas(reader: Reader): readonly ReplicaName[] {
  const count = reader.u16();
  if (count > PEER_LIMITS.replicas) throw tooLong(count, 'replicas');
  reader.need(count * LEAST_REPLICA_BYTES);
  const replicas: ReplicaName[] = [];
  for (let n = 0; n < count; n += 1) {
    replicas.push({ placementClass: reader.code(), partition: reader.u16(), placement: reader.u32() });
  }
  return replicas;
}

export const replicasChangedForm: MessageForm<ReplicasChanged> = {
  number: 17,
  bodyBytes: ({ document }) => REPLY_BYTES + blobBytes(document),
  write(message, writer) {
    writer.reply(message);
    writer.blob(message.document, 'documentBytes');
  },
  read: (stamp, reader) => ({
    kind: 'replicas-changed',
    stamp,
    id: reader.u32(),
    document: reader.blob('documentBytes'),
  }),
};

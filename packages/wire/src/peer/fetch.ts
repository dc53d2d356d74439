/** The request for a replica's record of a key, and its reply. */
import type { MessageForm } from './form.ts';
import type { Fetch, Fetched } from './messages.ts';
import { blobBytes, REPLY_BYTES, REQUEST_BYTES } from './writer.ts';

const HAS_RECORD = 1;

export const fetchForm: MessageForm<Fetch> = {
  number: 22,
  bodyBytes: ({ key }) => REQUEST_BYTES + 2 + blobBytes(key),
  write(message, writer) {
    writer.request(message);
    writer.u16(message.bucket);
    writer.blob(message.key, 'keyBytes');
  },
  read: (stamp, reader) => ({
    kind: 'fetch',
    stamp,
    id: reader.u32(),
    remainingMs: reader.u32(),
    bucket: reader.u16(),
    key: reader.blob('keyBytes'),
  }),
};

export const fetchedForm: MessageForm<Fetched> = {
  number: 23,
  bodyBytes: ({ record }) => REPLY_BYTES + 1 + blobBytes(record),
  write(message, writer) {
    writer.reply(message);
    writer.u8(message.record === undefined ? 0 : HAS_RECORD);
    writer.optionalBlob(message.record, 'recordBytes');
  },
  read(stamp, reader) {
    const head = { kind: 'fetched', stamp, id: reader.u32() } as const;
    return reader.flags(HAS_RECORD) === 0 ? head : { ...head, record: reader.blob('recordBytes') };
  },
};

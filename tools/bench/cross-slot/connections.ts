/** Load generator connections whose commands cross slots. An error reply ends the run. */
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { type ConnectionOpener, keyNameOf, valueForKey } from '../load/load-connection.ts';

type Commands = readonly (readonly string[])[];

export const ACCOUNTS = 1_000_000;
const LOADING_CLIENTS = 600;

/** Moves 1 from the given account to a random other one. */
export function transferConnectionOpener(accounts: number): ConnectionOpener {
  return connectionOpener((from) => {
    const to = (from + 1 + Math.floor(Math.random() * (accounts - 1))) % accounts;
    return [['MULTI'], ['DECRBY', `account:${from}`, '1'], ['INCRBY', `account:${to}`, '1'], ['EXEC']];
  });
}

/** Runs this many transfers among a million accounts, with enough clients to share most syncs. */
export async function runTransfers(ports: readonly number[], count: number): Promise<void> {
  const open = transferConnectionOpener(ACCOUNTS);
  let left = count;
  const run = async (port: number): Promise<void> => {
    const connection = await open(port, 0);
    while (left > 0) await connection.exchange('SET', [(left -= 1) % ACCOUNTS]);
    connection.close();
  };
  const clients = Math.min(count, LOADING_CLIENTS);
  await Promise.all(Array.from({ length: clients }, (_, n) => run(ports[n % ports.length] as number)));
}

/** Renames one string again and again. Its connections must be used one at a time. */
export function renameConnectionOpener(valueBytes: number): ConnectionOpener {
  let name: string | undefined;
  return connectionOpener((key) => {
    const from = name;
    name = `renamed:${keyNameOf(key)}`;
    return [from === undefined ? ['SET', name, valueForKey(0, valueBytes)] : ['RENAME', from, name]];
  });
}

function connectionOpener(commandsFor: (key: number) => Commands): ConnectionOpener {
  return async (port) => {
    const client = await RawRespClient.connect(port);
    return {
      async exchange(_command, keys) {
        const commands = keys.flatMap(commandsFor);
        const replies = await client.sendMany(Buffer.concat(commands.map(encodeCommandAsResp)), commands.length);
        const error = replies.flat().find((reply) => reply instanceof ErrorReply);
        if (error !== undefined) throw new Error(`the server answered ${error.message}`);
        return 0;
      },
      close: () => client[Symbol.dispose](),
    };
  };
}

/** CLIENT: what its subcommands, in the folder of that name, do. */
import { clientGetname } from './client/getname.ts';
import { clientHelp } from './client/help.ts';
import { clientId } from './client/id.ts';
import { clientInfo } from './client/info.ts';
import { clientKill } from './client/kill.ts';
import { clientList } from './client/list.ts';
import { clientNoEvict } from './client/no-evict.ts';
import { clientNoTouch } from './client/no-touch.ts';
import { clientPause } from './client/pause.ts';
import { clientReply } from './client/reply.ts';
import { clientSetinfo } from './client/setinfo.ts';
import { clientSetname } from './client/setname.ts';
import { clientUnblock } from './client/unblock.ts';
import { clientUnpause } from './client/unpause.ts';
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';

export const client: Command = {
  name: 'client',
  writes: false,
  arity: -2,
  flags: [],
  keys: [0, 0, 0],
  group: 'connection',
  since: '2.4.0',
  summary: 'Asks and says things of connections.',
  complexity: 'Depends on subcommand',
  syntax: '',
  subcommands: [
    clientGetname,
    clientHelp,
    clientId,
    clientInfo,
    clientKill,
    clientList,
    clientNoEvict,
    clientNoTouch,
    clientPause,
    clientReply,
    clientSetinfo,
    clientSetname,
    clientUnblock,
    clientUnpause,
  ],
  run(session): void {
    session.reply.error(wrongArity(client));
  },
};

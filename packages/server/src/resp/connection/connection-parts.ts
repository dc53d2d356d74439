/** The objects that make up one connection, for the classes that coordinate several of them. */
import type { ServerCommandCall } from '../../admin/server-info.ts';
import type { ClientSocket } from '../../net/client-socket.ts';
import type { Dispatcher } from '../dispatcher.ts';
import type { CrossNodeCommandPipeline } from '../ring/cross-node-command-pipeline.ts';
import type { BlockingCommandRunner } from './blocking-command-runner.ts';
import type { CommandInput } from './command-input.ts';
import type { ConnectionHostServer, ConnectionAsSeenByServer } from './connection-host.ts';
import type { LoadShedder } from './load-shedder.ts';
import type { ReplyOutput } from './reply-output.ts';

export interface ConnectionParts {
  readonly host: ConnectionHostServer;
  readonly connection: ConnectionAsSeenByServer;
  readonly socket: ClientSocket;
  readonly call: ServerCommandCall;
  readonly input: CommandInput;
  readonly output: ReplyOutput;
  readonly ring: CrossNodeCommandPipeline;
  readonly dispatcher: Dispatcher;
  readonly blocked: BlockingCommandRunner;
  /** Undefined if the node has no latency budget. */
  readonly loadShedder: LoadShedder | undefined;
}

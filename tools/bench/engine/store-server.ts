/**
 * The process of one store in the engine benchmark, so that memory, garbage and stalls are measured per store. It is
 * started by `store-process.ts`, and exits when its parent does.
 */
import { StoreRequestHandler } from './host.ts';
import type { RequestMessage, ReplyMessage } from './protocol.ts';

const host = new StoreRequestHandler();

const reply = (message: ReplyMessage): void => void process.send?.(message);

process.on('disconnect', () => process.exit(1));
// Ctrl-C reaches the whole process group. Ignore it: the parent stops the stores after printing its message.
process.on('SIGINT', () => {});
process.on('message', ({ id, operation, request }: RequestMessage) => {
  const handle = host.handlers[operation] as (request: unknown) => Promise<unknown>;
  Promise.resolve()
    .then(() => handle(request))
    .then(
      (result) => reply({ id, result }),
      (error: unknown) => reply({ id, error: error instanceof Error ? (error.stack ?? error.message) : String(error) }),
    );
});

/**
 * `InProcessMember` as a process, started as `torc start` is: see TORC_TEST_SERVER in `support/launch.ts`. It picks a
 * free port.
 */
import { parseArgs } from 'node:util';
import { InProcessMember } from './in-process-member.ts';

const { values } = parseArgs({
  options: { port: { type: 'string' }, data: { type: 'string' }, 'enable-debug-command': { type: 'boolean' } },
});
const node = await InProcessMember.start({
  layout: 'sharded',
  dataDirectory: values.data ?? '',
  debugCommand: values['enable-debug-command'] === true,
});
console.log(`torc ready resp=127.0.0.1:${node.port}`);
const stopped = new Promise((resolve) => void process.once('SIGTERM', resolve));
await Promise.race([stopped, node.shutdownRequested]);
await node[Symbol.asyncDispose]();

/** The environment of the programs that a node starts. */
import process from 'node:process';

/** Without this node's settings: they hold its name, ports and passwords, and a new node would take them for its own. */
export function childEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('TORC_')));
}

/** AUTH [username] password: nobody has a password; the one user is `default`. */
import { type Command, SYNTAX_ERROR } from '../../command.ts';
import type { Session } from '../../session.ts';

export const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.';

export const auth: Command = {
  name: 'auth',
  writes: false,
  arity: -2,
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '1.0.0',
  summary: 'Names the user of the connection: there are no passwords.',
  complexity: 'O(N)',
  syntax: '[username] password',
  run(session): void {
    const { args, reply } = session;
    if (args.count > 3) return reply.error(SYNTAX_ERROR);
    if (args.count === 2) {
      return reply.error(
        'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?',
      );
    }
    if (isDefaultUser(session, 1)) reply.ok();
    else reply.error(WRONG_PASSWORD);
  },
};

/** Names of users are told apart by case. */
export function isDefaultUser(session: Session, arg: number): boolean {
  return session.text(arg) === 'default';
}

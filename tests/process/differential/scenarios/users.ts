/**
 * Compares ACL, AUTH and requirepass: rules, their errors, and the replies to a user without permission. The scenario
 * restores the original users at the end.
 */
import { ReplyComparer, type Scenario } from '../scenario.ts';

const HASH = 'ab'.repeat(32);

/** A `_` stands for a space within an argument, and `''` for an empty argument. */
const LINES = `
  ACL WHOAMI; ACL USERS; ACL LIST; ACL GETUSER default; ACL GETUSER nobody; ACL HELP; ACL; ACL NOPE
  ACL CAT; ACL CAT transaction; ACL CAT BITMAP; ACL CAT nope; ACL CAT a b
  ACL GENPASS; ACL GENPASS 5; ACL GENPASS 0; ACL GENPASS 4097; ACL GENPASS x; ACL GENPASS 1 2
  ACL LOG RESET; ACL LOG; ACL LOG x; ACL LOG -1; ACL LOG 1 2; ACL LOAD; ACL SAVE
  ACL SETUSER a; ACL LIST; ACL SETUSER a ON >x #${HASH} ~app:* %R~r:* %W~w:* %RW~rw &news +@read (+set ~z*)
  ACL GETUSER a; ACL LIST; ACL USERS; ACL SETUSER a %R~w:* !${HASH} clearselectors; ACL LIST
  ACL SETUSER b +nope; ACL SETUSER b +@nope; ACL SETUSER b foo; ACL SETUSER b allkeys ~x; ACL SETUSER b allchannels &x
  ACL SETUSER b <x; ACL SETUSER b #abc; ACL SETUSER b %X~a; ACL SETUSER b %~a; ACL SETUSER b ~a_b; ACL SETUSER b (+get
  ACL SETUSER b (+get_on); ACL SETUSER b +get|a|b; ACL SETUSER b +config|nope; ACL SETUSER b -select|1
  ACL SETUSER b +get|; ACL SETUSER b +config|get|x; ACL SETUSER b_c; ACL USERS
  ACL SETUSER b on nopass +hset; ACL GETUSER b; ACL SETUSER b reset; ACL GETUSER b; AUTH b x
  ACL DRYRUN a GET app:1; ACL DRYRUN a GET x; ACL DRYRUN a SET app:1 1; ACL DRYRUN a GET; ACL DRYRUN a NOPE
  ACL DRYRUN a CONFIG NOPE; ACL DRYRUN a CONFIG SET a b; ACL DRYRUN nobody GET x; ACL DRYRUN a AUTH x
  ACL SETUSER a +@transaction +set +select|1 +acl|whoami; AUTH a wrong; ACL WHOAMI; AUTH a x; ACL WHOAMI
  SET app:1 1; GET app:1; SET r:1 1; GET r:1; MGET app:1 x; DEL app:1; ACL LIST; SELECT 2; SELECT 1; NOPE; GET
  MULTI; SET app:1 2; SET x 1; EXEC; MULTI; GET app:1; EXEC; WATCH x; RESET; ACL WHOAMI; ACL LOG 3
  CLIENT KILL USER a; CLIENT KILL USER nobody
  CONFIG SET requirepass p; ACL GETUSER default; PING; RESET; PING; NOPE; GET; MULTI; EXEC; HELLO; HELLO 2 AUTH default q
  AUTH q; AUTH p; RESET; HELLO 2 AUTH a x; ACL WHOAMI; AUTH default p; CONFIG SET requirepass ''
  ACL DELUSER default; ACL DELUSER a b nobody; ACL LIST; DEL app:1`;

export const ACL_SCENARIO: Scenario = {
  name: 'users: ACL, AUTH, requirepass',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    for (const line of LINES.trim().split(/\s*[;\n]\s*/)) {
      await judge.same(...line.split(' ').map((word) => word.replaceAll('_', ' ').replace("''", '')));
    }
  },
};

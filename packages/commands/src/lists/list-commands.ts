/** All list commands. */
import type { CommandTableRow } from '../table/row.ts';
import { LIST_EDIT_COMMANDS } from './edit.ts';
import { LIST_MOVE_COMMANDS } from './move.ts';
import { POP_COMMANDS } from './pop.ts';
import { PUSH_COMMANDS } from './push.ts';
import { LIST_READ_COMMANDS } from './read.ts';
import { LIST_SEARCH_COMMANDS } from './search.ts';

export const LIST_COMMANDS: readonly CommandTableRow[] = [
  ...LIST_EDIT_COMMANDS,
  ...LIST_MOVE_COMMANDS,
  ...POP_COMMANDS,
  ...PUSH_COMMANDS,
  ...LIST_READ_COMMANDS,
  ...LIST_SEARCH_COMMANDS,
];

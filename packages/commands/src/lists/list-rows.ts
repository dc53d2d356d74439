/** All list commands. */
import type { Row } from '../table/row.ts';
import { EDIT_ROWS } from './edit.ts';
import { MOVE_ROWS } from './move.ts';
import { POP_ROWS } from './pop.ts';
import { PUSH_ROWS } from './push.ts';
import { READ_ROWS } from './read.ts';
import { SEARCH_ROWS } from './search.ts';

export const LIST_ROWS: readonly Row[] = [
  ...EDIT_ROWS,
  ...MOVE_ROWS,
  ...POP_ROWS,
  ...PUSH_ROWS,
  ...READ_ROWS,
  ...SEARCH_ROWS,
];

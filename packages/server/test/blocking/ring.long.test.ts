/** Blocking commands on a ring of three nodes. */
import { describe } from 'node:test';
import { testBlocking } from './scenarios.ts';

describe('blocking commands on a ring', () => testBlocking('ring'));

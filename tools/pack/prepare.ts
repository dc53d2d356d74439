/**
 * npm's `prepare` script. It builds the files that package.json lists, so that installing from the repository's URL
 * gives the same package as the tarball.
 */
import { join } from 'node:path';
import { root } from '../root.ts';
import { assemble } from './assemble.ts';

assemble(join(root, 'dist'));

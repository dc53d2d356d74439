/** Counts the bytes that cheap commands read and log, on collections of a million elements and the largest values. */
import { testCommandCosts } from './cost-checks.ts';

testCommandCosts({ items: 1024 * 1024, valueBytes: 16 * 1024 * 1024 });

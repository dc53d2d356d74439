/** A short fault injection in the default layout. */
import { testShortNemesis } from './short-nemesis.ts';

// With more than three nodes, the default layout would shard database 0, which has most of the load.
testShortNemesis({ layout: 'default', nodes: 3, seconds: 10 });

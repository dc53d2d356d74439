/** Preloaded into a node, to reach its peers through proxies. The query of this module's URL gives the `routes`. */
import { dialProxies } from '@torc/testkit/nemesis/faults/dial-proxies';

dialProxies(new URL(import.meta.url).searchParams.get('routes') ?? '{}');

/**
 * The third-party programs that tests run against Torc. `programs.nightly.test.ts` runs the entries that have a
 * `script`, and the list in `docs/start/compatibility.md` is generated from all of them.
 */

export interface TestedProgram {
  readonly name: string;
  /** The package, as the manifest of its environment spells it. */
  readonly library: string;
  /** The folder whose manifest pins the version; `root` is the repository, and `system` the machine's own package. */
  readonly environment: 'node' | 'python' | 'python-search' | 'go' | 'java' | 'root' | 'system';
  /** The features that the test uses. */
  readonly covers: string;
  /** A program in the environment's folder, which is given the ports of a ring and prints `done`. */
  readonly script?: string;
  /** For an entry without a `script`, the test file that runs the program, relative to `tests/process`. */
  readonly test?: string;
}

const LOGIN = { covers: 'passwords and TLS', test: 'clients/login.nightly.test.ts' } as const;
const FAILURES = {
  covers: 'cluster mode while nodes join, leave and crash',
  test: 'clients/cluster-matrix.nightly.test.ts',
} as const;

const PUBSUB = { covers: 'pub/sub, also in cluster mode' } as const;

const LIMITS = {
  environment: 'node',
  covers: 'no limit is exceeded while a leader is killed',
  test: 'clients/limits-and-locks.extended.test.ts',
} as const;
const LOCKS = { ...LIMITS, covers: 'no lock is held twice while a leader is killed' } as const;

const JOBS = { covers: 'no job is lost while a leader is killed', test: 'clients/job-queues.ts' } as const;

const SENTINEL = { covers: 'Sentinel, while the master is killed', test: 'sentinel/clients.nightly.test.ts' } as const;
const CACHING = {
  covers: 'client-side caching, while a leader is killed',
  test: 'tracking/client-side-caching.extended.test.ts',
} as const;
const RESTARTS = { covers: 'Sentinel, while nodes restart and are killed', test: 'clients/restarts.ts' } as const;
const CACHING_IN_RESTARTS = { ...RESTARTS, covers: 'client-side caching, while other nodes restart' } as const;
const SEARCH = { environment: 'python-search', test: 'search/programs.nightly.test.ts' } as const;
const FRAMEWORK = { test: 'clients/frameworks.ts' } as const;

const REDIS_CLI = { name: 'redis-cli', library: 'redis-cli', environment: 'system' } as const;
const IOREDIS = { name: 'ioredis', library: 'ioredis', environment: 'node' } as const;
const NODE_REDIS = { name: 'node-redis', library: 'redis', environment: 'node' } as const;
const REDIS_PY = { name: 'redis-py', library: 'redis', environment: 'python' } as const;
const GO_REDIS = { name: 'go-redis', library: 'github.com/redis/go-redis/v9', environment: 'go' } as const;
const RUEIDIS = { name: 'rueidis', library: 'github.com/redis/rueidis', environment: 'go' } as const;

export const TESTED_PROGRAMS: readonly TestedProgram[] = [
  { ...REDIS_CLI, covers: 'RESP2, RESP3 and `--pipe`', test: 'clients/redis-cli.test.ts' },
  { ...REDIS_CLI, ...LOGIN },
  {
    name: 'redis-benchmark',
    library: 'redis-benchmark',
    environment: 'system',
    covers: 'load while a node is killed',
    test: 'clients/redis-py.nightly.test.ts',
  },
  { ...IOREDIS, environment: 'root', covers: 'pipelines and reconnecting', test: 'clients/ioredis.gate.test.ts' },
  { ...IOREDIS, ...LOGIN },
  { ...IOREDIS, ...FAILURES },
  { ...IOREDIS, ...SENTINEL },
  { ...IOREDIS, ...PUBSUB, script: 'pubsub.mjs' },
  {
    ...NODE_REDIS,
    environment: 'root',
    covers: 'RESP2, RESP3 and reconnecting',
    test: 'clients/node-redis.gate.test.ts',
  },
  { ...NODE_REDIS, ...LOGIN },
  { ...NODE_REDIS, ...FAILURES },
  { ...NODE_REDIS, ...SENTINEL },
  { ...NODE_REDIS, ...CACHING },
  { ...NODE_REDIS, ...PUBSUB, test: 'clients/node/pubsub.mjs' },
  { ...NODE_REDIS, covers: '`useReplicas`', script: 'use-replicas.mjs' },
  { ...REDIS_PY, covers: '`pipeline()` and `WATCH`', script: 'pipeline.py' },
  { ...REDIS_PY, ...LOGIN },
  { ...REDIS_PY, ...FAILURES },
  { ...REDIS_PY, ...SENTINEL },
  { ...REDIS_PY, ...CACHING },
  { ...REDIS_PY, covers: 'pub/sub and keyspace events', script: 'pubsub.py' },
  { ...LOCKS, ...REDIS_PY, covers: `\`lock()\`: ${LOCKS.covers}` },
  { ...GO_REDIS, covers: '`DBSize`, also in cluster mode', test: 'clients/programs.nightly.test.ts' },
  { ...GO_REDIS, ...LOGIN },
  { ...GO_REDIS, ...SENTINEL },
  { ...RUEIDIS, ...CACHING },
  {
    ...RUEIDIS,
    covers: '`MGET` across slots, with `--cluster-enabled no`',
    test: 'clients/cluster-disabled.extended.test.ts',
  },
  {
    ...CACHING,
    name: 'valkey-go',
    library: 'github.com/valkey-io/valkey-go',
    environment: 'go',
    test: 'clients/valkey-go.nightly.test.ts',
  },
  {
    name: 'Valkey GLIDE',
    library: '@valkey/valkey-glide',
    environment: 'node',
    covers: "reads in the client's zone",
    test: 'routing/zone-reads.extended.test.ts',
  },
  { ...SENTINEL, name: 'Lettuce', library: 'lettuce-core', environment: 'java' },
  { ...CACHING_IN_RESTARTS, name: 'Lettuce', library: 'lettuce-core', environment: 'java' },
  { ...RESTARTS, name: 'Jedis', library: 'jedis', environment: 'java' },
  { ...RESTARTS, name: 'Redisson', library: 'redisson', environment: 'java' },
  { ...CACHING_IN_RESTARTS, name: 'Redisson', library: 'redisson', environment: 'java' },
  {
    ...FRAMEWORK,
    name: 'Redisson',
    library: 'redisson',
    environment: 'java',
    covers: 'transactions; a Bloom filter for ten million entries',
  },
  { ...RESTARTS, name: 'Predis', library: 'predis', environment: 'system' },
  {
    name: 'Django',
    library: 'Django',
    environment: 'python',
    covers: 'the cache API, with values of 2 and 10 MB',
    script: 'django-cache.py',
  },
  {
    ...LOCKS,
    name: 'django-redis',
    library: 'django-redis',
    environment: 'python',
    covers: '`incr` and `lock` while a leader is killed; `delete_pattern`',
  },
  ...['rate-limit-redis', 'rate-limiter-flexible', '@fastify/rate-limit'].map((name) => ({
    ...LIMITS,
    name,
    library: name,
  })),
  { ...LOCKS, name: 'redlock', library: 'redlock' },
  {
    ...JOBS,
    name: 'BullMQ',
    library: 'bullmq',
    environment: 'node',
    covers: `delays, retries, priorities, flows, events; ${JOBS.covers}`,
  },
  {
    ...JOBS,
    name: 'Celery',
    library: 'celery',
    environment: 'python',
    covers: `broker and result backend; ${JOBS.covers}`,
  },
  { ...JOBS, name: 'RQ', library: 'rq', environment: 'python' },
  { ...JOBS, name: 'Sidekiq', library: 'sidekiq', environment: 'system' },
  { ...FRAMEWORK, name: 'Bull', library: 'bull', environment: 'node', covers: 'delays, retries, priorities' },
  { ...FRAMEWORK, name: 'Dramatiq', library: 'dramatiq', environment: 'python', covers: 'delays, retries, results' },
  {
    ...FRAMEWORK,
    name: 'Rails',
    library: 'activesupport',
    environment: 'system',
    covers: 'the cache, with values of 2 and 10 MB',
    test: 'clients/rails.extended.test.ts',
  },
  { ...FRAMEWORK, name: 'Laravel', library: 'laravel', environment: 'system', covers: 'the queue: delays, retries' },
  {
    ...FRAMEWORK,
    name: 'Django Channels',
    library: 'channels_redis',
    environment: 'python',
    covers: '`group_send` and `flush`, in both layers of channels_redis',
  },
  {
    ...FRAMEWORK,
    name: 'Flask-Limiter',
    library: 'Flask-Limiter',
    environment: 'python',
    covers: 'all strategies, and `reset`',
  },
  {
    ...FRAMEWORK,
    name: 'Spring Session',
    library: 'spring-session-data-redis',
    environment: 'java',
    covers: 'a changed session id, with and without the index',
  },
  {
    name: 'connect-redis',
    library: 'connect-redis',
    environment: 'node',
    covers: 'express-session, with expiry and renewal',
    script: 'sessions.mjs',
  },
  { name: 'Keyv', library: 'keyv', environment: 'node', covers: '`setMany` and other bulk calls', script: 'keyv.mjs' },
  {
    name: '@socket.io/redis-adapter',
    library: '@socket.io/redis-adapter',
    environment: 'node',
    covers: 'the classic and the sharded adapter, with two servers on different nodes, while nodes are killed',
    test: 'clients/socket-io.extended.test.ts',
  },
  {
    ...SEARCH,
    name: 'LangGraph',
    library: 'langgraph-checkpoint-redis',
    covers: 'checkpointer and store, while a leader is killed',
  },
  {
    ...SEARCH,
    name: 'LangChain',
    library: 'langchain-redis',
    covers: 'caches, vector store; history, which needs `?protocol=2` once its index exists',
  },
  { ...SEARCH, name: 'RedisVL', library: 'redisvl', covers: 'queries' },
  { ...SEARCH, name: 'Redis OM for Python', library: 'redis-om', covers: 'queries' },
  { ...SEARCH, name: 'Redis OM for Node', library: 'redis-om', environment: 'node', covers: 'queries' },
];

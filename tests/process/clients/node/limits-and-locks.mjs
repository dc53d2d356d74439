// Rate limiters and a lock, each as two instances of an application that use different nodes. It prints `running` after
// the first round, and goes on until a line arrives on its input. Then it runs one more round, and prints `done`.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import fastifyRateLimit from '@fastify/rate-limit';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import Fastify from 'fastify';
import { Redis } from 'ioredis';
import { RedisStore } from 'rate-limit-redis';
import { RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible';
import Redlock from 'redlock';

const LIMIT = 5;
const REQUESTS = 8;
const WINDOW_MS = 600_000;
const OUTCOMES = { 200: 'allowed', 429: 'limited' };

const clients = process.argv.slice(2).map((port) => new Redis(Number(port), '127.0.0.1'));

/** Each entry starts an application, and returns a function that sends one request of a user. */
const LIMITERS = {
  async 'rate-limit-redis'(client) {
    const store = new RedisStore({ sendCommand: (command, ...args) => client.call(command, ...args) });
    const app = express().use(
      rateLimit({ windowMs: WINDOW_MS, limit: LIMIT, store, keyGenerator: ({ path }) => path }),
    );
    const server = app.use((_request, response) => response.end()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    return async (user) => {
      const response = await fetch(`http://127.0.0.1:${server.address().port}/${user}`);
      await response.text();
      return OUTCOMES[response.status];
    };
  },
  'rate-limiter-flexible'(client) {
    const limiter = new RateLimiterRedis({ storeClient: client, points: LIMIT, duration: WINDOW_MS / 1000 });
    return (user) =>
      limiter.consume(user).then(
        () => 'allowed',
        (reason) => (reason instanceof RateLimiterRes ? 'limited' : undefined),
      );
  },
  async '@fastify/rate-limit'(client) {
    const app = Fastify();
    await app.register(fastifyRateLimit, {
      max: LIMIT,
      timeWindow: WINDOW_MS,
      redis: client,
      keyGenerator: ({ url }) => url,
    });
    app.get('/:user', () => 'ok');
    return async (user) => OUTCOMES[(await app.inject(`/${user}`)).statusCode];
  },
};

/** Each check returns whether none of its requests failed. */
async function limiterCheck(name, start) {
  const instances = await Promise.all(clients.map(start));
  return async (user) => {
    const requests = Array.from({ length: REQUESTS }, (_, n) => instances[n % instances.length](user));
    const outcomes = await Promise.all(requests);
    const allowed = outcomes.filter((outcome) => outcome === 'allowed').length;
    const isComplete = !outcomes.includes(undefined);
    assert.ok(isComplete ? allowed === LIMIT : allowed <= LIMIT, `${name} allowed ${allowed} requests of ${user}`);
    return isComplete;
  };
}

function redlockCheck() {
  const instances = clients.map(
    (client) => new Redlock([client], { retryCount: 100, retryDelay: 20, retryJitter: 20 }),
  );
  return async (name) => {
    let holders = 0;
    let mostHolders = 0;
    const hold = async (redlock) => {
      const lock = await redlock.lock(`lock:${name}`, WINDOW_MS);
      holders += 1;
      mostHolders = Math.max(mostHolders, holders);
      const extended = await lock.extend(WINDOW_MS);
      await sleep(2);
      holders -= 1;
      await extended.unlock();
    };
    const results = await Promise.allSettled([...instances, ...instances].map(hold));
    assert.ok(mostHolders <= 1, `redlock: ${name} was held twice`);
    return results.every(({ status }) => status === 'fulfilled');
  };
}

const limiterChecks = await Promise.all(Object.entries(LIMITERS).map((entry) => limiterCheck(...entry)));
const checks = [...limiterChecks, redlockCheck()];
let rounds = 0;

/** Every round uses new keys, so that the rounds reach every leader. */
async function round() {
  rounds += 1;
  return (await Promise.all(checks.map((check) => check(`user${rounds}`)))).every(Boolean);
}

let isEnding = false;
process.stdin.once('data', () => (isEnding = true));
assert.ok(await round(), 'a request failed before any fault');
console.log('running');
while (!isEnding) await round();
for (let n = 0; n < 10; n += 1) assert.ok(await round(), 'a request failed after the failover');
console.log('done');
process.exit(0);

/**
 * A game's accounts: sessions that expire, a leaderboard, and transfers of coins between players.
 *
 * Run it: npm run example game. The data is kept in memory. `Game` works unchanged with `open(directory)` or `connect`.
 */
import { randomUUID } from 'node:crypto';
import { open, type JsonView, type SortedSetView, type Store } from 'torc';
import { z } from 'zod';

const Wallet = z.object({ coins: z.number().int().nonnegative() });
const HOUR_MS = 60 * 60 * 1000;

class Game {
  readonly wallets: JsonView<z.infer<typeof Wallet>>;
  readonly scores: SortedSetView;
  readonly #sessions: JsonView<{ player: string }>;
  readonly #store: Store;

  constructor(store: Store) {
    this.wallets = store.json('wallet:', { schema: Wallet });
    this.scores = store.sortedSet('scores');
    this.#sessions = store.json('session:');
    this.#store = store;
  }

  /** Returns a session id. A new player gets 100 coins. */
  async logIn(player: string): Promise<string> {
    const session = randomUUID();
    await this.wallets.put(player, { coins: 100 }, { ifAbsent: true });
    await this.#sessions.put(session, { player }, { expiresInMs: HOUR_MS });
    return session;
  }

  async score(session: string, points: number): Promise<void> {
    await this.scores.increment(await this.#playerOf(session), points);
  }

  /** Returns `false` if the player has too few coins. */
  async pay(session: string, to: string, coins: number): Promise<boolean> {
    if (coins <= 0) throw new Error('the amount must be positive');
    const from = await this.#playerOf(session);
    return this.#store.transaction(async (tx) => {
      const wallets = this.wallets.in(tx);
      const source = await wallets.get(from);
      if (source === undefined || source.coins < coins) return false;
      await wallets.put(from, { coins: source.coins - coins });
      await wallets.update(to, (target) => ({ coins: (target?.coins ?? 0) + coins }));
      return true;
    });
  }

  /** Each use extends the session. */
  async #playerOf(session: string): Promise<string> {
    const found = await this.#sessions.get(session);
    if (found === undefined) throw new Error('the session has expired');
    await this.#sessions.expire(session, HOUR_MS);
    return found.player;
  }
}

await using store = await open();
const game = new Game(store);
const [ada, bob] = await Promise.all([game.logIn('ada'), game.logIn('bob')]);

await Promise.all([game.score(ada, 10), game.score(bob, 25), game.score(ada, 20)]);
const best = await game.scores.range({ reverse: true, limit: 10 });
console.log('leaderboard:', best.map(({ member, score }) => `${member} ${score}`).join(', '));

const paid = await Promise.all([1, 2, 3, 4, 5].map(() => game.pay(ada, 'bob', 30)));
console.log('of five concurrent payments,', paid.filter(Boolean).length, 'succeeded');
console.log('coins:', (await game.wallets.getMany(['ada', 'bob'])).map((wallet) => wallet?.coins).join(' and '));

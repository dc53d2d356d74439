/** Opens an engine whose background jobs a test can hold back, to stand for jobs that take long. */
import type { Executor } from '@torc/base/ports/executor';
import { Engine } from '../../src/engine.ts';
import type { EngineOptions } from '../../src/options.ts';
import { RecordingListener, TEST_ENGINE_OPTIONS, type World } from './world.ts';

export class HeldJobs {
  /** The next job of this kind runs, but its result is held back until it is released. */
  holdsNext: string | undefined;
  /** Each function releases one held job, oldest first. */
  readonly held: (() => void)[] = [];

  releaseAll(): void {
    for (const release of this.held.splice(0)) release();
  }

  open(world: World, options: Partial<EngineOptions>): Promise<Engine> {
    const ports = world.ports();
    const executor: Executor = {
      close: () => ports.executor.close(),
      run: async (kind, input, shared) => {
        const isHeld = kind === this.holdsNext;
        if (isHeld) this.holdsNext = undefined;
        const result = await ports.executor.run(kind, input, shared);
        if (isHeld) {
          await new Promise<void>((resolve) => {
            this.held.push(resolve);
          });
        }
        return result;
      },
    };
    const opening = Engine.open(
      { ...ports, executor },
      { ...TEST_ENGINE_OPTIONS, ...options },
      new RecordingListener(),
    );
    return world.scheduler.settle(opening);
  }
}

/** Runs the window against a model: endless demand, and one server behind a link. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { RequestWindow } from '../../src/routing/request-window.ts';

function steadyState(perSecond: number, roundTripMs: number, firstRoundTripMs = roundTripMs) {
  const window = new RequestWindow();
  const pending: { serial: number; beganMs: number; endMs: number }[] = [];
  let [serial, freeMs, served, latencyMs] = [0, 0, 0, 0];
  for (let nowMs = 0; nowMs < 20_000; nowMs += 5) {
    window.tick(nowMs);
    const unfinished = pending.findIndex(({ endMs }) => endMs > nowMs);
    for (const request of pending.splice(0, unfinished < 0 ? pending.length : unfinished)) {
      latencyMs = nowMs - request.beganMs;
      window.onAnswered(request.serial, latencyMs);
      if (nowMs >= 15_000) served += 1;
    }
    while (!window.isFilledBy(pending.length)) {
      freeMs = Math.max(freeMs, nowMs) + 1000 / perSecond;
      serial += 1;
      window.onStarted(
        serial,
        pending.push({ serial, beganMs: nowMs, endMs: freeMs + (nowMs < 2000 ? firstRoundTripMs : roundTripMs) }),
      );
    }
  }
  return { share: served / 5 / perSecond, queueMs: latencyMs - roundTripMs };
}

for (const [perSecond, roundTripMs] of [
  [3000, 1],
  [30_000, 1],
  [10_000, 200],
  [10_000, 400],
] as const) {
  it(`a server of ${perSecond} requests a second, ${roundTripMs} ms away, stays busy with a short queue`, () => {
    const { share, queueMs } = steadyState(perSecond, roundTripMs);
    assert.ok(share > 0.95 && queueMs < 200, JSON.stringify({ share, queueMs }));
  });
}

it('the window grows again if the server moves further away under load', () => {
  assert.ok(steadyState(10_000, 300, 1).share > 0.95);
});

/**
 * Runs gossip through a sequence of faults, while messages are lost and wall clocks jump. The run checks:
 *
 * 1. Completeness: every running node marks a crashed member down in time.
 * 2. Accuracy: a node that is not isolated never marks down a member that is running and reachable by others.
 * 3. Recovery: after a fault, every node marks every member alive again in time.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { SimRandom } from '../random.ts';
import { type GossipNode, GossipWorld } from './gossip-world.ts';

const FAULTS = ['crash', 'lost disk', 'stall', 'long stall', 'cut link', 'isolation', 'partition'] as const;
type Fault = (typeof FAULTS)[number];

const SIZES = [3, 4, 5, 8, 13];
const FAULTS_IN_A_RUN = 6;
const WITHIN_MS = 20_000;
const CUT_MS = 15_000;
const HOUR_MS = 3_600_000;

/** Returns the violations found. */
export function runGossipSimulation(seed: number, planted: readonly PlantedBug[] = []): readonly string[] {
  const random = new SimRandom(seed).fork('gossip run');
  const world = new GossipWorld({ seed, nodes: random.pick(SIZES), loss: random.pick([0, 0.05]), planted });
  const violations: string[] = [];
  world.pass(2000);
  for (let count = 0; count < FAULTS_IN_A_RUN && violations.length === 0; count += 1) {
    const [fault, victim] = [random.pick(FAULTS), random.pick(world.nodes)];
    const complain = (what: string): void => void violations.push(`${fault} of node ${victim.actor}: ${what}`);
    world.onHealth = (at, { actor, health }) => {
      if (health !== 'down' || mayBeDown(fault, victim.actor, at, actor)) return;
      complain(`node ${at} marks node ${actor} down`);
    };
    if (!strike(world, fault, victim)) complain(`not all nodes marked it down within ${WITHIN_MS} ms`);
    world.isCut = () => false;
    if (world.until(() => world.allSeeAs(world.nodes, 'alive'), WITHIN_MS) > WITHIN_MS) {
      complain(`a running member is still not marked alive ${WITHIN_MS} ms after the fault ended`);
    }
    world.pass(1000);
  }
  return violations;
}

function mayBeDown(fault: Fault, victim: number, at: number, actor: number): boolean {
  if (fault === 'stall' || fault === 'cut link') return false;
  return fault === 'partition' || actor === victim || (fault === 'isolation' && at === victim);
}

/** Injects a fault. Returns false if the fault crashed a node and the other nodes did not detect that in time. */
function strike(world: GossipWorld, fault: Fault, victim: GossipNode): boolean {
  const { random } = world;
  const other = random.pick(world.nodes.filter((node) => node !== victim)).actor;
  const crashes = fault === 'crash' || fault === 'lost disk';
  if (crashes) world.crash(victim);
  else if (fault === 'stall' || fault === 'long stall') world.stall(victim, fault === 'stall' ? 2000 : CUT_MS);
  else if (fault === 'cut link') world.isCut = (from, to) => from === victim.actor && to === other;
  else if (fault === 'isolation') world.isCut = (from, to) => from === victim.actor || to === victim.actor;
  else world.isCut = (from, to) => from % 2 !== to % 2;
  world.pass(random.below(1000));
  const jumpMs = random.pick([-HOUR_MS, 0, HOUR_MS]);
  for (const node of world.nodes) if (random.chance(0.8)) node.wallOffsetMs += jumpMs;
  if (!crashes) {
    world.pass(fault === 'stall' ? 5000 : CUT_MS);
    return true;
  }
  const tookMs = world.until(() => world.allSeeAs([victim], 'down'), WITHIN_MS);
  if (fault === 'lost disk') victim.boot = 0;
  world.start(victim);
  return tookMs <= WITHIN_MS;
}

/** Planned work from the manual. */
import { between } from '../../plan/draw.js';
import { findLostWrite } from '../find-lost-write.js';
import type { Steps } from './steps.js';

export function replace(steps: Steps, old: string): boolean {
  const { roster, random } = steps;
  // Two members need each other to agree on a third.
  const isGone = random.chance(0.5) && roster.hosts.length > 2;
  const [successor] = roster.newMachines(1);
  steps.scene.emit('noted', `${successor} replaces ${old}, which ${isGone ? 'is gone' : 'runs'}`);
  if (isGone) steps.discard(old);
  return steps.changeList(roster.members.map((host) => (host === old ? successor : host)));
}

/** `durable-writes`: a write of the last member outlives the return of the former master. */
export function shrinkToOneAndBack(steps: Steps): boolean {
  const { world, roster, scene } = steps;
  const all = roster.members;
  const two = all.slice(0, 2);
  if (!steps.changeList(two)) return false;
  const [last, master] = world.masters.includes(two[0]) ? two.toReversed() : two;
  const reportOf = (host: string) => world.machine(host).member?.report;
  const restartWith = (members: readonly string[]): void => {
    world.kill(last);
    roster.members = members;
    roster.start(last);
  };
  restartWith([last]);
  if (!steps.expect('liveness', () => reportOf(master)?.phase === 'retired', `${master} does not leave`))
    return false;
  if (!steps.expect('liveness', () => world.serverOf(master) === null, `${master} does not stop`))
    return false;
  if (
    !steps.expect(
      'liveness',
      () => reportOf(last)?.servers[0].view?.acknowledgements === 0,
      `${last} does not go on alone`,
    )
  )
    return false;
  const client = steps.client('alone', () => [last]);
  if (!steps.expect('liveness', () => client.acknowledged.size > 0, `${last} takes no write`)) return false;
  client.stop();
  restartWith(two);
  const isBack = (host: string): boolean =>
    world.isReady(host) && reportOf(host)?.servers[0].view?.acknowledgements === 1;
  if (!steps.expect('liveness', () => two.every(isBack), `${master} does not return`)) return false;
  const loss = findLostWrite(world, client, () => false);
  if (loss !== null) scene.violate('durable-writes', loss);
  return loss === null && steps.changeList(all);
}

export function rotatePassword(steps: Steps): boolean {
  const { world, roster } = steps;
  const password = `${roster.password}!`;
  for (const host of roster.hosts) {
    world.machine(host).passwords = [password];
    world.advance(between(steps.random, 0, 1500));
  }
  roster.password = password;
  return true;
}

/** Members die while the list of members changes. */
import { oneOf, shuffled } from '../../plan/draw.js';
import { MISTAKE_MS, type Steps } from './steps.js';
import { drawWitnessChange } from './witness-changes.js';

/** `majority-serves`: the master dies when a replaced member has stopped its server, and still has its vote. */
export function failAsMemberLeaves(steps: Steps): boolean {
  const { world, roster } = steps;
  const [leaving, ...staying] = roster.members;
  const members = [...staying, ...roster.newMachines(1)];
  if (!steps.startComing(members) || !steps.restartOneByOne(staying)) return false;
  const hasStopped = (): boolean => world.serverOf(leaving) === null && world.masters.length > 0;
  if (!steps.expect('liveness', hasStopped, `${leaving} does not leave`)) return false;
  const [master] = world.masters;
  world.kill(master);
  return servesWithout(steps, [master], members, [leaving]);
}

/** `majority-serves`: the master and one of two new members die before the other members have the longer list. */
export function failWhileGrowing(steps: Steps): boolean {
  const { world, roster } = steps;
  const [staying, coming] = [roster.members, roster.newMachines(2)];
  roster.members = [...staying, ...coming];
  for (const host of coming) roster.start(host);
  const areReady = (): boolean => roster.members.every((host) => world.isReady(host));
  if (!steps.expect('liveness', areReady, 'a new member is not ready')) return false;
  const dead = [world.masters[0], coming[0]];
  for (const host of dead) world.kill(host);
  return servesWithout(steps, dead, staying);
}

/** `majority-serves`: a member is dead while two new ones join. It returns when the master and one of those are dead. */
export function growWithoutDeadMember(steps: Steps): boolean {
  const { world, roster } = steps;
  const [away] = roster.members.filter((host) => !world.masters.includes(host));
  const coming = roster.newMachines(2);
  world.kill(away);
  roster.members = [...roster.members, ...coming];
  for (const host of coming) roster.start(host);
  const haveJoined = (): boolean => coming.every((host) => world.isReady(host));
  if (!steps.expect('liveness', haveJoined, 'a new member is not ready')) return false;
  world.advance(MISTAKE_MS);
  const dead = [world.masters[0], coming[0]];
  for (const host of dead) world.kill(host);
  roster.start(away);
  return servesWithout(steps, dead, roster.members);
}

/**
 * `majority-serves`: a member dies during one of the restarts, or just when a member that is no longer listed stops its components. A
 * replaced machine may have been down, and return with its old list.
 */
export function failWhileListChanges(steps: Steps): boolean {
  const { world, roster, random } = steps;
  const former = roster.members;
  const members = random.chance(0.3)
    ? steps.otherSize()
    : former.with(random.integer(former.length), roster.newMachines(1)[0]);
  const leaving = former.filter((host) => !members.includes(host));
  const staying = former.filter((host) => members.includes(host));
  const away = leaving.length === 1 && random.chance(0.5) ? leaving : [];
  for (const host of away) world.kill(host);
  if (!steps.startComing(members)) return false;
  const failureStep = random.chance(0.5) ? staying.length : random.integer(staying.length);
  const returnStep = random.integer(failureStep + 1);
  if (!steps.restartOneByOne(staying.slice(0, returnStep))) return false;
  for (const host of away) world.start(host);
  if (!steps.restartOneByOne(staying.slice(returnStep, failureStep))) return false;
  const restarting = staying.at(failureStep);
  const hasBegunToLeave = (): boolean =>
    leaving.length === 0 || leaving.some((host) => isLeaving(steps, host));
  if (restarting !== undefined) world.terminate(restarting);
  else if (!steps.expect('liveness', hasBegunToLeave, 'no member leaves')) return false;
  world.advance(oneOf(random, [0, 0, 50, 1000, 5000]) * random.fraction());
  const dead = killOneOf(
    steps,
    [...members, ...leaving].filter((host) => host !== restarting),
  );
  if (restarting !== undefined) {
    if (!steps.expect('clean-stop', () => !world.isRunning(restarting), `${restarting} does not stop`))
      return false;
    roster.start(restarting);
  }
  return servesWithout(steps, [dead], members, leaving);
}

/**
 * `majority-serves`: a member dies between two restarts, or while another one becomes or ceases to be the witness. It does not die during
 * the restart of a data member, because two data members may then have to wait.
 */
export function failWhileWitnessChanges(steps: Steps): boolean {
  const { world, roster, random } = steps;
  const [former, formerWitnesses] = [roster.hosts, roster.witnesses];
  const { members, witnesses } = drawWitnessChange(random, roster);
  if (!steps.startComing(members, witnesses)) return false;
  const leaving = former.filter((host) => !roster.hosts.includes(host));
  const restarted = former.filter((host) => !leaving.includes(host) && random.chance(0.5));
  if (!steps.restartOneByOne(restarted)) return false;
  const hasNewJob = (host: string): boolean => formerWitnesses.includes(host) !== witnesses.includes(host);
  const pending = former.filter((host) => !leaving.includes(host) && !restarted.includes(host));
  for (const host of pending.filter(hasNewJob)) {
    world.kill(host);
    roster.start(host);
  }
  world.advance(oneOf(random, [0, 300, 5000]) * random.fraction());
  return servesWithout(steps, [killOneOf(steps, [...roster.hosts, ...leaving])], members, leaving);
}

/** `majority-serves`: the witness and a data member swap roles while one of them is dead. It returns when the other one has died. */
export function swapJobsWithDeadMember(steps: Steps): boolean {
  const { world, roster, random } = steps;
  const [kept, copy] = shuffled(random, roster.members);
  const [witness] = roster.witnesses;
  const [away, other] = shuffled(random, [copy, witness]);
  steps.scene.emit('noted', `${copy} and the witness ${witness} swap their jobs, and ${away} is dead`);
  world.kill(away);
  roster.members = [kept, witness];
  roster.witnesses = [copy];
  for (const host of shuffled(random, [kept, other])) {
    world.advance(MISTAKE_MS);
    world.kill(host);
    roster.start(host);
  }
  world.advance(2 * MISTAKE_MS);
  world.kill(other);
  roster.start(away);
  return servesWithout(steps, [other], roster.members);
}

/** Kills one of these members, usually the master. */
function killOneOf(steps: Steps, hosts: readonly string[]): string {
  const { world, random } = steps;
  const master = hosts.find((host) => world.masters.includes(host) && !isLeaving(steps, host));
  const dead = master !== undefined && random.chance(0.7) ? master : oneOf(random, hosts);
  steps.scene.emit('noted', `${dead} dies while the list changes`);
  world.kill(dead);
  return dead;
}

function isLeaving(steps: Steps, host: string): boolean {
  return steps.world.machine(host).member?.report.phase === 'retired';
}

/** A client writes at those of `entries` that run. Then the dead return, and the change of the list is completed. */
function servesWithout(
  steps: Steps,
  dead: readonly string[],
  entries: readonly string[],
  leaving: readonly string[] = [],
): boolean {
  const { world, roster } = steps;
  const areReady = (): boolean => roster.members.every((host) => world.isReady(host));
  const serves = steps.acceptsWriteAt(entries.filter((host) => !dead.includes(host)));
  for (const host of dead) if (!leaving.includes(host)) roster.start(host);
  return (
    serves &&
    steps.expect('liveness', areReady, 'a member does not return') &&
    steps.completeChange(roster.hosts, leaving)
  );
}

/** A mistake of an operator or of a client is made, checked and fixed while another client writes. */
import { between, oneOf } from '../../plan/draw.js';
import { CLIENT_MISTAKES, type ClientMistakeName } from '../client-mistakes.js';
import { MISTAKES, type MistakeName } from '../mistakes.js';
import { MISTAKE_MS, type Steps } from './steps.js';

/**
 * `copies-apart`: a copied directory starts no component. `no-errors`: clients of the other members notice nothing. `names-cause`: the
 * affected member reports the cause.
 */
export function makeMistake(steps: Steps, name: MistakeName): boolean {
  const { world, random, roster, scene } = steps;
  const victim = oneOf(random, random.chance(0.5) ? world.masters : roster.members);
  const client = steps.client(`beside ${victim}`, () => roster.members.filter((host) => host !== victim));
  world.advance(between(random, 100, 1000));
  scene.machinesWithStorageFaults.add(victim);
  const { expectedError, outsiders, fix } = MISTAKES[name](world, victim);
  if (expectedError === null) scene.emit('files-lost', victim, 'all');
  const hasComponents = (host: string): boolean => (world.machine(host).member?.proxy ?? null) !== null;
  if (world.holdsWithin(() => outsiders.some(hasComponents), MISTAKE_MS)) {
    scene.violate('copies-apart', `${outsiders.find(hasComponents)} serves beside its original`);
    return false;
  }
  const namesCause = (host: string): boolean =>
    world.machine(host).member?.report.trouble?.title === expectedError?.title;
  if (
    !steps.expect(
      'names-cause',
      () => (expectedError?.hosts ?? []).every(namesCause),
      `no member tells of the ${name}`,
    )
  )
    return false;
  fix();
  if (!steps.expect('liveness', () => world.isReady(victim), `${victim} is not ready after the ${name}`))
    return false;
  scene.machinesWithStorageFaults.delete(victim);
  client.stop();
  const error = client.errors.at(0);
  if (error !== undefined) scene.violate('no-errors', `after the ${name} at ${victim}: ${error}`);
  return error === undefined;
}

/** `own-client`: the careless client gets an error after few failovers. `no-errors`: the other clients get their replies. */
export function makeClientMistake(steps: Steps, name: ClientMistakeName): boolean {
  const { world, random, roster, scene } = steps;
  const host = oneOf(random, random.chance(0.5) ? world.masters : roster.members);
  const client = steps.longTimeoutClient(`beside the ${name}`);
  if (!steps.expect('liveness', () => client.acknowledged.size > 0, 'a new client cannot write'))
    return false;
  world.advance(between(random, 0, 1000));
  const { isOver, findViolation, fix } = CLIENT_MISTAKES[name](world, host);
  if (!steps.expect('own-client', isOver, `the ${name} at ${host} has no end`)) return false;
  const breach = findViolation();
  if (breach !== null) scene.violate('own-client', `the ${name} at ${host}: ${breach}`);
  fix();
  const written = client.acknowledged.size;
  const isHealthy = (each: string): boolean =>
    world.isReady(each) && world.machine(each).member?.report.servers[0].stall?.outcome !== 'running';
  world.advance(MISTAKE_MS);
  const hasRecovered = (): boolean => roster.members.every(isHealthy) && client.acknowledged.size > written;
  if (!steps.expect('liveness', hasRecovered, `a member is not ready after the ${name}`)) return false;
  client.stop();
  const error = client.errors.at(0);
  if (error !== undefined) scene.violate('no-errors', `beside the ${name} at ${host}: ${error}`);
  return error === undefined;
}

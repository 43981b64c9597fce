/** Makes a mistake at members of `vedette serve`, asks for the status, writes, lets the master's machine fail, and compares. */
import { credentialsFromText } from '../../../src/client/credentials.js';
import { assess } from '../../../src/operations/monitoring/model/assess-topology.js';
import type { Status } from '../../../src/operations/monitoring/model/status.js';
import type { Readings } from '../../../src/operations/monitoring/reading/instance-responses.js';
import { TopologySurvey } from '../../../src/operations/monitoring/reading/topology-survey.js';
import { shortName } from '../../../src/member/model/member-list.js';
import type { Report } from '../../../src/member/model/status-report.js';
import { CLIENT_MISTAKES, type ClientMistakeName } from '../../simulator/serve/client-mistakes.js';
import { MISTAKES, type MistakeName } from '../../simulator/serve/mistakes.js';
import { PASSWORD, type ServedWorld } from '../../simulator/serve/served-world.js';
import { targetOfMembers } from '../../../src/operations/monitoring/reading/member-probe-target.js';
import { namesKnownTo } from '../../../src/member/model/known-members.js';
import { call, connect, formed, LIMIT_MS, THREE } from '../../support/served-calls.js';

/** Longer than a repair takes, and than a clone is taken for a restarted member. */
const SETTLING_MS = 7000;
const GUESSES = ['no-answer', 'member-down', 'unreachable-address'];

/** The ways in which the status and the outcome contradict each other. */
export async function servedContradictions(name: MistakeName, at: 'master' | 'replica'): Promise<string[]> {
  const world = formed();
  call(world, 'a', 'INCR', 'n');
  world.advance(1200);
  const victim = at === 'master' ? 'a' : 'c';
  const { expectedError, outsiders } = MISTAKES[name](world, victim);
  world.advance(SETTLING_MS);
  const found: string[] = [];

  for (const host of expectedError?.hosts ?? []) {
    const { findings, causes, health } = await statusAt(world, outsiders.includes(host) ? host : 'b');
    const own = findings.filter(({ members }) =>
      members.some((member) => member.startsWith(`${world.machine(host).options.self ?? host}:`)),
    );
    if (own.at(0)?.title !== expectedError?.title)
      found.push(`the first finding about ${host} is "${own.at(0)?.title}"`);
    if (own.some(({ code }) => GUESSES.includes(code)))
      found.push(`a finding guesses at the cause for ${host}`);
    if (causes.some(({ isAbsence }) => isAbsence))
      found.push(`a part of ${host} is told apart from its trouble`);
    if (outsiders.length === THREE.members.length && health !== 'down')
      found.push(`the copies are ${health}`);
  }
  for (const host of outsiders) {
    const ask = connect(world, host);
    if ([ask('AUTH', PASSWORD), ask('FLUSHALL')].includes('OK')) found.push(`${host} serves a client`);
  }

  const { health, findings } = await statusAt(world, 'b');
  const isHurt = expectedError?.hosts.includes(victim) === true;
  if (!isHurt && findings.some(({ code }) => code === 'member-trouble'))
    found.push('a trouble without a hurt member');
  const tookWrite = call(world, 'b', 'INCR', 'n') === 2;
  if (!tookWrite) found.push('the mistake has hurt the other members');
  if ((health === 'down') === tookWrite)
    found.push(`${health}, but the write ${tookWrite ? 'worked' : 'failed'}`);
  const [master] = world.masters;
  world.losePower(master);
  const survivor = THREE.members.find((host) => host !== master && !(isHurt && host === victim))!;
  const ask = connect(world, survivor, 6379, 6000);
  const hasFailedOver = ask('AUTH', PASSWORD) === 'OK' && ask('INCR', 'n') === 3;
  if ((health === 'healthy') !== hasFailedOver)
    found.push(`${health}, but the failover ${hasFailedOver ? 'worked' : 'failed'}`);
  return found;
}

/** The same for a careless client, which uses the member of the master or another one. */
export async function clientContradictions(
  name: ClientMistakeName,
  at: 'master' | 'replica',
): Promise<string[]> {
  const world = formed();
  call(world, 'a', 'INCR', 'n');
  world.advance(1200);
  const { cause, isOver, findViolation } = CLIENT_MISTAKES[name](world, at === 'master' ? 'a' : 'c');
  const found = [
    world.holdsWithin(isOver, LIMIT_MS) ? (findViolation() ?? []) : 'the mistake has no end',
  ].flat();
  world.advance(cause === null ? SETTLING_MS : 1500);
  const { health, findings } = await statusAt(world, 'b');
  const reasons = findings.map(({ reason }) => reason).join('\n');
  if (cause !== null && !reasons.includes(cause)) found.push(`the status does not name ${cause}: ${reasons}`);
  if (reasons.includes('firewall')) found.push('the status blames a firewall');
  const tookWrite = call(world, 'b', 'INCR', 'n') === 2;
  if ((health === 'down') === tookWrite)
    found.push(`${health}, but the write ${tookWrite ? 'worked' : 'failed'}`);
  if (health !== 'healthy') return found;
  const [master] = world.masters;
  world.losePower(master);
  const survivor = THREE.members.find((host) => host !== master)!;
  return call(world, survivor, 'INCR', 'n') === 3 ? found : [...found, 'healthy, but the failover failed'];
}

/** As `vedette status HOST`. @param hanging the members that give no report */
export async function statusAt(
  world: ServedWorld,
  host: string,
  hanging: readonly string[] = [],
): Promise<Status> {
  return assess(await readingsAt(world, host, hanging), ['vedette-cli']);
}

/** @param edit changes the report of each member */
export async function readingsAt(
  world: ServedWorld,
  host: string,
  hanging: readonly string[] = [],
  edit = (report: Report): Report => report,
): Promise<Readings> {
  const reportOf = (machine: string): Report[] =>
    world.isRunning(machine) && !hanging.includes(machine)
      ? [edit(world.machine(machine).member!.report)]
      : [];
  const [, ...others] = namesKnownTo(world.machine(host).member!.report);
  const reports = [host, ...others.map(shortName)].flatMap(reportOf);
  const process = world.virtualWorld.createProcess(`status-${world.nowMs}`);
  const survey = new TopologySurvey(
    process,
    targetOfMembers(reports[0].list, credentialsFromText(undefined, PASSWORD), () => reports),
  );
  return settled(world, survey.readAll()).finally(() => survey.close());
}

/** Lets virtual time pass until the work has ended. Its promises go on between the events of the world. */
export async function settled<Result>(world: ServedWorld, work: Promise<Result>): Promise<Result> {
  const progress = { isDone: false };
  void Promise.allSettled([work]).then(() => (progress.isDone = true));
  while (!progress.isDone) {
    world.advance(2);
    await new Promise(setImmediate);
  }
  return work;
}

/** Rules about instances that run, but cannot be reached at the address that the others know. */
import { addressIn, listedReplicas, splitAddress } from '../../../../client/printable-text.js';
import { advice, type Step } from '../advice/step.js';
import { hasLostData } from '../data-loss-guard-status.js';
import { replicationLink, sentinelLink } from '../facts/links.js';
import { fact, responds, type Fact } from '../facts/observed-fact.js';
import { isLocalReplica, isPingRefused, isWatched, viewOf, watchersOf } from '../sentinel-views.js';
import { addressesOf, allServers, type Group, type Peer } from '../topology.js';
import { isOverloaded } from './overload.js';
import { isTlsPort } from './replication.js';
import { effectsOfSentinels, type AssessmentContext, type Explanations, type JudgedGroup } from './rule.js';
import { effectsAt, failoverEffects } from './finding-references.js';
import { isLoopback } from './sentinel-files.js';

export function* unreachableInstances(instance: Peer, context: AssessmentContext): Explanations {
  if (!isUnreachable(instance, context)) return;
  const { address, problem, response, isSuspected } = instance;
  const common = { members: [address], evidence: [responds(instance)] };
  if (problem === null) {
    const commands = [advice('Check the network and the firewall between it and the voters.')];
    yield {
      ...common,
      title: 'Most voters do not reach a running instance',
      reason: 'It answers this command.',
      commands,
    };
    return;
  }
  const commands = [addressStep(instance, context)];
  const watched = context.groups.filter(isWatched);
  const links = watched.flatMap((group) => linksTo(instance, group));
  if (response === null && !isSuspected && !isLost(links)) {
    const reason = `Other instances hear from its owner, but connecting from this machine fails (${problem.text}).`;
    yield { ...common, title: 'This command cannot reach an announced address', reason, commands };
    return;
  }
  const isSentinel = context.topology.sentinels.includes(instance);
  const isReplica = context.groups.some(({ replicas }) => replicas.some((each) => each === instance));
  yield {
    title: `${isSentinel ? 'A sentinel' : isReplica ? 'A replica' : 'An instance'} announces an address that cannot be reached`,
    members: [address],
    reason: `It is running, but connecting there fails (${problem.text}).`,
    evidence: [responds(instance), ...links],
    commands,
    explains: watched.flatMap((group) => {
      const lost = group.voters.filter((voter) => voter.isAlive && isLost(linksTo(voter, group)));
      return addressesOf(lost).includes(address) ? effectsOfSentinels(lost, group) : [];
    }),
  };
}

function isUnreachable(instance: Peer, { groups }: AssessmentContext): boolean {
  const { problem, isAlive, isSuspected } = instance;
  if (isOverloaded(instance) || problem?.kind === 'denied') return false;
  if (!isAlive) return groups.some(({ master }) => replicationLink(master, instance).value === true);
  if (problem !== null) return problem.isReached !== true;
  // The voters reach a master that has lost data, although they mark it as down.
  const hasFailed = groups.some((group) => group.master === instance && hasLostData(group));
  return isSuspected && !hasFailed && !repliesWithErrors(instance, groups);
}

function linksTo(instance: Peer, group: Group): Fact[] {
  const others = watchersOf(group).filter(({ sentinel }) => sentinel.address !== instance.address);
  return others.map(({ sentinel }) => sentinelLink(sentinel, group.name, instance));
}

function isLost(links: readonly Fact[]): boolean {
  return links.length > 0 && links.every(({ value }) => value !== true);
}

function addressStep(instance: Peer, { readings, topology, adviceWriter }: AssessmentContext): Step {
  if (instance.problem?.speaksTls === true && !adviceWriter.isManaged)
    return advice('Run this command with --tls.');
  const directive = readings.mode === 'cluster' ? 'cluster-announce-ip' : 'replica-announce-ip';
  if (!topology.sentinels.includes(instance))
    return adviceWriter.announce(instance, ['CONFIG', 'SET', directive]);
  return isLoopback(instance.address) && !addressesOf(allServers(topology)).every(isLoopback)
    ? advice(
        'A sentinel announces a loopback address if its line "sentinel monitor" has one. Check that line on each machine.',
      )
    : adviceWriter.announce(instance, ['SENTINEL', 'CONFIG', 'SET', 'announce-ip']);
}

/** Whether an instance replies to the sentinels with errors. They reach it, so its address is not the cause of their suspicion. */
function repliesWithErrors({ address }: Peer, groups: AssessmentContext['groups']): boolean {
  const views = groups.flatMap(({ name, voters }) => voters.flatMap((voter) => viewOf(voter, name) ?? []));
  return views
    .flatMap(({ fields, replicas, sentinels }) => [fields, ...replicas, ...sentinels])
    .some((fields) => addressIn(fields) === address && isPingRefused(fields));
}

/** Behind NAT a master may see its replicas at one address, or at its own. */
export function* sharedAnnouncements({ master }: Group, context: AssessmentContext): Explanations {
  const { info } = master;
  const lines = [...info].filter(([name, line]) => /^slave\d+$/.test(name) && line.includes('lag=0'));
  const addresses = lines.map(([, line]) =>
    addressIn([...listedReplicas(new Map([['slave0', line]])).values()].at(0) ?? new Map()),
  );
  const shared = addresses.filter(
    (address, index) =>
      splitAddress(address).port > 0 &&
      (addresses.indexOf(address) !== index ||
        context.readings.byAddress.get(address)?.response?.id === master.id),
  );
  for (const address of new Set(shared))
    yield {
      title: 'A replica announces the address of another server',
      members: [address],
      reason: 'The sentinels cannot tell them apart, and may reconfigure the wrong one.',
      evidence: [fact(master, `only one server has the address ${address}`, false, "the master's INFO")],
      commands: [advice('Give each replica its own replica-announce-ip and replica-announce-port.')],
      explains: effectsAt([master], 'no-replica'),
    };
}

/** The master responds to this program, but none of its replies reaches these sentinels. */
export function* blindSentinels(group: JudgedGroup): Explanations {
  const { name, master } = group;
  if (responds(master).value !== true) return;
  const blind = watchersOf(group)
    .filter(({ view }) => view.master === master.address && !isLocalReplica(view.fields))
    .map(({ sentinel }) => ({ sentinel, link: sentinelLink(sentinel, name, master) }))
    .filter(({ link }) => link.value === false);
  if (blind.length === 0) return;
  const sentinels = blind.map(({ sentinel }) => sentinel);
  const isTls = isTlsPort(master, splitAddress(master.address).port);
  yield {
    title: `${blind.length === 1 ? 'A sentinel gets' : 'Sentinels get'} no reply from the master${isTls ? "'s TLS port" : ''}`,
    members: addressesOf(sentinels),
    reason: `${master.address} is running, and answers this command.`,
    evidence: [responds(master), ...blind.map(({ link }) => link)],
    commands: [
      advice(
        isTls
          ? 'Check that each sentinel has "tls-replication yes" and the right certificates, and then the firewall.'
          : 'Check the network and the firewall between them, and that tls-replication is off at the sentinels.',
      ),
    ],
    explains: [
      ...effectsOfSentinels(sentinels, group),
      ...effectsAt([master], 'unreachable-address'),
      ...(master.isSuspected ? [...failoverEffects(group), ...effectsAt([master], 'one-host')] : []),
    ],
  };
}

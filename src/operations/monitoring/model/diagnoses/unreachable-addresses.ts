/** Diagnoses of instances that run, but cannot be reached at the address that the others know. */
import { addressIn, listedReplicas, splitAddress } from '../../../../client/printable-text.js';
import { advice } from '../advice/step.js';
import { responds, fact } from '../facts/observed-fact.js';
import { replicationLink, sentinelLink } from '../facts/links.js';
import {
  addressesOf,
  allServers,
  effectsAt,
  failoverEffects,
  serversOf,
  type Observation,
  type Rule,
  type AssessmentContext,
} from '../findings/rule.js';
import { isLocalReplica } from '../sentinel-views.js';
import type { Peer } from '../topology.js';
import { isTlsPort } from './replication.js';
import { isLoopback } from './sentinel-config-files.js';
import { effectsOfSentinels, sentinelGroups, watchersOf } from './sentinels-of-master.js';

export const ADDRESS_DIAGNOSES: readonly Rule[] = [
  protectedInstances,
  wrongAnnouncements,
  sharedAnnouncements,
  blindSentinels,
];

function* protectedInstances({ topology, groups }: AssessmentContext): Iterable<Observation> {
  for (const instance of [...allServers(topology), ...topology.sentinels]) {
    if (instance.problem?.denial !== 'protected-mode') continue;
    const group = groups.find(({ master }) => master === instance);
    yield {
      code: 'no-access',
      severity: 'advice',
      title: 'An instance is in protected mode, and refuses other machines',
      members: [instance.address],
      reason: 'It has no password, so it accepts only connections from its own machine.',
      evidence: [responds(instance)],
      commands: [advice('Give it a password, or set "protected-mode no" behind a firewall.')],
      explains: [
        ...effectsAt([instance], 'no-access', 'passwords-differ', 'master-down', 'no-replica', 'no-quorum'),
        ...(group === undefined ? [] : effectsOfSentinels(group.voters, group)),
        ...effectsAt(group?.voters ?? [], 'passwords-differ'),
      ],
    };
  }
}

function isUnreachable({ problem }: Peer): boolean {
  return problem?.kind === 'refused' || (problem?.kind === 'silent' && problem.isReached !== true);
}

/** Neither this program nor the sentinels reach the address, although its owner shows that it runs. */
function* wrongAnnouncements(context: AssessmentContext): Iterable<Observation> {
  const { adviceWriter } = context;
  for (const group of sentinelGroups(context)) {
    const { name, master, replicas, voters } = group;
    const linksTo = (instance: Peer) =>
      watchersOf(group).map(({ sentinel }) => sentinelLink(sentinel, name, instance));
    const isLost = (instance: Peer): boolean =>
      isUnreachable(instance) && linksTo(instance).every(({ value }) => value !== true);
    const common = { code: 'unreachable-address', severity: 'advice' } as const;
    for (const replica of replicas) {
      const link = replicationLink(master, replica);
      if (!isLost(replica) || link.value !== true) continue;
      yield {
        ...common,
        title: 'A replica announces an address that cannot be reached',
        members: [replica.address],
        reason: 'It replicates, but neither the sentinels nor this command can connect to it there.',
        evidence: [link, responds(replica), ...linksTo(replica)],
        commands: [adviceWriter.announce(replica, ['CONFIG', 'SET', 'replica-announce-ip'])],
        explains: effectsAt([replica], 'unreachable-address'),
      };
    }
    const lost = voters.filter((voter) => voter.isAlive && isLost(voter));
    for (const sentinel of lost) {
      const isLocal =
        isLoopback(sentinel.address) && serversOf(group).some((each) => !isLoopback(each.address));
      yield {
        ...common,
        title: 'A sentinel announces an address that cannot be reached',
        members: [sentinel.address],
        reason: 'It is running, but neither the other sentinels nor this command can connect to it there.',
        evidence: [responds(sentinel), ...linksTo(sentinel)],
        commands: [
          isLocal
            ? advice(
                'A sentinel announces a loopback address if its line "sentinel monitor" has one. Check that line on each machine.',
              )
            : adviceWriter.announce(sentinel, ['SENTINEL', 'CONFIG', 'SET', 'announce-ip']),
        ],
        explains: [...effectsAt([sentinel], 'unreachable-address'), ...effectsOfSentinels(lost, group)],
      };
    }
  }
}

/** Behind NAT a master may see its replicas at one address, or at its own. */
function* sharedAnnouncements(context: AssessmentContext): Iterable<Observation> {
  for (const group of sentinelGroups(context)) {
    const { master } = group;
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
        code: 'unreachable-address',
        severity: 'advice',
        title: 'A replica announces the address of another server',
        members: [address],
        reason: 'The sentinels cannot tell them apart, and may reconfigure the wrong one.',
        evidence: [fact(master, `only one server has the address ${address}`, false, "the master's INFO")],
        commands: [advice('Give each replica its own replica-announce-ip and replica-announce-port.')],
        explains: effectsAt([master], 'no-replica'),
      };
  }
}

/** The master responds to this program, but none of its replies reaches these sentinels. */
function* blindSentinels(context: AssessmentContext): Iterable<Observation> {
  for (const group of sentinelGroups(context)) {
    const { name, master } = group;
    if (responds(master).value !== true) continue;
    const blind = watchersOf(group)
      .filter(({ view }) => view.master === master.address && !isLocalReplica(view.fields))
      .map(({ sentinel }) => ({ sentinel, link: sentinelLink(sentinel, name, master) }))
      .filter(({ link }) => link.value === false);
    if (blind.length === 0) continue;
    const sentinels = blind.map(({ sentinel }) => sentinel);
    const isTls = isTlsPort(master, splitAddress(master.address).port);
    yield {
      code: 'unreachable-address',
      severity: 'advice',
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
}

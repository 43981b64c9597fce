/** Rules about the lines `sentinel monitor` and `sentinel myid`. */
import { isLocalMachineHost } from '../../../../base/platform/ip-address.js';
import { counted, enumerated } from '../../../../base/text/format.js';
import { addressIn, numberIn, splitAddress } from '../../../../client/printable-text.js';
import { advice, line } from '../advice/step.js';
import { fact, isMaster, responds } from '../facts/observed-fact.js';
import { isFailingOver, isLocalReplica, isWatched, viewOf, watchersOf } from '../sentinel-views.js';
import { addressesOf, compareAddresses, serversOf, type Server } from '../topology.js';
import { effectsOfSentinels, type AssessmentContext, type Explanations, type JudgedGroup } from './rule.js';
import { effectsAt, failoverEffects } from './finding-references.js';

export function isLoopback(address: string): boolean {
  return isLocalMachineHost(splitAddress(address).host);
}

function correction(name: string, address: string): string {
  return `Stop each such sentinel, put ${address} into the line "sentinel monitor ${name}" of its file, remove the lines "sentinel known-replica", and start it again.`;
}

export function* loopbackMasters(group: JudgedGroup): Explanations {
  const { name, master, voters } = group;
  for (const { sentinel, view } of watchersOf(group)) {
    if (!isLoopback(view.master)) continue;
    const isAlias =
      addressIn(view.fields) !== master.address && master.id !== '' && view.fields.get('runid') === master.id;
    const isReplica =
      isLocalReplica(view.fields) && [master, ...voters].some(({ address }) => !isLoopback(address));
    if (!isAlias && !isReplica && view.replicas.every((fields) => isLoopback(addressIn(fields)))) continue;
    const address =
      (isAlias || isReplica) && !isLoopback(master.address)
        ? master.address
        : 'an address of the master that all machines reach';
    const local = [...serversOf(group), ...voters].filter((each) => isLoopback(each.address));
    yield {
      severity: isReplica ? 'at-risk' : 'advice',
      title: 'A sentinel knows the master by a loopback address',
      members: [sentinel.address],
      reason: `It sends clients to ${view.master}, which ${isReplica ? 'is a replica on its own machine' : 'other machines cannot use'}, and it does not vote with sentinels that know ${name} by another address.`,
      evidence: [fact(sentinel, `${sentinel.address} monitors ${view.master}`, true, 'SENTINEL MASTERS')],
      commands: [advice(correction(name, address))],
      explains: [
        ...effectsOfSentinels([sentinel], group),
        ...effectsAt(local, 'unreachable-address', 'member-down', 'master-down'),
      ],
    };
  }
}

/** The sentinels with the latest configuration. One with an older epoch has only missed a failover. */
function currentWatchers(group: JudgedGroup): ReturnType<typeof watchersOf> {
  const watchers = watchersOf(group);
  const epochs = watchers.map(({ view }) => numberIn(view.fields, 'config-epoch') ?? 0);
  if (watchers.some(({ view }) => isFailingOver(view))) return [];
  return watchers.filter((_, index) => epochs.every((epoch) => epoch <= epochs[index]));
}

export function* monitoredReplicas(group: JudgedGroup): Explanations {
  const servers = serversOf(group);
  const wrong = currentWatchers(group).flatMap(({ sentinel, view }) => {
    const server = servers.find(({ address }) => address === view.master);
    const isOtherMachine = isLoopback(view.master) && !isLoopback(sentinel.address);
    return server !== undefined && isMaster(server).value === false && !isOtherMachine
      ? { sentinel, server }
      : [];
  });
  // A durable master that has stepped down is a replica until the election ends.
  if (wrong.length === 0 || group.limits.membersOnly) return;
  const sentinels = wrong.map(({ sentinel }) => sentinel);
  const replicas = [...new Set(wrong.map(({ server }) => server))];
  const followed = topOfChain(replicas[0], servers);
  const explains = [
    ...effectsOfSentinels(sentinels, group),
    ...effectsAt(replicas, 'master-down', 'no-replica', 'no-persistence'),
  ];
  if (followed === null) {
    yield {
      title: 'The servers follow each other in a loop, so none is the master',
      members: addressesOf(replicas),
      reason: 'Writes get READONLY.',
      evidence: replicas.map(isMaster),
      commands: [
        advice(
          'Run REPLICAOF NO ONE at the server with the latest data. The others then lose the keys that it lacks.',
        ),
      ],
      explains: [...explains, ...effectsAt(servers, 'broken-replication', 'disagreement')],
    };
    return;
  }
  yield {
    title: `${wrong.length === 1 ? 'A sentinel monitors' : 'Sentinels monitor'} a replica instead of the master`,
    members: addressesOf(sentinels),
    reason: `Clients that ask ${wrong.length === 1 ? 'it' : 'them'} are sent to ${addressesOf(replicas).join(' or ')}, where their writes get READONLY.`,
    evidence: replicas.map(isMaster),
    commands: [advice(correction(group.name, followed))],
    explains,
  };
}

/** The first address in a replica's chain of masters that is no known replica; null for a loop. */
function topOfChain(replica: Server, servers: readonly Server[]): string | null {
  const passed = new Set<Server>();
  for (let server = replica; !passed.has(server);) {
    passed.add(server);
    const address = addressIn(server.info, 'master_host', 'master_port');
    const next = servers.find((each) => each.address === address && isMaster(each).value === false);
    if (next === undefined) return address;
    server = next;
  }
  return null;
}

export function* rivalMasters(group: JudgedGroup): Explanations {
  const named = currentWatchers(group).map(({ view }) => view.master);
  const masters = serversOf(group).filter(
    (server) => named.includes(server.address) && isMaster(server).value === true,
  );
  if (masters.length < 2) return;
  yield {
    title: `The sentinels monitor ${masters.length} different masters under one name`,
    members: addressesOf(masters),
    reason: `Clients that ask for ${group.name} write to the one or the other, so their data diverge.`,
    evidence: masters.map(isMaster),
    commands: [
      advice(
        'Decide whose data to keep, and back up the others, because a master that becomes a replica loses its data. Then give all sentinels that address in "sentinel monitor".',
      ),
    ],
    explains: [
      ...failoverEffects(group),
      ...effectsAt(
        [...serversOf(group), ...group.voters],
        'disagreement',
        'broken-replication',
        'split-brain',
      ),
    ],
  };
}

export function* unknownMasters(group: JudgedGroup): Explanations {
  const { master, replicas, name } = group;
  const effects = [
    ...failoverEffects(group),
    ...effectsAt([master], 'master-down', 'member-down', 'no-replica', 'no-persistence'),
  ];

  if (master.info.get('cluster_enabled') === '1')
    yield {
      members: [master.address],
      title: 'The sentinels monitor a node of a cluster',
      reason: 'A cluster does its own failovers, and its nodes reject the commands of sentinels.',
      evidence: [fact(master, `${master.address} is a cluster node`, true, 'its INFO')],
      commands: [advice(`Remove ${name} from the sentinels, and check the cluster with --cluster.`)],
      explains: effects,
    };
  const isStranger = watchersOf(group).every(({ view }) => view.fields.get('runid') === '');
  if (master.isAlive || !isStranger || replicas.length > 0 || master.problem?.isUnresolved === true) return;
  const needsTls = master.problem?.speaksTls === true;
  yield {
    members: [master.address],
    title: needsTls
      ? 'The monitored address is a TLS port'
      : 'The sentinels know no server at the monitored address',
    reason: `They have had no reply there since their start or their last reset, and this command gets none (${responds(master).source}).`,
    evidence: [responds(master)],
    commands: needsTls
      ? [advice('The sentinels need "tls-replication yes", and this command needs --tls.')]
      : [
          advice(
            `Check the address and the port in "sentinel monitor ${line([name])}", and that the server binds that address.`,
          ),
          advice(
            'A reset also forgets the replicas. If the master has any, start it only if its files are current, because they would replace their data with whatever it has on disk. Otherwise promote a replica, and let the sentinels monitor that.',
          ),
        ],
    explains: effects,
  };
}

/** Finds sentinels that share an id. Vedette's report such twins, and stock ones show their id in the names of their connections. */
export function* copiedFiles(context: AssessmentContext): Explanations {
  const sentinels = [...context.readings.byAddress.values()].filter(({ kind }) => kind === 'sentinel');
  const groups = context.groups.filter(isWatched);
  for (const sentinel of context.topology.sentinels) {
    const { id, address } = sentinel;
    const holders = sentinels.filter(({ response }) => id !== '' && response?.id === id);
    const processes = new Map(holders.map((each) => [each.response?.info.get('run_id'), each.address]));
    const reported = holders.flatMap(
      ({ response }) => response?.info.get('sentinel_duplicates')?.split(',') ?? [],
    );
    // A sentinel has one subscription for each name and each address under which it monitors a server.
    const hasTwins = groups.some(({ master }) => {
      const entries = (sentinel.response?.masters ?? [])
        .flatMap(({ fields, replicas }) => [fields, ...replicas])
        .filter((fields) => fields.get('runid') === master.id);
      const subscribers = master.response?.checks.rights?.subscribers ?? [];
      return subscribers.filter((each) => id.startsWith(each.id)).length > Math.max(1, entries.length);
    });
    if (processes.size < 2 && reported.length === 0 && !hasTwins) continue;
    const addresses = [...new Set([address, ...processes.values(), ...reported])].sort(compareAddresses);
    const holdersText = addresses.length > 1 ? enumerated(addresses) : `${address} and another sentinel`;
    const source = hasTwins ? "the master's CLIENT LIST" : 'SENTINEL MYID and INFO';
    yield {
      title: 'Sentinels have the same id, as after a copy of sentinel.conf',
      members: [address],
      reason: `${holdersText} have the same "sentinel myid", so they count as one voter.`,
      evidence: [fact(sentinel, `several processes have the id of ${address}`, true, source)],
      commands: [
        advice(
          'Stop all but one of them, remove the lines "sentinel myid" and "sentinel known-sentinel" from their files, and start them again.',
        ),
      ],
      explains: groups.flatMap((group) => [
        ...effectsAt([group.master], 'no-quorum', 'even-voters', 'one-host', 'shared-host'),
        ...effectsAt([sentinel], 'unreachable-address', 'left-over-sentinels'),
      ]),
    };
  }
}

/** Sentinels find each other only under the same name. */
export function* splitSentinels(group: JudgedGroup, context: AssessmentContext): Explanations {
  const groups = context.groups.filter(isWatched);

  const { master, voters } = group;
  const rivals = groups.filter((other) => other.master.address === master.address);
  const strangers = (master.response?.checks.rights?.subscribers ?? []).filter(
    ({ id }) => !voters.some((voter) => voter.id.startsWith(id)),
  );
  const isSplit =
    rivals.length > 1 &&
    rivals.some((other) => voters.some((voter) => voter.response && !viewOf(voter, other.name)));
  // A sentinel that has just started is unknown until its first hello.
  const isSettled = voters.every(({ response }) => (numberIn(response?.info, 'uptime_in_seconds') ?? 3) >= 3);
  const isPublishing = master.response?.checks.rights?.rejections.every(({ reason }) => reason === 'auth');
  if (rivals[0] !== group || !(isSplit || (strangers.length > 0 && isSettled && isPublishing === true)))
    return;
  const hosts = enumerated([...new Set(strangers.map(({ host }) => host))]);
  yield {
    title:
      rivals.length > 1
        ? 'The sentinels monitor one master under different names'
        : 'Other sentinels monitor the master, perhaps under another name',
    members: [master.address],
    reason:
      rivals.length > 1
        ? `They call it ${enumerated(rivals.map(({ name }) => name))}, and those with different names do not vote together.`
        : `The sentinels of ${group.name} do not know ${counted(strangers.length, 'sentinel')} on ${hosts}, so they do not vote together.`,
    evidence: [
      fact(master, 'the sentinels at the master all know each other', false, "the master's CLIENT LIST"),
    ],
    commands: [advice('Give all sentinels the same name and address in "sentinel monitor".')],
    explains: effectsAt([master], 'no-quorum', 'even-voters', 'one-host', 'shared-host'),
  };
}

/**
 * Rule `true-verdict`: in a settled state `vedette status` says HEALTHY only if the simulator's ground truth agrees: each group has one
 * master, a replica that is linked to it, and enough running voters for a failover.
 *
 * The command takes time, so only a problem that exists both before and after it counts. A second master counts only if the command can
 * reach it. Unlike other checkers this one sends commands, so the run calls it.
 */
import { formatAddress } from '../../../src/client/address.js';
import type { Status } from '../../../src/operations/monitoring/model/status.js';
import { advanceWithPromises, CommandLine } from '../commands/command-line.js';
import { replicationField } from '../run/groups.js';
import type { Scene } from '../run/scene.js';
import { PASSWORD } from '../serve/served-world.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';

const RULE = 'true-verdict';
const STEP_MS = 20;
const LIMIT_MS = 60_000;

interface ServerTruth {
  readonly name: string;
  readonly addresses: readonly string[];
  /** The reasons why a failover could not replace this master; null if the server is not a working master. */
  readonly failoverBlockers: readonly string[] | null;
  /** Whether the server is a master that acknowledges writes without a replica or a vote. */
  readonly writesAlone: boolean;
}

/** Resolves to false if a rule was broken. */
export async function checkVerdict(scene: Scene): Promise<boolean> {
  if (scene.plan.kind === 'replication') return true;
  const before = serversIn(scene);
  const status = await runStatus(scene);
  if (status === null) return scene.violations.length === 0;
  scene.emit('counted', `verdicts in settled states: ${status.health}`);
  if (status.health === 'healthy') {
    const lasting = problemsOf(status, before);
    for (const problem of problemsOf(status, serversIn(scene)).filter((each) => lasting.includes(each)))
      scene.violate(RULE, `the status is HEALTHY, but ${problem}`);
  }
  return scene.violations.length === 0;
}

/** Null if the command ends with an error, which is no verdict. */
async function runStatus(scene: Scene): Promise<Status | null> {
  const { virtualWorld, clientPassword } = scene.world;
  const environment: Record<string, string> =
    scene.machines === null ? {} : { VEDETTE_PASSWORD: clientPassword ?? PASSWORD };
  const shell = await CommandLine.open(virtualWorld, environment, `status-${scene.nowMs}`);
  const command = shell.start(['status', ...targetOf(scene), '--timeout', '500ms', '--json']);
  const progress = { hasEnded: false };
  void Promise.allSettled([command.ended]).then(() => (progress.hasEnded = true));
  for (
    const endMs = scene.nowMs + LIMIT_MS;
    !progress.hasEnded;
    await advanceWithPromises(virtualWorld, STEP_MS)
  ) {
    if (scene.nowMs < endMs) continue;
    scene.violate(RULE, 'vedette status does not end');
    return null;
  }
  await command.ended;
  const json = command.output.split('\n').find((line) => line.startsWith('{'));
  if (json === undefined) scene.emit('noted', `vedette status fails: ${command.output}`);
  return json === undefined ? null : (JSON.parse(json) as Status);
}

function targetOf({ plan, world, machines }: Scene): string[] {
  if (machines !== null) return [machines.machines.map(({ name }) => name).join()];
  const isCluster = plan.kind === 'cluster';
  const seeds = world.members
    .filter(({ kind, isRunning }) => isRunning && kind === (isCluster ? 'server' : 'sentinel'))
    .flatMap(({ address, port }) => [
      isCluster ? '--cluster' : '--sentinel',
      formatAddress({ host: address, port }),
    ]);
  return isCluster ? seeds : [...seeds, '--name', MASTER_NAME];
}

function problemsOf({ groups, members }: Status, servers: readonly ServerTruth[]): string[] {
  const at = (address: string) => servers.find(({ addresses }) => addresses.includes(address));
  return groups.flatMap(({ master: address, replicas }) => {
    const master = at(address);
    if (master === undefined) return `no server has the address ${address}`;
    if (master.failoverBlockers === null) return `${master.name} is no working master`;
    const rivals = replicas
      .filter((each) => members.some((member) => member.address === each && member.problem === null))
      .flatMap((each) => at(each) ?? [])
      .filter((server) => server !== master && server.writesAlone);
    return [...master.failoverBlockers, ...rivals.map(({ name }) => `${name} is a second master`)];
  });
}

function serversIn(scene: Scene): ServerTruth[] {
  return scene.world.members
    .filter(({ kind }) => kind === 'server')
    .map((server) => {
      const isMaster = works(server) && server.dataService?.replication.asReplica === null;
      return {
        name: server.name,
        addresses: addressesOf(server),
        failoverBlockers: isMaster ? failoverBlockersAt(server, scene) : null,
        writesAlone:
          isMaster && replicationField(server, 'durable_state') === null && !server.dataService?.cluster,
      };
    });
}

function addressesOf({ address, host, port }: SimulatedMember): string[] {
  return [address, host.name].map((each) => formatAddress({ host: each, port }));
}

function works({ isRunning, isPaused }: SimulatedMember): boolean {
  return isRunning && !isPaused;
}

function failoverBlockersAt(master: SimulatedMember, scene: Scene): string[] {
  const { replid } = master.dataService!.replication.history.identity;
  const replicas = scene.dataServers.filter(
    ({ member, service: { replication } }) =>
      works(member) &&
      replication.asReplica?.link.isUp === true &&
      replication.history.identity.replid === replid,
  );
  return [
    ...(replicas.length === 0 ? [`${master.name} has no working replica`] : []),
    ...(hasVotes(master, scene) ? [] : [`too few voters are running to replace ${master.name}`]),
  ];
}

function hasVotes(master: SimulatedMember, { world, machines, dataServers }: Scene): boolean {
  const majorityOf = (count: number): number => Math.floor(count / 2) + 1;
  const { cluster, replication } = master.dataService!;
  if (cluster !== null && !cluster.view.usesShardElections) {
    const owners = [...cluster.view.nodes].filter(({ isMaster, slots }) => isMaster && slots.size > 0);
    const running = dataServers.filter(
      ({ member, service }) =>
        member !== master && works(member) && owners.some(({ id }) => id === service.cluster?.view.myself.id),
    );
    return running.length >= majorityOf(owners.length);
  }
  if (machines === null && cluster === null) {
    const views = world.members.flatMap(
      (each) => (works(each) && each.sentinelService?.sentinel.masters.get(MASTER_NAME)) || [],
    );
    return views.some(
      ({ peers, settings }) => views.length >= Math.max(settings.quorum, majorityOf(peers.size + 1)),
    );
  }
  const { record } = replication.group;
  if (record === null) return false;
  const copies = dataServers.filter(
    ({ member, service }) =>
      member !== master && works(member) && service.replication.group.record?.group === record.group,
  );
  const witnesses = machines?.machines.filter(({ isWitness, isUp }) => isWitness && isUp) ?? [];
  return copies.length + witnesses.length >= majorityOf(record.members.length);
}

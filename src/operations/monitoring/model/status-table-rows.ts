/** The rows of the status table, one for each instance. Pure. */
import { addressIn, numberIn, type Fields } from '../../../client/printable-text.js';
import { progressIn } from '../../../member/model/load-and-sync-progress.js';
import { replicationLink } from './facts/links.js';
import { lagOf } from './replica-ranking-inputs.js';
import type { InstanceStatus, MemberState } from './status.js';
import type { Peer, Server, Topology } from './topology.js';

/** The rows in order: each master before its replicas, then the other nodes and the sentinels. */
export function membersOf({
  groups,
  spares,
  sentinels,
  ports = [],
  outsiders = [],
}: Topology): InstanceStatus[] {
  return [
    ...groups.flatMap(({ name, master, replicas }) => [
      serverRow(master, 'master', name),
      ...[...replicas, ...outsiders].map((replica) => ({
        ...serverRow(replica, 'replica', name),
        ...lagOf(replica, master),
        // The replica runs, although nobody reaches the address that it announces.
        ...(!replica.isAlive &&
          replicationLink(master, replica).value === true && { state: 'unreachable' as const }),
      })),
    ]),
    ...spares.map(({ server, role }) => serverRow(server, role, null)),
    ...[...sentinels, ...ports].map((sentinel) => row(sentinel, 'sentinel', null)),
  ];
}

function serverRow(server: Server, knownRole: 'master' | 'replica', group: string | null): InstanceStatus {
  const info = server.response?.info;
  if (info === undefined) return row(server, knownRole, group);
  if (info.get('role') === 'master') return row(server, 'master', group);
  return { ...row(server, 'replica', group), follows: addressIn(info, 'master_host', 'master_port') };
}

function row(peer: Peer, role: InstanceStatus['role'], group: string | null): InstanceStatus {
  const { address, name, id, response, lastResponse, epoch, disagreement } = peer;
  return {
    address,
    name,
    id,
    role,
    group,
    state: stateOf(peer),
    progress: progressIn(response?.info),
    problem: peer.problem?.text ?? null,
    observedMs: peer.observedMs,
    downSinceMs: peer.isAlive ? null : peer.lostMs,
    version: lastResponse === null ? null : versionOf(lastResponse.info),
    follows: null,
    epoch,
    lagBytes: null,
    lagSeconds: null,
    clients: numberIn(response?.info, 'connected_clients'),
    memoryBytes: numberIn(response?.info, 'used_memory'),
    commandsPerSecond: numberIn(response?.info, 'instantaneous_ops_per_sec'),
    disagreement,
  };
}

function stateOf({ response, isAlive, isSuspected }: Peer): MemberState {
  if (response === null) return isAlive ? 'unreachable' : 'down';
  const { info } = response;
  if (info.get('loading') === '1') return 'loading';
  if (isSuspected) return 'suspected';
  if (info.get('master_sync_in_progress') === '1') return 'syncing';
  return info.get('master_link_status') === 'down' ? 'unlinked' : 'up';
}

/** Vedette and Valkey also report the version of Redis that they are compatible with. */
export function productOf(info: Fields): string {
  return ['Vedette', 'Valkey'].find((name) => info.has(`${name.toLowerCase()}_version`)) ?? 'Redis';
}

function versionOf(info: Fields): string {
  const product = productOf(info).toLowerCase();
  return `${product} ${info.get(`${product}_version`) ?? '?'}`;
}

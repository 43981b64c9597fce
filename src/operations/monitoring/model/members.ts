/** The rows of the status table, one for each instance. Pure. */
import { addressIn, numberIn, type Fields } from '../../../client/reply-text.js';
import { replicationLink } from './facts/links.js';
import { progressIn } from '../../../member/model/progress.js';
import { lagOf } from './replica-facts.js';
import type { MemberState, MemberStatus } from './status.js';
import type { Peer, Server, Topology } from './topology.js';

/** The rows in order: each master before its replicas, then the other nodes and the sentinels. */
export function membersOf({
  groups,
  spares,
  sentinels,
  ports = [],
  outsiders = [],
}: Topology): MemberStatus[] {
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

function serverRow(server: Server, knownRole: 'master' | 'replica', group: string | null): MemberStatus {
  const info = server.answer?.info;
  if (info === undefined) return row(server, knownRole, group);
  if (info.get('role') === 'master') return row(server, 'master', group);
  return { ...row(server, 'replica', group), follows: addressIn(info, 'master_host', 'master_port') };
}

function row(peer: Peer, role: MemberStatus['role'], group: string | null): MemberStatus {
  const { address, name, id, answer, lastAnswer, epoch, disagreement } = peer;
  return {
    address,
    name,
    id,
    role,
    group,
    state: stateOf(peer),
    progress: progressIn(answer?.info),
    problem: peer.problem?.text ?? null,
    observedMs: peer.observedMs,
    downSinceMs: peer.isAlive ? null : peer.lostMs,
    version: lastAnswer === null ? null : versionOf(lastAnswer.info),
    follows: null,
    epoch,
    lagBytes: null,
    lagSeconds: null,
    clients: numberIn(answer?.info, 'connected_clients'),
    memoryBytes: numberIn(answer?.info, 'used_memory'),
    commandsPerSecond: numberIn(answer?.info, 'instantaneous_ops_per_sec'),
    disagreement,
  };
}

function stateOf({ answer, isAlive, isSuspected }: Peer): MemberState {
  if (answer === null) return isAlive ? 'unreachable' : 'down';
  const { info } = answer;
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

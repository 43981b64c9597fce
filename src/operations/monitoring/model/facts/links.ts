/** Facts about the connections between instances. Pure. */
import { isSuspected } from '../../../../client/cluster-nodes.js';
import { listedReplicas, numberIn, type Fields } from '../../../../client/printable-text.js';
import { fieldsFor, isPingRefused, isReached, OVERDUE_PING_MS, viewOf } from '../sentinel-views.js';
import type { Peer, Server } from '../topology.js';
import { fact, type Fact } from './observed-fact.js';

/**
 * A replica counts as dead after this silence. A master keeps listing the replica on a machine without power, whose address may fail
 * immediately with "No route to host".
 */
const DEAD_LINK_SECONDS = 3;

/** Whether a sentinel gets replies from a server or another sentinel. An error is a reply. */
export function sentinelLink(sentinel: Peer, name: string, other: Peer): Fact {
  const claim = `${sentinel.name} reaches ${other.name}`;
  const view = viewOf(sentinel, name);
  const fields = view && fieldsFor(view, other.address);
  if (fields === undefined) return fact(sentinel, claim, null, 'the sentinel does not know it');
  if (isReached(fields) || isPingRefused(fields))
    return fact(sentinel, claim, true, 'the sentinel gets replies to PING');
  return isSilent(fields)
    ? fact(sentinel, claim, false, 'the sentinel gets no reply to PING')
    : fact(sentinel, claim, null, 'the connection has just changed');
}

function isSilent(fields: Fields): boolean {
  const limitMs = Math.min(OVERDUE_PING_MS, numberIn(fields, 'down-after-milliseconds') ?? Infinity);
  return (numberIn(fields, 'last-ping-reply') ?? 0) > limitMs;
}

/** Whether a node gets replies on the cluster bus of another one. */
export function busLink(node: Peer, other: Peer): Fact {
  const claim = `${node.name} reaches the cluster bus of ${other.name}`;
  const view = node.response?.cluster;
  const line = view?.nodes.get(other.id);
  if (!view || line === undefined) return fact(node, claim, null, 'it does not list that node');
  if (isSuspected(line) || (view.pendingPingMs.get(other.id) ?? 0) > OVERDUE_PING_MS)
    return fact(node, claim, false, 'CLUSTER NODES');
  return fact(node, claim, line.isConnected ? true : null, 'CLUSTER NODES');
}

/** Whether a master has a working replica that announces this address. */
export function replicationLink(master: Server, { address, name, problem }: Peer): Fact {
  const claim = `${master.name} has ${name} as a working replica`;
  const { response } = master;
  if (response === null || response.atMs < (problem?.sinceMs ?? 0))
    return fact(master, claim, null, 'the master has not answered since');
  const line = listedReplicas(response.info).get(address);
  // A replica confirms its position each second. One that hangs stays listed, and its lag grows.
  const silentSeconds =
    problem?.kind === 'silent' ? (response.atMs - problem.sinceMs) / 1000 : DEAD_LINK_SECONDS;
  const isHeard = line?.get('state') === 'online' && (numberIn(line, 'lag') ?? Infinity) + 1 < silentSeconds;
  return fact(master, claim, isHeard, "the master's INFO");
}

/** Joins the views of all sentinels and the responses of their servers. Pure. */
import { maxOf } from '../../../base/platform/arrays.js';
import { addressIn, listedReplicas, numberIn, type Fields } from '../../../client/printable-text.js';
import { majorityOf } from '../../../failover/voting/vote-count.js';
import {
  isResponding,
  type InstanceResponse,
  type Readings,
  type SentinelView,
} from '../reading/instance-responses.js';
import { hasLostData, holdAt, holdersAt } from './data-loss-guard-status.js';
import { isAfterStart, lostMsOf } from './last-contact.js';
import { candidateOf } from './replica-ranking-inputs.js';
import {
  flagsOf,
  isHeardButUnreachable,
  isLocalReplica,
  isPingRefused,
  isReached,
  SUSPECTS_MASTER,
  viewOf,
} from './sentinel-views.js';
import {
  compareAddresses,
  isVedette,
  limitsOf,
  mostCommon,
  nameAt,
  responsesById,
  type Candidate,
  type ForeignServer,
  type Group,
  type Peer,
  type Server,
  type Topology,
} from './topology.js';

/** The time from the end of `down-after-milliseconds` to the first write, as `vedette compare` measures it. */
export const FAILOVER_MS = { vedette: 100, stock: 1200 };
const DEFAULT_DOWN_AFTER_MS = 30_000;
/** A sentinel refuses a replica whose link has been down for this many times `down-after-milliseconds`. */
const LINK_DOWN_FACTOR = 10;

interface Watcher {
  readonly sentinel: Peer;
  readonly view: SentinelView;
}

/** The fields that a sentinel has for another instance, and the response that they are part of. */
interface SentinelObservation {
  readonly fields: Fields;
  readonly response: InstanceResponse;
}

export function sentinelTopology(readings: Readings): Topology {
  const sentinels = sentinelsIn(readings);
  const disagreements = new Map<Peer, string>();
  const groups = readings.names.flatMap((name) => {
    const watchers = sentinels.flatMap((sentinel) => {
      const view = viewOf(sentinel, name);
      return view === undefined ? [] : [{ sentinel, view }];
    });
    if (watchers.length === 0) return [];
    const group = groupOf(readings, name, watchers, sentinels);
    for (const watcher of watchers) {
      const text = disagreementOf(watcher, group.master);
      if (text !== null)
        disagreements.set(watcher.sentinel, readings.names.length > 1 ? `${name}: ${text}` : text);
    }
    return [group];
  });
  return {
    groups,
    sentinels: sentinels.map((sentinel) => ({
      ...sentinel,
      disagreement: disagreements.get(sentinel) ?? null,
    })),
    spares: [],
    uncovered: [],
  };
}

/** The sentinels that respond, and those that they know. */
function sentinelsIn({ byAddress, names, seeds, clockShiftMs }: Readings): Peer[] {
  const readings = [...byAddress.values()].filter(({ kind }) => kind === 'sentinel');
  const responding = responsesById(readings);
  const viewsOf = ({ masters }: InstanceResponse) => masters.filter(({ name }) => names.includes(name));
  const observations = new Map<string, SentinelObservation[]>();
  for (const { response } of responding.values()) {
    for (const fields of viewsOf(response).flatMap(({ sentinels }) => sentinels))
      observations.getOrInsert(fields.get('runid') ?? '', []).push({ fields, response });
  }
  const peerOf = (id: string, address: string, known: readonly SentinelObservation[]): Peer => {
    const reading = byAddress.get(address);
    const response = responding.get(id)?.response ?? (reading?.response?.id === '' ? reading.response : null);
    // Another sentinel has taken over the address.
    const isReplaced = response === null && reading?.problem === null;
    const epochs =
      response === null ? [] : viewsOf(response).map(({ fields }) => numberIn(fields, 'config-epoch') ?? 0);
    return {
      address,
      name: address,
      id,
      response,
      lastResponse: response ?? (isReplaced ? null : (reading?.lastResponse ?? null)),
      problem: isReplaced
        ? { kind: 'unexpected', text: 'another sentinel has its address', sinceMs: 0 }
        : (reading?.problem ?? null),
      isAlive:
        response !== null ||
        isResponding(reading?.problem) ||
        (!isReplaced &&
          (isVouchedFor(known, reading?.problem ?? null) ||
            known.some(({ fields }) => isHeardButUnreachable(fields)))),
      isSuspected: isSuspectedByMajority(known),
      observedMs: (responding.get(id) ?? reading)?.observedMs ?? null,
      lastHeardMs: lastHeardIn(known, clockShiftMs),
      lostMs: lostMsOf(reading, contactsIn(known, clockShiftMs)),
      epoch: epochs.length === 0 ? null : maxOf(epochs),
      disagreement: null,
    };
  };
  const peers = [...observations].map(([id, known]) => peerOf(id, addressIn(known[0].fields), known));
  for (const [id, { address, response }] of responding) {
    const isListed = peers.some((peer) => peer.response === response || peer.id === id);
    if (!isListed && (viewsOf(response).length > 0 || seeds.includes(address)))
      peers.push(peerOf(id, address, []));
  }
  return peers.sort((a, b) => compareAddresses(a.address, b.address));
}

/** Whether a sentinel has heard from an instance that does not respond to this program. */
function isVouchedFor(observations: readonly SentinelObservation[], problem: Peer['problem']): boolean {
  return observations.some(({ fields, response: { atMs } }) => {
    // A view from before the problem says nothing about it.
    if (!isReached(fields) || atMs < (problem?.sinceMs ?? 0)) return false;
    const heardMs = atMs - (numberIn(fields, 'last-ok-ping-reply') ?? Infinity);
    return problem?.kind !== 'silent' || heardMs > problem.sinceMs;
  });
}

/** A sentinel that has started later counts from its own start, so the earliest time is the best one. */
function lastHeardIn(observations: readonly SentinelObservation[], clockShiftMs: number): number | null {
  const times = observations.flatMap(({ fields, response: { atMs } }) => {
    const silentMs = numberIn(fields, 'last-ok-ping-reply');
    return silentMs === null ? [] : [Math.round(atMs - silentMs + clockShiftMs)];
  });
  return times.sort((a, b) => a - b).at(0) ?? null;
}

/**
 * The times at which sentinels have really heard from an instance. A sentinel restarts its count after its start, a failover or a reset,
 * and lacks a server's id until that responds. Its file has the ids of sentinels.
 */
function contactsIn(observations: readonly SentinelObservation[], clockShiftMs: number): number[] {
  return observations.flatMap(({ fields, response }) => {
    const heardMs = response.atMs - (numberIn(fields, 'last-ok-ping-reply') ?? Infinity);
    const isReal = flagsOf(fields).includes('sentinel')
      ? isAfterStart(response, heardMs)
      : fields.get('runid') !== '';
    return isReal && Number.isFinite(heardMs) ? heardMs + clockShiftMs : [];
  });
}

function isSuspectedByMajority(observations: readonly SentinelObservation[]): boolean {
  // A sentinel also marks a master as down if it responds as a replica.
  const isMisplaced = (fields: Fields): boolean =>
    flagsOf(fields).includes('master') && fields.get('role-reported') === 'slave';
  const suspicions = observations.filter(
    ({ fields }) => flagsOf(fields).includes('s_down') && !isMisplaced(fields),
  );
  return suspicions.length >= majorityOf(observations.length);
}

function groupOf(
  readings: Readings,
  name: string,
  watchers: readonly Watcher[],
  all: readonly Peer[],
): Group {
  const epochOf = ({ view }: Watcher): number => numberIn(view.fields, 'config-epoch') ?? 0;
  const latestEpoch = maxOf(watchers.map(epochOf));
  const latest = watchers.filter((watcher) => epochOf(watcher) === latestEpoch);
  const named = latest.map(({ view }) => view.master);
  const isReplica = (address: string): boolean =>
    readings.byAddress.get(address)?.response?.info.get('role') === 'slave';
  const masterAddress = mostCommon(named.filter((address) => !isReplica(address))) ?? mostCommon(named)!;
  const observations = new Map<string, SentinelObservation[]>([[masterAddress, []]]);
  const listed = watchers.flatMap(({ view }) => view.replicas);
  const isAlias = (fields: Fields): boolean =>
    isLocalReplica(fields) &&
    listed.some((each) => each.get('runid') === fields.get('runid') && addressIn(each) !== addressIn(fields));
  const isAliasOf = (fields: Fields, address: string): boolean =>
    fields.get('runid') === readings.byAddress.get(address)?.response?.id;
  for (const { sentinel, view } of watchers) {
    for (const fields of isAlias(view.fields) ? view.replicas : [view.fields, ...view.replicas])
      observations.getOrInsert(addressIn(fields), []).push({ fields, response: sentinel.response! });
  }
  // Sentinels do not list a replica with `replica-announced no`, nor any while the master refuses them.
  const hidden = [
    ...listedReplicas(readings.byAddress.get(masterAddress)?.lastResponse?.info ?? new Map()).keys(),
  ].filter((address) => isReplica(address) && !listed.some((each) => isAliasOf(each, address)));
  for (const address of hidden) if (!observations.has(address)) observations.set(address, []);
  const servers = [...observations].map(([address, known]) => serverOf(readings, address, known));
  const master = servers[0];
  const { fields } = latest[0].view;
  const preferredZone = fields.get('preferred-zone') ?? '';
  const strangers = servers
    .filter(({ address }) => !named.includes(address))
    .flatMap((server) => foreignServerOf(server, master, watchers) ?? []);
  const holders = latest.flatMap(({ view }) => (view.master === masterAddress ? holdersAt(view) : []));
  const replicas = servers
    .slice(1)
    .filter((server) => !strangers.some((stranger) => stranger.server === server))
    // The master may be known under a second address.
    .filter(({ response }) => response === null || response.id !== master.response?.id)
    .sort((a, b) => compareAddresses(a.address, b.address))
    .map((replica) => withHolders(replicaOf(replica, servers, preferredZone), holders));
  const ids = new Set(watchers.flatMap(({ view }) => view.sentinels.map((peer) => peer.get('runid'))));
  const voters = all.filter((peer) => ids.has(peer.id) || viewOf(peer, name) !== undefined);
  const downAfterMs = detectionMs(watchers, numberIn(fields, 'quorum') ?? 1);
  const isVedetteSentinel = watchers.every(({ sentinel }) => isVedette(sentinel));
  const failoverMs = isVedetteSentinel ? FAILOVER_MS.vedette : FAILOVER_MS.stock;
  const noticing = watchers.filter(({ view }) => view.fields.get('down-when-refused') === 'yes');
  const isAgreedDown = latest.some(
    ({ view }) => addressIn(view.fields) === masterAddress && isAboutToFailOver(view),
  );
  const agreement = isAgreedDown ? 'the sentinels agree that it is down' : undefined;

  const masterDownMs = maxOf(
    latest.map(({ view }) => numberIn(view.fields, 's-down-time') ?? 0),
    0,
  );

  // A master that only refuses the sentinels still serves its clients.
  const isLoginRefused = watchers.some(({ view }) => isPingRefused(view.fields));
  return {
    name,
    master,
    replicas,
    foreignServers: strangers,
    limits: {
      ...limitsOf(servers),

      // A link that is down now is down for longer when the sentinels suspect the master.
      maxMasterLinkDownMs: hasLostData({ replicas })
        ? Infinity
        : (LINK_DOWN_FACTOR - Number(master.isAlive)) * downAfterMs + masterDownMs,
    },
    electors: 'sentinels',
    voters,
    suspicion: isLoginRefused ? undefined : master.isSuspected ? 'most voters do not reach it' : agreement,
    takesMs: downAfterMs + failoverMs,
    takesAfterExitMs: failoverMs + (noticing.length >= (numberIn(fields, 'quorum') ?? 1) ? 0 : downAfterMs),
  };
}

/**
 * Whether a server belongs to another group. One sentinel's verdict is enough, because advice for a replica could destroy that group's
 * data.
 */
function foreignServerOf(server: Server, master: Server, watchers: readonly Watcher[]): ForeignServer | null {
  const holds = watchers.flatMap(({ view }) => holdAt(view, server, master) ?? []);
  const hold =
    holds.find(({ kind }) => kind === 'foreign') ??
    holds.find(({ kind }) => kind === 'unknown' && server.response !== null);
  return hold === undefined ? null : { ...hold, server };
}

/** After the master has lost data, the sentinels prefer the servers that have them, a former master included. */
function withHolders(replica: Candidate, holders: readonly string[]): Candidate {
  if (holders.length === 0) return replica;
  const isHolder = replica.isHolder || holders.includes(replica.address);
  const change = isHolder ? { dataGeneration: 1, promotionRefused: null } : { dataGeneration: 0 };
  return { ...replica, isHolder, facts: { ...replica.facts, ...change } };
}

/** With a quorum of 1 a sentinel that is cut off agrees with itself, but it cannot act. */
function isAboutToFailOver({ fields, sentinels }: SentinelView): boolean {
  const reached = sentinels.filter(isReached).length + 1;
  return flagsOf(fields).includes('o_down') && reached >= majorityOf(sentinels.length + 1);
}

/** The time after which as many sentinels as the quorum suspect a dead master. */
function detectionMs(watchers: readonly Watcher[], quorum: number): number {
  const times = watchers.map(
    ({ view }) => numberIn(view.fields, 'down-after-milliseconds') ?? DEFAULT_DOWN_AFTER_MS,
  );
  return times.sort((a, b) => a - b)[Math.min(Math.max(quorum, 1), times.length) - 1];
}

export function serverOf(
  { byAddress, clockShiftMs }: Readings,
  address: string,
  observations: readonly SentinelObservation[],
): Server {
  const reading = byAddress.get(address);
  const { response = null, lastResponse = null, problem = null, observedMs = null } = reading ?? {};
  const known =
    (observations.find(({ fields }) => isReached(fields)) ?? observations.at(0))?.fields ?? new Map();
  return {
    address,
    name: address,
    id: response?.id ?? known.get('runid') ?? '',
    response,
    lastResponse,
    problem,
    isAlive: response !== null || isResponding(problem) || isVouchedFor(observations, problem),
    isSuspected: isSuspectedByMajority(observations),
    observedMs,
    lastHeardMs: lastHeardIn(observations, clockShiftMs),
    lostMs: lostMsOf(reading, contactsIn(observations, clockShiftMs)),
    epoch: null,
    disagreement: null,
    info: response?.info ?? infoFrom(known),
  };
}

/** The names in INFO of the fields that a sentinel has for a server. */
const INFO_NAMES = {
  runid: 'run_id',
  'role-reported': 'role',
  'slave-priority': 'slave_priority',
  'slave-repl-offset': 'slave_repl_offset',
  'durable-state': 'durable_state',
  'durable-is-member': 'durable_is_member',
};

function infoFrom(known: Fields): Fields {
  const info = new Map<string, string>();
  for (const [field, name] of Object.entries(INFO_NAMES))
    if (known.has(field)) info.set(name, known.get(field)!);
  if (!known.has('master-link-status')) return info;
  const downMs = numberIn(known, 'master-link-down-time') ?? 0;
  info.set('master_link_status', known.get('master-link-status') === 'ok' ? 'up' : 'down');
  return info.set('master_link_down_since_seconds', String(downMs < 0 ? -1 : downMs / 1000));
}

function disagreementOf({ view }: Watcher, master: Server): string | null {
  if (view.master !== master.address) return `names ${view.master} as the master`;
  const isBlind = flagsOf(view.fields).includes('s_down') && addressIn(view.fields) === master.address;
  return isBlind && master.response !== null ? SUSPECTS_MASTER : null;
}

/** @param servers the master, then its replicas */
export function replicaOf(
  replica: Server,
  servers: readonly Server[],
  preferredZone = '',
  nameOf = nameAt,
): Candidate {
  const priority = numberIn(replica.info, 'slave_priority') ?? 100;
  const disagreement = roleDisagreement(replica, servers[0], nameOf);
  return { ...candidateOf(replica, servers, { priority, preferredZone }), disagreement };
}

function roleDisagreement(
  { response, info }: Server,
  master: Server,
  nameOf: (address: string) => string,
): string | null {
  if (response === null) return null;
  if (info.get('role') === 'master') return 'acts as a master';
  const followed = addressIn(info, 'master_host', 'master_port');
  // The same master may have another name here. Then the replica has its stream.
  const hasStream =
    master.response === null || info.get('master_replid') === master.info.get('master_replid');
  return followed === master.address || hasStream ? null : `follows ${nameOf(followed)}`;
}

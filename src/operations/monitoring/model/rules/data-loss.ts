/** Rules about data that are at stake: the steps that a guard blocks, and the repairs that would replace the data of a replica. */
import { counted, enumerated } from '../../../../base/text/format.js';
import { listedReplicas, numberIn, splitAddress } from '../../../../client/printable-text.js';
import { WINDOW_MS } from '../../../../failover/restart-window.js';
import type { AdviceWriter } from '../advice/advice-writer.js';
import { advice, type Step } from '../advice/step.js';
import { holdAt, isGuarded, lacksDataset } from '../data-loss-guard-status.js';
import { fact, isMaster } from '../facts/observed-fact.js';
import { isFailingOver, fieldsFor, watchersOf } from '../sentinel-views.js';
import {
  addressesOf,
  isVedette,
  serversOf,
  type Candidate,
  type Group,
  type Hold,
  type Peer,
  type Server,
} from '../topology.js';
import { keyCount } from '../write-availability.js';
import type { AssessmentContext, Explanations, JudgedGroup, Observation } from './rule.js';
import { effectsAt } from './finding-references.js';

const GUARDS_OFF = ['CONFIG', 'SET', 'data-loss-guards', 'no'];

/** INFO rounds both times to seconds. */
const ROUNDING_SECONDS = 2;
/** The settings that are for other logins than a replica's. */
const OTHER_LOGINS: readonly (string | undefined)[] = ['auth-pass', 'requirepass'];

/** A replica that cannot save its data stays blocked until an operator acts, whereas the refusal of a master ends by itself. */
export function* blockedResync(replica: Server, { groups, adviceWriter }: AssessmentContext): Explanations {
  const { address, info } = replica;
  // The rest of the server's text is about the override.
  const cause = info.get('resync_blocked_reason')?.split(/\. This (?:replica|server) keeps /)[0];
  if (cause === undefined) return;
  const evidence = [fact(replica, `${address} refuses a full resynchronization`, true, 'INFO replication')];
  const common = { members: [address], evidence, explains: effectsAt([replica], 'broken-replication') };
  const master = groups.find(({ replicas }) => addressesOf(replicas).includes(address))?.master;
  if (info.get('resync_blocked') === 'cannot-save') {
    const warning =
      'Otherwise switch its guards off until it has resynchronized. The replica then loses every key that only it has:';
    yield {
      ...common,
      title: 'A replica cannot save the data that a resynchronization would discard',
      reason: `It keeps them and gets no new writes, and reports "${cause}".`,
      commands: [
        advice('Free space on its disk, or fix the permissions of its directory.'),
        ...adviceWriter.discard(warning, replica, GUARDS_OFF),
      ],
    };
  } else if (master?.isAlive === true) {
    const wait = `Check again in ${WINDOW_MS / 1000} seconds. Without a failover the replica then saves its data in a file, and follows the master.`;
    yield {
      ...common,
      severity: 'at-risk',
      title: 'A replica refuses a master that has lost data',
      reason: `It keeps its data and waits for a failover. About ${master.address} it reports "${cause}".`,
      commands: [advice(wait)],
      explains: [...common.explains, ...effectsAt([master], 'master-down')],
    };
  }
}

/** While the master runs, the finding `no-successor` has the reasons, and there is nothing to override. */
export function* blockedPromotions(group: JudgedGroup, { adviceWriter }: AssessmentContext): Explanations {
  const { master, replicas, replicaBlocker, limits } = group;
  if (master.isAlive || replicaBlocker === null || limits.membersOnly) return;
  const blocks = replicas.flatMap((replica) => {
    const block = replica.response === null ? null : promotionBlock(replica, group);
    return block === null ? [] : { replica, block };
  });
  // Another replica may have a repair that loses nothing.
  const ofGroup = effectsAt(blocks.length === replicas.length ? [master] : [], 'no-successor');
  for (const { replica, block } of blocks) {
    const warning = `If the data of ${master.address} are gone for good, allow the promotion. That loses every write that the new master lacks:`;
    yield {
      title: 'A replica is not promoted, because that would lose data',
      members: [replica.address],
      reason: `It cannot replace ${master.address}, because ${block.reason}.`,
      evidence: [fact(block.at, `${replica.address} has the data of the master`, false, block.source)],
      commands: [
        advice(`Bring ${master.address} back with its data if you can.`),
        ...adviceWriter.discard(warning, block.at, block.args),
      ],
      explains: [...effectsAt([replica], 'disagreement'), ...ofGroup],
    };
  }
}

interface PromotionBlock {
  readonly reason: string;
  readonly source: string;
  /** The instance that receives the override command. */
  readonly at: Peer;
  readonly args: readonly string[];
}

export function promotionBlock(replica: Candidate, group: Group): PromotionBlock | null {
  const held = holdOf(replica, group);
  if (held !== undefined && (replica.facts.priority !== 0 || lacksDataset(replica))) {
    const args = ['SENTINEL', 'FAILOVER', group.name, 'ACCEPT-LOSS'];
    return { reason: held.reason, source: 'SENTINEL REPLICAS', at: held.sentinel, args };
  }
  if (!lacksDataset(replica)) return null;
  // Sentinels without guards go by the priority, which the replica reports as 0 while its guards are on.
  const args = group.electors === 'sentinels' ? GUARDS_OFF : ['CLUSTER', 'FAILOVER', 'FORCE'];
  return { reason: "it has never had that master's data", source: 'INFO replication', at: replica, args };
}

/** Prefers an idle sentinel, because the others refuse the override. */
function holdOf(replica: Server, group: Group): (Hold & { readonly sentinel: Peer }) | undefined {
  return (group.electors === 'sentinels' ? watchersOf(group) : [])
    .sort((a, b) => Number(isFailingOver(a.view)) - Number(isFailingOver(b.view)))
    .flatMap(({ sentinel, view }) => {
      const hold = holdAt(view, replica, group.master);
      return hold?.kind === 'stale' || hold?.kind === 'ahead' ? { ...hold, sentinel } : [];
    })
    .at(0);
}

export function* serversAhead(group: Group, { adviceWriter }: AssessmentContext): Explanations {
  const { master, replicas } = group;
  // Skip a replica with the master's lost data, because it is about to replace the master.
  for (const replica of replicas.filter(({ response, isHolder }) => response !== null && !isHolder)) {
    const hold = holdOf(replica, group);
    if (hold?.kind !== 'ahead' || !master.isAlive) continue;
    yield {
      title: 'A server has data that the master has lost',
      members: [replica.address],
      reason: `The sentinels do not make it a replica, because ${hold.reason}.`,
      evidence: [
        fact(
          hold.sentinel,
          `${master.address} has the data of ${replica.address}`,
          false,
          'SENTINEL REPLICAS',
        ),
      ],
      commands: joinSteps('Copy the keys that you need to the master.', replica, master, adviceWriter),
      explains: effectsAt([replica], 'disagreement', 'split-brain'),
    };
  }
}

function joinSteps(precaution: string, server: Server, master: Server, adviceWriter: AdviceWriter): Step[] {
  if (isMaster(master).value !== true) return [advice(precaution)];
  const { host, port } = splitAddress(master.address);
  const warning = `To make it a replica of ${master.address}, which loses every key that only ${server.address} has:`;
  return [advice(precaution), ...adviceWriter.discard(warning, server, 'REPLICAOF', host, port)];
}

export function* strangers(group: Group, { adviceWriter }: AssessmentContext): Explanations {
  const { name, master } = group;
  for (const { server, kind, reason } of group.foreignServers ?? []) {
    const { address } = server;
    const { host, port } = splitAddress(address);
    const listing = watchersOf(group).filter(({ view }) => fieldsFor(view, address) !== undefined);
    const unaware = listing.filter(({ view }) => holdAt(view, server, master) === null);
    const exception =
      unaware.length === 0
        ? ''
        : ` But it counts as a replica for ${enumerated(addressesOf(unaware.map(({ sentinel }) => sentinel)))}, which may reconfigure it.`;
    const common = {
      members: [address],
      reason: `The sentinels of ${name} neither reconfigure nor promote it, because ${reason}.${exception}`,
      evidence: [
        fact(server, `${address} is a replica of ${name}`, kind === 'unknown' ? null : false, reason),
      ],
    };
    const forget = listing
      .filter(({ sentinel }) => isVedette(sentinel))
      .map(({ sentinel }) => adviceWriter.change(sentinel, 'SENTINEL', 'FORGET', name, host, port));
    if (kind === 'unknown') {
      const precaution = 'If it belongs to another group, remove its entry with SENTINEL FORGET.';
      yield {
        ...common,
        title: "A server with unknown data has a replica's address",
        commands: joinSteps(precaution, server, master, adviceWriter),
      };
    } else if (server.id !== master.id) {
      yield {
        ...common,
        title: "A server of another group has a replica's address",
        commands: [
          advice('Remove its entry from the sentinels, which does not change the server:'),
          ...forget,
        ],
      };
    } else {
      // The sentinels would learn the address from the master again.
      const isAnnounced = listedReplicas(master.info).has(address);
      const step = isAnnounced
        ? `Correct replica-announce-ip and replica-announce-port at the replica that announces ${address}, and let it reconnect. Then remove the entry from the sentinels:`
        : 'No replica announces that address now, so remove the entry from the sentinels:';
      yield {
        ...common,
        title: "A replica's address leads to the master",
        commands: [advice(step), ...forget],
        explains: isAnnounced
          ? [...effectsAt([server], 'unreachable-address'), ...effectsAt([master], 'no-replica')]
          : [],
      };
    }
  }
}

/** Whatever restores the link of a replica replaces its data, also those that its master lacks. */
export function* lostHistories(group: Group): Explanations {
  const { master, replicas } = group;
  const holders = endangeredReplicas(group);
  if (holders.length === 0) return;
  const sizes = [master, ...holders].map(
    ({ address, info }) => `${address} has ${counted(keyCount(info, 'keys'), 'key')}`,
  );
  yield {
    severity: replicas.some(({ isLinked }) => isLinked === true) ? 'advice' : 'at-risk',
    title: 'A master may lack data that a replica has',
    members: [master.address],
    reason: `${enumerated(sizes)}. A replica that reconnects ${holders.every(isGuarded) ? 'may replace' : 'replaces'} its data with the master's.`,
    evidence: holders.map(({ address }) =>
      fact(master, `${master.address} continues the history of ${address}`, false, 'INFO replication'),
    ),
    commands: [
      advice(
        `Before you restore the link or restart anything, run BGSAVE at ${enumerated(addressesOf(holders))}, and copy the file to a safe place.`,
      ),
    ],
    explains: [],
  };
}

/** Marks the steps that would restore the link of such a replica as a loss. */
export function withResyncWarnings(
  observations: readonly Observation[],
  { groups }: AssessmentContext,
): Observation[] {
  const endangered = new Set(
    groups.flatMap((group) => (endangeredReplicas(group).length > 0 ? addressesOf(serversOf(group)) : [])),
  );
  return observations.map((observation) => {
    const { code, setting, members, commands } = observation;
    const isAboutLink =
      code === 'broken-replication' || (code === 'passwords-differ' && !OTHER_LOGINS.includes(setting));
    const changesAnything = commands.some(({ action }) => action?.effect !== 'inspects');
    if (!isAboutLink || !changesAnything || !members.some((address) => endangered.has(address)))
      return observation;
    const warning = advice('The repair loses every key that only a disconnected replica has.');
    return { ...observation, commands: [warning, ...commands.map(discarding)] };
  });
}

function discarding(step: Step): Step {
  return step.kind === 'command' && step.action.effect === 'repairs'
    ? { ...step, action: { ...step.action, effect: 'discards' } }
    : step;
}

/** A durable replica refuses a master that lacks its writes, and a guard that has noticed the loss has its own finding. */
function endangeredReplicas({ master, replicas, limits }: Group): Server[] {
  if (limits.membersOnly || master.response?.info.get('role') !== 'master') return [];
  return replicas.filter(
    (replica) =>
      replica.response?.info.get('master_link_status') === 'down' &&
      replica.info.get('empty_master') !== 'refused' &&
      !replica.info.has('resync_blocked') &&
      keyCount(replica.info, 'keys') > 0 &&
      !continuesHistory(master, replica) &&
      (keyCount(replica.info, 'keys') > keyCount(master.info, 'keys') || hasRestartedSince(master, replica)),
  );
}

function continuesHistory({ info }: Server, replica: Server): boolean {
  const id = replica.info.get('master_replid');
  const offset = numberIn(replica.info, 'master_repl_offset') ?? Infinity;
  return (
    id === info.get('master_replid') ||
    (id === info.get('master_replid2') && offset < (numberIn(info, 'second_repl_offset') ?? 0))
  );
}

function hasRestartedSince(master: Server, replica: Server): boolean {
  const downSeconds = numberIn(replica.info, 'master_link_down_since_seconds') ?? -1;
  return (
    downSeconds >= 0 &&
    (numberIn(master.info, 'uptime_in_seconds') ?? Infinity) <= downSeconds + ROUNDING_SECONDS
  );
}

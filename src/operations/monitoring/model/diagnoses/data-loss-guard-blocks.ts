/** The steps that a data-loss guard blocks, each with its reason and the command that overrides the guard. Pure. */
import { enumerated } from '../../../../base/text/format.js';
import { listedReplicas, splitAddress } from '../../../../client/printable-text.js';
import { WINDOW_MS } from '../../../../failover/restart-window.js';
import type { AdviceWriter } from '../advice/advice-writer.js';
import { advice, type Step } from '../advice/step.js';
import { fact, isMaster } from '../facts/observed-fact.js';
import {
  addressesOf,
  allServers,
  effectsAt,
  type Observation,
  type Rule,
  type AssessmentContext,
} from '../findings/rule.js';
import { holdAt, lacksDataset } from '../data-loss-guard-status.js';
import { fieldsFor } from '../sentinel-views.js';
import { isVedette, type Candidate, type Group, type Hold, type Peer, type Server } from '../topology.js';
import { sentinelGroups, watchersOf } from './sentinels-of-master.js';

export const GUARD_BLOCKS: readonly Rule[] = [
  unsavedData,
  refusedMasters,
  blockedPromotions,
  serversAhead,
  strangers,
];

const code = 'blocked-by-guard';
const GUARDS_OFF = ['CONFIG', 'SET', 'data-loss-guards', 'no'];

/** The part that all findings about a blocked resynchronization have; null unless the server reports this kind of block. */
function blockedResync(replica: Server, isUnsaved: boolean) {
  const { address, info } = replica;
  // The rest of the server's text is about the override.
  const cause = info.get('resync_blocked_reason')?.split(/\. This (?:replica|server) keeps /)[0];
  if (cause === undefined || (info.get('resync_blocked') === 'cannot-save') !== isUnsaved) return null;
  const evidence = [fact(replica, `${address} refuses a full resynchronization`, true, 'INFO replication')];
  return { cause, common: { code, members: [address], evidence } as const };
}

/** Also for a replica without sentinels, because this block lasts until an operator acts. */
export function* unsavedData({ topology, adviceWriter }: AssessmentContext): Iterable<Observation> {
  for (const replica of allServers(topology)) {
    const block = blockedResync(replica, true);
    if (block === null) continue;
    yield {
      ...block.common,
      severity: 'advice',
      title: 'A replica cannot save the data that a resynchronization would discard',
      reason: `It keeps them and gets no new writes, and reports "${block.cause}".`,
      commands: [
        advice('Free space on its disk, or fix the permissions of its directory.'),
        ...adviceWriter.discard(
          'Otherwise switch its guards off until it has resynchronized. The replica then loses every key that only it has:',
          replica,
          GUARDS_OFF,
        ),
      ],
      explains: effectsAt([replica], 'broken-replication'),
    };
  }
}

function* refusedMasters({ groups }: AssessmentContext): Iterable<Observation> {
  for (const { master, replicas } of groups) {
    for (const replica of master.isAlive ? replicas : []) {
      const block = blockedResync(replica, false);
      if (block === null) continue;
      yield {
        ...block.common,
        severity: 'at-risk',
        title: 'A replica refuses a master that has lost data',
        reason: `It keeps its data and waits for a failover. About ${master.address} it reports "${block.cause}".`,
        commands: [
          advice(
            `Check again in ${WINDOW_MS / 1000} seconds. Without a failover the replica then saves its data in a file, and follows the master.`,
          ),
        ],
        explains: [...effectsAt([replica], 'broken-replication'), ...effectsAt([master], 'master-down')],
      };
    }
  }
}

/** While the master runs, the finding `no-successor` has the reasons, and there is nothing to override. */
function* blockedPromotions({ groups, adviceWriter }: AssessmentContext): Iterable<Observation> {
  for (const group of groups) {
    const { master, replicas, replicaBlocker, limits } = group;
    if (master.isAlive || replicaBlocker === null || limits.membersOnly) continue;
    const blocks = replicas.flatMap((replica) => {
      const block = replica.response === null ? null : promotionBlock(replica, group);
      return block === null ? [] : { replica, block };
    });
    // Another replica may have a repair that loses nothing.
    const ofGroup = effectsAt(blocks.length === replicas.length ? [master] : [], 'no-successor');
    for (const { replica, block } of blocks) {
      const warning = `If the data of ${master.address} are gone for good, allow the promotion. That loses every write that the new master lacks:`;
      yield {
        code,
        severity: 'at-risk',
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

function holdOf(replica: Server, group: Group): (Hold & { readonly sentinel: Peer }) | undefined {
  return (group.electors === 'sentinels' ? watchersOf(group) : [])
    .flatMap(({ sentinel, view }) => {
      const hold = holdAt(view, replica, group.master);
      return hold?.kind === 'stale' || hold?.kind === 'ahead' ? { ...hold, sentinel } : [];
    })
    .at(0);
}

function* serversAhead(context: AssessmentContext): Iterable<Observation> {
  for (const group of sentinelGroups(context)) {
    const { master, replicas } = group;
    // Skip a replica with the master's lost data, because it is about to replace the master.
    for (const replica of replicas.filter(({ response, isHolder }) => response !== null && !isHolder)) {
      const hold = holdOf(replica, group);
      if (hold?.kind !== 'ahead' || !master.isAlive) continue;
      yield {
        code,
        severity: 'at-risk',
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
        commands: joinSteps(
          'Copy the keys that you need to the master.',
          replica,
          master,
          context.adviceWriter,
        ),
        explains: effectsAt([replica], 'disagreement', 'split-brain'),
      };
    }
  }
}

function joinSteps(precaution: string, server: Server, master: Server, adviceWriter: AdviceWriter): Step[] {
  if (isMaster(master).value !== true) return [advice(precaution)];
  const { host, port } = splitAddress(master.address);
  const warning = `To make it a replica of ${master.address}, which loses every key that only ${server.address} has:`;
  return [advice(precaution), ...adviceWriter.discard(warning, server, 'REPLICAOF', host, port)];
}

function* strangers(context: AssessmentContext): Iterable<Observation> {
  const { adviceWriter } = context;
  for (const group of sentinelGroups(context)) {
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
        code,
        severity: 'advice',
        members: [address],
        reason: `The sentinels of ${name} neither reconfigure nor promote it, because ${reason}.${exception}`,
        evidence: [
          fact(server, `${address} is a replica of ${name}`, kind === 'unknown' ? null : false, reason),
        ],
      } as const;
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
}

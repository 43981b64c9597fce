/**
 * Whether one dataset has all acknowledged writes of another. Sentinels, replicas, backups and migrations all ask here. Pure.
 * **Only `contains` permits a destructive step without consent or a saved copy.**
 *
 * Labels can only rule that result out, because a clone and a rolled-back volume have the label of the original. The evidence for it is a
 * shared replication history that reaches the other dataset's last write, or an election in a running durable group. Key names and key
 * counts are no evidence, because a rolled-back group reaches the same ones again with other writes.
 */
import { groupOfStoredTerm, parseStoredTerm } from '../../failover/durable/history-position.js';
import { compareTerms, isForcedSince, NO_TERM } from '../../failover/durable/term.js';
import { sharedPoint } from './histories.js';
import {
  shortId,
  type DatasetFacts,
  type DatasetIdentity,
  type DatasetLabel,
  type ShardPosition,
} from './identity.js';

interface Dataset {
  readonly label: DatasetLabel | null;
  readonly shards: readonly DatasetFacts[];
}

export type Relation = 'contains' | 'lacks-writes' | 'unrelated' | 'unknown';

export interface Comparison {
  readonly relation: Relation;
  /** A clause about the candidate, which it calls "it", as in `The source is refused, because ${reason}.` */
  readonly reason: string;
}

const CONTAINS: Comparison = {
  relation: 'contains',
  reason: 'its replication history includes the last write',
};

const SAME_PROCESS: Comparison = { relation: 'contains', reason: 'its master has run ever since' };

const ELECTED: Comparison = { relation: 'contains', reason: 'it was elected with all acknowledged writes' };

/** {@link compareDatasets} for two servers of one replication group. */
export function compareServers(candidate: DatasetFacts, known: DatasetFacts): Comparison {
  return compareDatasets({ label: null, shards: [candidate] }, { label: null, shards: [known] });
}

/** How `candidate` relates to `known`, for example a running group to its last backup. */
export function compareDatasets(candidate: Dataset, known: Dataset): Comparison {
  const [candidateLabel, other] = [candidate.label, known.label];
  if (candidateLabel !== null && other !== null && candidateLabel.id !== other.id)
    return ofOtherDataset(candidateLabel, other);
  const positions = comparePositions(candidate, known);
  // A dataset without a label predates the first label.
  if (candidateLabel === null || candidateLabel.branch.base === (other?.branch.base ?? candidateLabel.id))
    return positions;
  if (positions.relation === 'lacks-writes') return positions;
  if (other === null) return unknown('it has been restored or separated');
  return candidateLabel.branch.number > other.branch.number
    ? lacks('a restore has replaced its data since')
    : lacks('it is from before a restore');
}

/**
 * Whether `candidate` has the roles that were given to `known`, such as owning a backup location. Roles survive a restore and
 * `accept-loss`, and a separated clone does not inherit them. Null if one has no label; only `contains` shows it then.
 */
export function isSameGroup(candidate: DatasetIdentity, known: DatasetIdentity): boolean | null {
  return candidate.label === null || known.label === null ? null : candidate.label.id === known.label.id;
}

function ofOtherDataset(candidateLabel: DatasetLabel, other: DatasetLabel): Comparison {
  const [candidateId, otherId] = [shortId(candidateLabel.id), shortId(other.id)];
  const isClone =
    candidateLabel.branch.cause === 'separate' && candidateLabel.branch.origin?.dataset === other.id;
  const reason = isClone
    ? `it is dataset ${candidateId}, a clone that was separated from ${otherId}`
    : `it is dataset ${candidateId}, and not ${otherId}`;
  return { relation: 'unrelated', reason };
}

function comparePositions(candidate: Dataset, known: Dataset): Comparison {
  if (known.shards.length === 0 || candidate.shards.length === 0) return unknown('no position is known');
  // On one branch of a group, slots only ever move together with their keys.
  const movesKeys = candidate.label !== null && candidate.label.branch.id === known.label?.branch.id;
  const results = known.shards.flatMap((shard) => {
    const byHistories = compareShard(candidate.shards, shard, movesKeys);
    if (byHistories?.relation === 'contains') return byHistories;
    return compareByTerms(candidate.shards[0].term, shard.term) ?? byHistories ?? [];
  });
  if (results.length === 0) return unknown('it has none of the former shards');
  return (
    results.find(({ relation }) => relation === 'lacks-writes') ??
    results.find(({ relation }) => relation !== 'contains') ??
    CONTAINS
  );
}

/** Null unless both are servers of durable groups. A history may then end with writes that were never acknowledged. */
function compareByTerms(candidate: string | undefined, known: string | undefined): Comparison | null {
  const [candidateGroup, group] = [candidate, known].map(groupOfStoredTerm);
  if (candidateGroup === null || group === null) return null;
  if (candidateGroup !== group) return { relation: 'unrelated', reason: 'it is of another durable group' };
  const [candidateTerm, knownTerm] = [candidate, known].map((term) => parseStoredTerm(term, group));
  const order = compareTerms(knownTerm, candidateTerm);
  if (order > 0) return lacks('it is of an earlier term');
  if (isForcedSince(knownTerm, candidateTerm)) return lacks('an operator has forced a master since');
  // Operators may have forced two masters that knew nothing of each other, and their terms then look like elected ones.
  return order < 0 && isForcedSince(NO_TERM, knownTerm)
    ? unknown('an operator has forced a master')
    : ELECTED;
}

/** Null for a shard that had no data, or has moved its keys to the others and was removed. */
function compareShard(
  candidates: readonly DatasetFacts[],
  known: DatasetFacts,
  movesKeys: boolean,
): Comparison | null {
  if (known.slots?.length === 0 && known.keyCount === 0) return null;
  const successors = candidates.filter(({ histories }) => sharedPoint(known.histories, histories) !== null);
  const haveMoved = movesKeys && known.slots !== null && hasSlots(candidates, known);
  if (successors.length === 0) {
    // A master that has been a replica meanwhile shows a second history.
    const same = candidates.filter(({ runId, histories }) => runId === known.runId && histories.length === 1);
    if (known.runId && same.length > 0 && hasSlots(same, known)) return SAME_PROCESS;
    const isRemoved =
      known.durableGroup !== undefined &&
      candidates.every(
        ({ durableGroup }) => durableGroup !== undefined && durableGroup !== known.durableGroup,
      );
    return haveMoved && isRemoved ? null : withoutSharedHistory(candidates, known);
  }
  // A replica that has become the master of another shard keeps the history too.
  const results = successors.map((successor) => compareHistories(successor, known));
  const complete = successors.filter((_, index) => results[index].relation === 'contains');
  if (complete.length === 0) return results[0];
  if (haveMoved || hasSlots(complete, known)) return CONTAINS;
  return unknown('slots have left their shard, and nothing shows that their keys have arrived at another');
}

function withoutSharedHistory(candidates: readonly DatasetFacts[], known: DatasetFacts): Comparison {
  // An AOF whose commands leave no keys shows that they were deleted.
  if (
    (known.keyCount ?? 0) > 0 &&
    candidates.every(({ keyCount, loaded }) => keyCount === 0 && loaded !== 'log')
  )
    return lacks('it is empty, and has another replication history');
  // A later process without an earlier history has only what it has loaded, and its own writes.
  const [{ loaded, histories }] = candidates;
  if (known.runId !== undefined && histories.length === 1) {
    if (loaded === 'nothing') return lacks('it has started without data');
    if (loaded === 'snapshot' && known.wasStreaming === true)
      return lacks('it has loaded a snapshot from before the replication began');
  }
  const areHistoriesKnown = [known, ...candidates].every(({ histories }) => histories.length > 0);
  // Servers forget old histories, and stock servers keep none in an AOF. So this does not show that the two are unrelated.
  return unknown(
    areHistoriesKnown ? 'it shows no common replication history' : 'a replication id is not known',
  );
}

function compareHistories(candidate: ShardPosition, known: ShardPosition): Comparison {
  const { histories, writesEnd } = known;
  const shared = sharedPoint(histories, candidate.histories);
  const index = histories.findIndex(({ replid }) => replid === writesEnd?.replid);
  if (shared === null || writesEnd === null || index === -1)
    return unknown('the replication offsets have not counted all writes');
  if (shared.localIndex < index) return CONTAINS;
  if (shared.localIndex > index) return lacks('it has left the replication history before the last write');
  const missingBytes = writesEnd.end - 1 - shared.offset;
  return missingBytes > 0
    ? lacks(`it lacks the last ${missingBytes} bytes of the replication stream`)
    : CONTAINS;
}

/** Whether these shards together have all slots of another. A server outside a cluster has all keys. */
function hasSlots(shards: readonly ShardPosition[], { slots }: ShardPosition): boolean {
  if (shards.some((shard) => shard.slots === null)) return true;
  if (slots === null) return false;
  const ranges = shards.flatMap((shard) => shard.slots ?? []).sort(([a], [b]) => a - b);
  return slots.every(
    ([first, last]) =>
      ranges.reduce((next, [from, to]) => (from <= next && next <= to ? to + 1 : next), first) > last,
  );
}

function lacks(reason: string): Comparison {
  return { relation: 'lacks-writes', reason };
}

function unknown(reason: string): Comparison {
  return { relation: 'unknown', reason };
}

/**
 * Whether a durable group is ready for the loss of its master: whether a replica can take over with all acknowledged writes, and what is
 * missing if not. SENTINEL RANKING, SENTINEL CKQUORUM and the log report it.
 *
 * The servers decide about each promotion themselves. This is only one sentinel's view.
 */
import { describeRefusal, type Ranking } from '../../failover/replica-ranking.js';
import type { DurableReport } from '../instances/durable-mode-info.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Replica } from '../instances/replica.js';

export interface DurableReadiness {
  /** A replica could take over now, and no acknowledged write would be lost. */
  readonly isSafe: boolean;
  /** What prevents a safe failover now, and what would after the loss of one more server. */
  readonly remarks: readonly string[];
}

/** Null for a non-durable group. */
export function durableReadiness(
  master: MonitoredMaster,
  { ranked, refused }: Ranking,
): DurableReadiness | null {
  if (!master.isDurable) return null;
  const remarks: string[] = [];
  const { answers, needed } = countResponders(master);
  if (answers < needed) remarks.push(describeRefusal({ kind: 'too-few-members', answers, needed }));
  for (const { replica, refusal } of refused) {
    const more =
      refusal.kind === 'priority-zero' ? ', so nobody can take over while only it has the last write' : '';
    remarks.push(`${replica.name}: ${describeRefusal(refusal)}${more}`);
  }
  const known = membersOf(master).filter((server) => server !== master).length;
  const unknown = latestReport(master).members - 1 - known;
  if (unknown > 0) remarks.push(`${unknown} members are not known to this sentinel`);
  const stock = [...master.peers.values()].filter(({ protocol }) => protocol === 'stock').length;
  if (stock > 0) remarks.push(`${stock} stock sentinels, which may need several attempts for a failover`);
  return { isSafe: answers >= needed && ranked.length > 0, remarks };
}

/** The ranking with all replicas refused if too few members respond, because the servers would refuse each of them. */
export function rankingIfQuorumResponds(master: MonitoredMaster, ranking: Ranking): Ranking {
  if (!master.isDurable) return ranking;
  const { answers, needed } = countResponders(master);
  if (answers >= needed) return ranking;
  const refusal = { kind: 'too-few-members', answers, needed } as const;
  return {
    ranked: [],
    refused: [...ranking.ranked.map((replica) => ({ replica, refusal })), ...ranking.refused],
  };
}

export function hasEnoughResponders(master: MonitoredMaster): boolean {
  const { answers, needed } = countResponders(master);
  return answers >= needed;
}

function countResponders(master: MonitoredMaster): { readonly answers: number; readonly needed: number } {
  // A master that has been replaced, or has lost its members, responds to a candidate as well. A dead one does not.
  const responding = membersOf(master).filter(
    (server) => server.link.isUp && (server === master ? server.suspected : !server.suspected),
  );
  return { answers: responding.length, needed: Math.max(1, latestReport(master).votesNeeded) };
}

function serversOf(master: MonitoredMaster): (MonitoredMaster | Replica)[] {
  return [master, ...master.replicas.values()].filter((server) => !master.isStranger(server));
}

function membersOf(master: MonitoredMaster): (MonitoredMaster | Replica)[] {
  return serversOf(master).filter(({ durable }) => durable?.isMember === true);
}

export function describeReadiness({ isSafe, remarks }: DurableReadiness): string {
  const consequence = isSafe
    ? 'A failover now would keep all acknowledged writes'
    : 'A failover now is not possible without the loss of acknowledged writes';
  return remarks.length === 0 ? consequence : `${consequence} (${remarks.join('; ')})`;
}

/** The report of the server with the latest record of the group. */
function latestReport(master: MonitoredMaster): Pick<DurableReport, 'members' | 'votesNeeded'> {
  let latest: MonitoredMaster | Replica | null = null;
  for (const server of serversOf(master)) {
    if (hasLaterRecord(server, latest)) latest = server;
  }
  return latest?.durable ?? UNKNOWN_GROUP;
}

/** The members also change within a term, and in that case the newer INFO decides which record is later. */
function hasLaterRecord(a: MonitoredMaster | Replica, b: MonitoredMaster | Replica | null): boolean {
  if (a.durable === null || a.durable.members === 0) return false;
  if (b === null || b.durable === null) return true;
  if (a.durable.term !== b.durable.term) return a.durable.term > b.durable.term;
  return (a.infoAsOfMs ?? 0) > (b.infoAsOfMs ?? 0);
}

const UNKNOWN_GROUP = { members: 0, votesNeeded: 1 };

/** How long the readiness must stay the same before it is logged. During a start it changes with each reply. */
const STEADY_MS = 1000;

/** Decides when a group's failover readiness is worth a line in the log. */
export class ReadinessLog {
  #logged = '';
  #latest = '';
  #latestSinceMs = 0;

  /** Returns the text to log; null if there is nothing new. */
  update(text: string, nowMs: number): string | null {
    if (text !== this.#latest) {
      this.#latest = text;
      this.#latestSinceMs = nowMs;
    }
    if (text === this.#logged || nowMs < this.#latestSinceMs + STEADY_MS) return null;
    this.#logged = text;
    return text;
  }
}

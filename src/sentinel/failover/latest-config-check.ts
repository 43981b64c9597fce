/**
 * Queries the other sentinels whether this sentinel's configuration is the latest one, when a replaced master is back and reports the role
 * master. Its correction then need not wait for hellos (replica-role-corrections.ts), so it accepts no writes meanwhile.
 *
 * The query is SENTINEL MASTER, which stock sentinels support too. Unlike a hello, the reply also shows a failover that is under way. Every
 * elected leader has the votes of a majority, so a majority without a newer configuration excludes one.
 */
import type { Reply } from '../../client/reply.js';
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import { NO_DISCLOSURE } from '../configuration/persistent-state.js';
import { isAddress } from '../instances/address.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Replica } from '../instances/replica.js';

/** How long a majority's confirmation waits for the other replies, because one sentinel alone can force a failover. */
const REPLY_TIMEOUT_MS = 100;
/** How long the peers' replies stay valid. */
const VALID_MS = 500;

type Opinion = 'same' | 'newer' | 'unknown';

interface Round {
  readonly requestedAtMs: number;
  readonly epoch: Epoch;
  readonly requestCount: number;
  readonly opinions: Opinion[];
}

export class LatestConfigCheck {
  readonly #rounds = new WeakMap<Replica, Round>();

  /** @param onConfirmed called when a reply has made {@link confirmedFromMs} earlier */
  constructor(private readonly onConfirmed: (replica: Replica) => void) {}

  /** Queries the peers if a confirmation would let this server be corrected immediately, unless they have just been queried. */
  request(replica: Replica, nowMs: number): void {
    if (!isReturnedMaster(replica) || this.#validRound(replica, nowMs) !== null) return;
    const { master } = replica;
    const peers = [...master.peers.values()].filter(({ elector }) => elector.reachable);
    const round: Round = {
      requestedAtMs: nowMs,
      epoch: master.configEpoch,
      requestCount: peers.length,
      opinions: [],
    };
    this.#rounds.set(replica, round);
    for (const peer of peers) {
      peer.send('SENTINEL', ['MASTER', master.name], NO_DISCLOSURE, (reply) => {
        round.opinions.push(opinionOf(reply, master));
        if (isConfirmed(round, master)) this.onConfirmed(replica);
      });
    }
  }

  /** From when the configuration counts as confirmed for the correction of this server; null if it does not. */
  confirmedFromMs(replica: Replica, nowMs: number): number | null {
    const round = isReturnedMaster(replica) ? this.#validRound(replica, nowMs) : null;
    if (round === null || !isConfirmed(round, replica.master)) return null;
    return round.requestedAtMs + (round.opinions.length < round.requestCount ? REPLY_TIMEOUT_MS : 0);
  }

  #validRound(replica: Replica, nowMs: number): Round | null {
    const round = this.#rounds.get(replica);
    return round?.epoch === replica.master.configEpoch && nowMs < round.requestedAtMs + VALID_MS
      ? round
      : null;
  }
}

/** Whether a replica is a replaced master that is back and needs a confirmation. In a durable group the servers' terms decide instead. */
function isReturnedMaster({
  master,
  isFormerMaster,
  recordName,
  reportedRole,
  lastCorrectedMs,
}: Replica): boolean {
  if (!master.expectsReturns || reportedRole !== 'master') return false;
  if (!isFormerMaster && master.history.records.get(recordName)?.past !== 'replaced') return false;
  return lastCorrectedMs === null && !master.failoverInProgress && !master.isDurable;
}

function isConfirmed({ opinions }: Round, { peers }: MonitoredMaster): boolean {
  const agreeing = 1 + opinions.filter((opinion) => opinion === 'same').length;
  return agreeing >= majorityOf(1 + peers.size) && !opinions.includes('newer');
}

function opinionOf(reply: Reply, master: MonitoredMaster): Opinion {
  if (!Array.isArray(reply)) return 'unknown';
  const field = (name: string): string => {
    const value = reply[reply.findIndex((each, at) => at % 2 === 0 && each === name) + 1];
    return typeof value === 'string' ? value : '';
  };
  const epoch = parseEpoch(field('config-epoch'));
  if (epoch === null || epoch < master.configEpoch) return 'unknown';
  if (epoch > master.configEpoch) return 'newer';
  const isSameMaster = isAddress(master.address, field('ip'), Number(field('port')));
  // The leader of the last failover shows the old address until it has reconfigured the replicas.
  return isSameMaster === field('flags').includes('failover_in_progress') ? 'newer' : 'same';
}

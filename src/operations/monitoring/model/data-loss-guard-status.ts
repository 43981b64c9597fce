/** Reads what the data-loss guards of sentinels and servers report. Pure. */
import { addressIn, type Fields } from '../../../client/printable-text.js';
import type { SentinelView } from '../reading/instance-responses.js';
import { isGettingData } from './replica-ranking-inputs.js';
import { isVedette, type Candidate, type Group, type Hold, type Server } from './topology.js';

const HOLD_KINDS: readonly Hold['kind'][] = ['stale', 'ahead', 'foreign', 'unknown'];

/** A sentinel's verdict against a server; null without one, or if the server has restarted or synchronized since. */
export function holdAt(view: SentinelView, server: Server, master: Server): Hold | null {
  const fields = view.replicas.find((each) => addressIn(each) === server.address);
  const kind = HOLD_KINDS.find((each) => each === fields?.get('history'));
  if (fields === undefined || kind === undefined || isOutdated(fields, server, master)) return null;
  return { kind, reason: fields.get('history-reason') ?? '' };
}

function isOutdated(fields: Fields, { response, info }: Server, master: Server): boolean {
  if (response === null) return false;
  const isSynchronized =
    info.get('master_link_status') === 'up' && info.get('master_replid') === master.info.get('master_replid');
  return fields.get('runid') !== response.id || (isSynchronized && fields.get('master-link-status') !== 'ok');
}

/** The addresses of the servers that have data which the master has lost, according to a sentinel. */
export function holdersAt({ fields }: SentinelView): string[] {
  return fields.get('history-holders')?.split(',') ?? [];
}

export function hasLostData({ replicas }: Pick<Group, 'replicas'>): boolean {
  return replicas.some(({ isHolder }) => isHolder);
}

/** Whether a server checks its master before a full resynchronization. The replicas of members do so whatever the setting is. */
export function isGuarded({ info }: Server): boolean {
  return info.get('data_loss_guards') === 'yes' || info.has('empty_master');
}

/** The replica has never had its master's data, and refuses a promotion for that reason. */
export function lacksDataset({ facts }: Candidate): boolean {
  return facts.isUnsynchronized === true;
}

/**
 * Whether a replica may take over if it refuses its master. Otherwise it follows that master after a while.
 * Stock sentinels act only on the replica's request, which they may reject.
 */
export function failsOverOnRefusal({ replicas, electors, voters }: Group): boolean {
  return !replicas.every(isBarred) && (electors !== 'sentinels' || voters.some(isVedette));
}

/** Whether a replica's settings keep it from taking over. A replica without a dataset reports priority 0 whatever they are. */
function isBarred(replica: Candidate): boolean {
  const { response, facts, info } = replica;
  if (response?.cluster?.myself.flags.has('nofailover') === true) return true;
  return facts.priority === 0 && !info.has('replica_dataset') && !isGettingData(replica);
}

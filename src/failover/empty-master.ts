/**
 * Whether a replica keeps its data instead of copying those of a master that has come back empty. Pure.
 *
 * A master without persistence has no data after a restart, and neither has one whose disk was replaced. Its replicas hold
 * what it has lost. A server that starts without data begins a dataset with a new id, which its replicas take over. FLUSHALL
 * keeps the id, so a replica that missed it sees the same dataset.
 */

/** What a master says about its dataset. */
export interface DatasetOrigin {
  /** The run id of the process. */
  readonly process: string;
  readonly replicationId: string;
  /**
   * `empty`: the dataset began without any data a short time ago, or nobody has written to it. `copied`: the master has taken
   * it from another server. `restored`: the master has loaded the replica's history, or a backup. `kept`: any other case.
   */
  readonly state: 'empty' | 'kept' | 'copied' | 'restored';
  /** The id of the dataset; null from a release that does not know it. */
  readonly dataset: string | null;
}

/** The dataset of a replica that came from its master. */
export interface HeldDataset {
  /** The master's process with which it was last synchronised; null: none since this server started. */
  readonly process: string | null;
  readonly replicationId: string;
  readonly dataset: string;
  /** The replica has refused this master since it was last synchronised. */
  readonly hasRefused: boolean;
}

export function hasLostData(master: DatasetOrigin, held: HeldDataset): boolean {
  if (master.state === 'copied' || master.state === 'restored') return false;
  const isSame =
    master.dataset === held.dataset ||
    master.process === held.process ||
    master.replicationId === held.replicationId;
  // Neither new writes nor another start bring the lost data back.
  return !isSame && (master.state === 'empty' || held.hasRefused);
}

const ID = /^[0-9a-f]{40}$/;

export function isDatasetId(text: unknown): text is string {
  return typeof text === 'string' && ID.test(text);
}

/** What a replica says about itself when it asks for the origin. */
export interface OriginQuestion {
  readonly replicationId: string;
  readonly offset: number;
  /** The replica's run id; null from a release that reads neither the id of a dataset nor the state `restored`. */
  readonly process: string | null;
}

export function formatQuestion({ replicationId, offset, process }: OriginQuestion): string {
  return `${replicationId}:${offset}${process === null ? '' : `:${process}`}`;
}

export function parseQuestion(text: string): OriginQuestion {
  const [replicationId = '', offset = '', process = ''] = text.split(':');
  return { replicationId, offset: Number(offset), process: ID.test(process) ? process : null };
}

/** The text in which a master answers its replicas. */
export function formatOrigin({ process, replicationId, state, dataset }: DatasetOrigin): string {
  return `${process} ${replicationId} ${state}${dataset === null ? '' : ` ${dataset}`}`;
}

/** Null for any text that {@link formatOrigin} does not write. */
export function parseOrigin(text: string): DatasetOrigin | null {
  const [process = '', replicationId = '', state, ...rest] = text.split(' ');
  const dataset = rest.at(0) ?? null;
  if (!ID.test(process) || !ID.test(replicationId) || rest.length > 1) return null;
  if (dataset !== null && !isDatasetId(dataset)) return null;
  if (state !== 'empty' && state !== 'kept' && state !== 'copied' && state !== 'restored') return null;
  return { process, replicationId, state, dataset };
}

/** What a verdict assumes without having checked it. */
import type { Peer } from './topology.js';

/** Something that this program could not find out. */
export interface Doubt {
  /** A clause that continues "It could not be checked". */
  readonly text: string;
  readonly members: readonly Peer[];
  /** Whether the verdict depends on this doubt. */
  readonly isDecisive: boolean;
  /** The dry run was allowed, but the group has changed since. */
  readonly isOutdated?: boolean;
}

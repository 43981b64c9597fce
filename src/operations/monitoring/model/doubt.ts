/** What a verdict assumes without having checked it. */
import type { Peer } from './topology.js';

/** Something that this program could not find out. */
export interface Doubt {
  /** A clause that continues "It could not be checked". */
  readonly text: string;
  readonly members: readonly Peer[];
  /** Whether the verdict depends on this doubt. */
  readonly isDecisive: boolean;
  /** Why a later check may resolve this doubt, as a sentence. Absent if this program lacks access. */
  readonly transientReason?: string;
}

/**
 * Whether a group that has formed from empty servers still yields to a replica with the data of another one. Servers that have lost their
 * disks together cannot tell that from a first start.
 *
 * The rule is that of a restarted master (failover/restart-window.ts): the older data win within the window, and for as long as
 * the new group has had no write. It is the only case in which a group gives up acknowledged writes by itself, and its servers save them.
 */
import { isWithinWindow } from '../restart-window.js';
import type { GroupRecord } from './membership-record.js';
import { hasFormed } from './quorum.js';
import type { TimedFacts } from './server-facts.js';
import type { VoterStatus } from './voter-status.js';

export class EmptyStart {
  #start: { readonly group: string; readonly atMs: number; readonly changeCount: number } | null = null;

  /**
   * Records the start of a term in a group that may never have had data. A group whose keys were all deleted or have expired does not count.
   * @param isFounding otherwise this server was elected, as after another restart
   */
  onLeading(
    { nowMs, facts: { isEmpty, changeCount } }: TimedFacts,
    { group }: GroupRecord,
    isFounding: boolean,
  ): void {
    if (isEmpty && changeCount !== undefined && (isFounding || changeCount === 0))
      this.#start = { group, atMs: nowMs, changeCount };
  }

  /** @param record that of the group which this server leads */
  yieldsTo({ nowMs, facts }: TimedFacts, record: GroupRecord, replica: VoterStatus): boolean {
    const start = this.#start;
    if (start?.group !== record.group || replica.isEmpty === true) return false;
    if (replica.record === null || replica.record.group === record.group || !hasFormed(replica.record))
      return false;
    return isWithinWindow(nowMs - start.atMs, facts.changeCount !== start.changeCount);
  }
}

/**
 * A master's knowledge of its witnesses, from their responses to its polls.
 *
 * A witness votes as long as the record names it, even when it is no longer configured. Otherwise a master that it has elected could commit
 * no record, not even the one that replaces the witness.
 */
import { hasAddress, isSameAddress } from './addresses.js';
import type { VoterStatus } from './voter-status.js';
import {
  compareRecords,
  witnessesIn,
  type GroupMember,
  type GroupRecord,
  type MemberAddress,
} from './membership-record.js';
import type { PollResponse, MemberPoll } from './member-poll.js';
import { compareTerms, type MemberId } from './term.js';

export class WitnessTracker {
  /** The addresses of the configured witness and of the recorded ones. */
  addresses: readonly MemberAddress[] = [];
  #configured: MemberAddress | null = null;
  /** The last response from each witness address, unless that witness has missed a poll since. */
  #responses: readonly PollResponse[] = [];

  get responsiveAddresses(): MemberAddress[] {
    return this.#responses.map(({ address }) => address);
  }

  /** Processes the witnesses' responses without waiting for the end of the poll, because writes may be waiting for them. */
  observe(record: GroupRecord, configured: MemberAddress | null, poll: MemberPoll | null): void {
    const listed = configured === null ? [] : [configured];
    this.#configured = configured;
    this.addresses = [...listed, ...witnessesIn(record).filter((each) => !hasAddress(listed, each))];
    this.#responses = this.addresses.flatMap((polled) =>
      (poll === null || poll.isAwaiting(polled) ? this.#responses : poll.responses).filter(
        ({ address, status }) => status.isWitness === true && isSameAddress(address, polled),
      ),
    );
  }

  /** The witness for the next record: the configured one, if it is present and stays a witness. */
  wanted(record: GroupRecord): GroupMember | null {
    const found = this.#following(record).find(
      ({ address, status }) =>
        this.#configured !== null && isSameAddress(address, this.#configured) && status.isLeaving !== true,
    );
    return found === undefined ? null : { id: found.status.id, ...found.address };
  }

  /** The statuses of the witnesses that follow this master. */
  responses(record: GroupRecord): VoterStatus[] {
    return this.#following(record).map(({ status }) => status);
  }

  /** The witnesses that respond, and follow this master. */
  present(record: GroupRecord): MemberId[] {
    return this.#following(record).map(({ status }) => status.id);
  }

  /** The witnesses that follow this master and have persisted this record. */
  informed(record: GroupRecord): MemberId[] {
    return this.#following(record).flatMap(({ status }) =>
      status.record !== null && compareRecords(status.record, record) === 0 ? [status.id] : [],
    );
  }

  #following({ group, term }: GroupRecord): PollResponse[] {
    return this.#responses.filter(
      ({ status }) => status.record?.group === group && compareTerms(status.promised, term) === 0,
    );
  }
}

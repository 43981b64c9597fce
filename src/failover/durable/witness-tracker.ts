/**
 * A master's knowledge of its witnesses, from their responses to its polls.
 *
 * A witness votes as long as the record names it, even when it is no longer configured. Otherwise a master that it has elected could commit
 * no record, not even the one that replaces the witness.
 */
import { hasAddress, isSameAddress } from './addresses.js';
import type { GroupAnswer } from './answer.js';
import {
  compareRecords,
  witnessesIn,
  type GroupMember,
  type GroupRecord,
  type MemberAddress,
} from './group-record.js';
import type { AddressedAnswer, Poll } from './poll.js';
import { compareTerms, type MemberId } from './term.js';

export class WitnessTracker {
  /** The addresses of the configured witness and of the recorded ones. */
  addresses: readonly MemberAddress[] = [];
  #configured: MemberAddress | null = null;
  /** The last response from each witness address, unless that witness has missed a poll since. */
  #answers: readonly AddressedAnswer[] = [];

  get responsiveAddresses(): MemberAddress[] {
    return this.#answers.map(({ address }) => address);
  }

  /** Processes the witnesses' responses without waiting for the end of the poll, because writes may be waiting for them. */
  observe(record: GroupRecord, configured: MemberAddress | null, poll: Poll | null): void {
    const listed = configured === null ? [] : [configured];
    this.#configured = configured;
    this.addresses = [...listed, ...witnessesIn(record).filter((each) => !hasAddress(listed, each))];
    this.#answers = this.addresses.flatMap((asked) =>
      (poll === null || poll.isAwaiting(asked) ? this.#answers : poll.answers).filter(
        ({ address, answer }) => answer.isWitness === true && isSameAddress(address, asked),
      ),
    );
  }

  /** The witness for the next record: the configured one, if it is present and stays a witness. */
  wanted(record: GroupRecord): GroupMember | null {
    const found = this.#following(record).find(
      ({ address, answer }) =>
        this.#configured !== null && isSameAddress(address, this.#configured) && answer.isLeaving !== true,
    );
    return found === undefined ? null : { id: found.answer.id, ...found.address };
  }

  /** The statuses of the witnesses that follow this master. */
  answers(record: GroupRecord): GroupAnswer[] {
    return this.#following(record).map(({ answer }) => answer);
  }

  /** The witnesses that respond, and follow this master. */
  present(record: GroupRecord): MemberId[] {
    return this.#following(record).map(({ answer }) => answer.id);
  }

  /** The witnesses that follow this master and have persisted this record. */
  informed(record: GroupRecord): MemberId[] {
    return this.#following(record).flatMap(({ answer }) =>
      answer.record !== null && compareRecords(answer.record, record) === 0 ? [answer.id] : [],
    );
  }

  #following({ group, term }: GroupRecord): AddressedAnswer[] {
    return this.#answers.filter(
      ({ answer }) => answer.record?.group === group && compareTerms(answer.promised, term) === 0,
    );
  }
}

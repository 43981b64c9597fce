/** One request to several members of a durable group, and their responses. */
import type { VoterStatus } from './voter-status.js';
import { formatAddress, type GroupRecord, type MemberAddress } from './membership-record.js';
import { invariant } from './invariant.js';
import type { PollResult, StepContext } from './state-machine-types.js';
import { NO_TERM, type Term } from './term.js';
import { RESPONSE_TIMEOUT_MS, STALL_MS } from './timeouts.js';

export interface PollResponse {
  readonly address: MemberAddress;
  readonly status: VoterStatus;
  /** The IP address to which the connection has led. */
  readonly peerHost?: string;
}

/** The members that may have to write to disk before they respond. */
export interface PendingWrites {
  readonly addresses: readonly MemberAddress[];
  readonly timeoutMs?: number;
}

export class MemberPoll {
  readonly responses: PollResponse[] = [];
  readonly refusing: MemberAddress[] = [];
  /** The number of addresses that have refused, or could not be reached. */
  failures = 0;
  /** The time until the first response; null before it, and if members had to write to disk first. */
  firstResponseMs: number | null = null;
  /** The deadline of each outstanding response, by address. */
  readonly #awaited: Map<string, number>;
  #isExtended = false;
  #repeatMs = Infinity;
  /** The addresses that have failed, and when they are polled again. */
  #repetition: { readonly addresses: MemberAddress[]; readonly atMs: number } | null = null;
  readonly #repeatedAtMs = new Map<string, number>();

  constructor(
    readonly id: number,
    addresses: readonly MemberAddress[],
    private readonly startMs: number,
    private readonly writes: PendingWrites,
    usualResponseMs: number,
  ) {
    const deadlineMs = startMs + timeoutMsAfter(usualResponseMs);
    this.#awaited = new Map(addresses.map((address) => [formatAddress(address), deadlineMs]));
    const savedMs = Math.max(deadlineMs, startMs + (writes.timeoutMs ?? STALL_MS));
    for (const address of writes.addresses) this.#awaited.set(formatAddress(address), savedMs);
  }

  /**
   * Extends the timeout of a pre-vote that cannot succeed without a response: it waits longer for the first response, and twice that
   * response's time for the others.
   * @param repeatMs until the first response, an address that has failed is polled again after this time, because its server may be
   * starting
   */
  awaitFirstResponse(repeatMs = Infinity): void {
    invariant(this.writes.addresses.length === 0, 'a request for a promise is not repeated');
    this.#isExtended = true;
    this.#repeatMs = repeatMs;
    this.#waitUpTo(STALL_MS);
  }

  #waitUpTo(timeoutMs: number): void {
    for (const address of this.#awaited.keys())
      this.#awaited.set(address, this.#requestedAtMs(address) + timeoutMs);
  }

  #requestedAtMs(address: string): number {
    return this.#repeatedAtMs.get(address) ?? this.startMs;
  }

  /** Returns the addresses to poll again now. */
  repeat(nowMs: number): readonly MemberAddress[] {
    const repetition = this.#repetition;
    if (repetition === null || nowMs < repetition.atMs) return [];
    this.#repetition = null;
    for (const address of repetition.addresses.map(formatAddress)) {
      this.#repeatedAtMs.set(address, nowMs);
      this.#awaited.set(address, this.startMs + STALL_MS);
    }
    return repetition.addresses;
  }

  get isComplete(): boolean {
    return this.#awaited.size === 0;
  }

  isAwaiting(address: MemberAddress): boolean {
    return this.#awaited.has(formatAddress(address));
  }

  get wakeAtMs(): number {
    if (this.isComplete) return Infinity;
    return [...this.#awaited.values()].reduce((a, b) => Math.min(a, b), this.#repetition?.atMs ?? Infinity);
  }

  onResponse(nowMs: number, address: MemberAddress, result: PollResult, peerHost?: string): void {
    if (!this.#awaited.delete(formatAddress(address))) return;
    if (typeof result === 'string') this.failures++;
    else this.responses.push({ address, status: result, peerHost });
    if (result === 'refused') this.refusing.push(address);
    if (this.responses.length === 0)
      (this.#repetition ??= { addresses: [], atMs: nowMs + this.#repeatMs }).addresses.push(address);
    if (typeof result === 'string' || this.responses.length > 1) return;
    const responseMs = nowMs - this.#requestedAtMs(formatAddress(address));
    this.#repetition = null;
    if (this.writes.addresses.length === 0) this.firstResponseMs = responseMs;
    if (this.#isExtended) this.#waitUpTo(timeoutMsAfter(responseMs));
  }

  /** Stops waiting for the responses whose deadlines have passed at `nowMs`. */
  expire(nowMs = Infinity): void {
    for (const [address, deadlineMs] of this.#awaited) if (deadlineMs <= nowMs) this.#awaited.delete(address);
  }
}

/**
 * The poll timeout, scaled by an observed response time. On a busy machine or over a long distance all members are slow, and a new poll
 * would be no faster.
 */
function timeoutMsAfter(responseMs: number): number {
  return Math.min(STALL_MS, Math.max(RESPONSE_TIMEOUT_MS, 2 * responseMs));
}

/** Runs one poll at a time. Late responses to an earlier poll are ignored, because they were sent without the new promise. */
export class Poller {
  #current: MemberPoll | null = null;
  #lastId = 0;
  /** The latest {@link MemberPoll.firstResponseMs}, from which the next poll derives its timeout. */
  #usualResponseMs = 0;

  get wakeAtMs(): number {
    return this.#current?.wakeAtMs ?? Infinity;
  }

  /**
   * Starts a poll, reusing the connections of the previous one.
   * @param leading the membership record, if the poll comes from a leading master
   */
  begin(
    { nowMs, actions }: StepContext,
    addresses: readonly MemberAddress[],
    term: Term,
    writes: PendingWrites = { addresses: [] },
    leading: GroupRecord | null = null,
  ): MemberPoll {
    this.#current?.expire();
    const poll = new MemberPoll(++this.#lastId, addresses, nowMs, writes, this.#usualResponseMs);
    this.#current = poll;
    const distinct = new Map(addresses.map((address) => [formatAddress(address), address]));
    for (const address of distinct.values())
      actions.push({ do: 'ask', poll: poll.id, address, term, leading });
    return poll;
  }

  onResponse(
    { nowMs }: StepContext,
    id: number,
    address: MemberAddress,
    result: PollResult,
    peerHost?: string,
  ): void {
    if (this.#current?.id !== id) return;
    this.#current.onResponse(nowMs, address, result, peerHost);
    this.#usualResponseMs = this.#current.firstResponseMs ?? this.#usualResponseMs;
  }

  advance(step: StepContext): void {
    const poll = this.#current;
    if (poll === null || step.nowMs < poll.wakeAtMs) return;
    poll.expire(step.nowMs);
    if (poll.isComplete) return this.end(step);
    for (const address of poll.repeat(step.nowMs))
      step.actions.push({ do: 'ask', poll: poll.id, address, term: NO_TERM, leading: null });
  }

  /** Ends the poll, and closes the connections. */
  end({ actions }: StepContext): void {
    if (this.#current === null) return;
    this.#current.expire();
    this.#current = null;
    actions.push({ do: 'hang-up' });
  }
}

/**
 * Lets one member at a time make changes. Otherwise two changes of one user at two nodes of a cluster would begin with the same rules,
 * and one would undo the other. The first member that answers gives the turns.
 */
import type { Clock } from '../../platform/platform.js';
import type { Outlook } from '../decisions/outlook.js';
import type { MemberName } from '../model/member-list.js';
import type { Peers } from '../peers/peers.js';
import { hasTried } from './quorums.js';

/** A member renews its turn with each request. */
const SILENCE_MS = 3000;

export class Turns {
  /** For this member's requests. */
  isWanted = false;
  /** The members that want the turn from this one, the holder first, with the times of their last requests. */
  private readonly queue = new Map<MemberName, number>();
  private arbiter: MemberName | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly self: MemberName,
    private readonly peers: Peers,
  ) {}

  /** Notes the wish in a request, and returns whether the sender has the turn. */
  onRequest(name: MemberName, isWanted: boolean): boolean {
    const nowMs = this.clock.monotonicMs();
    if (isWanted) this.queue.set(name, nowMs);
    else this.queue.delete(name);
    for (const [other, atMs] of this.queue)
      if (other !== this.self && nowMs - atMs > SILENCE_MS) this.queue.delete(other);
    return this.queue.keys().next().value === name;
  }

  want(): void {
    this.isWanted = true;
    this.onRequest(this.self, true);
  }

  /** @param round began after {@link want} */
  isGranted(outlook: Outlook, round: number): boolean {
    const names = outlook.list.names.toSorted();
    const index = names.findIndex(
      (name) => outlook.reportOf(name) !== undefined || !hasTried(outlook, [name], round),
    );
    const arbiter = names.at(index) ?? this.self;
    const contact = outlook.contacts.get(arbiter);
    const isGranted =
      arbiter === this.self
        ? this.onRequest(arbiter, true)
        : contact?.kind === 'answered' && contact.round >= round && contact.grantsTurn === true;
    this.arbiter = isGranted ? null : arbiter;
    return isGranted;
  }

  askAgain(): void {
    if (this.arbiter !== null) this.peers.ask(this.arbiter);
  }

  release(): void {
    if (!this.isWanted) return;
    this.isWanted = false;
    this.arbiter = null;
    this.queue.delete(this.self);
    this.peers.askAll();
  }
}

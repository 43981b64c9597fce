/**
 * Asks the members of a durable group, on connections of its own, what they have and whom they follow. With a term, the
 * members promise to ignore earlier masters before they answer. A second question uses the connections of the first.
 */
import { CommandLink } from '../../client/command-link.js';
import { parseAnswer } from '../../failover/durable/answer-text.js';
import type { GroupAnswer } from '../../failover/durable/succession.js';
import { formatTerm, type Term } from '../../failover/durable/term.js';
import type { Network, Timer, Timers } from '../../platform/platform.js';

/** Members that have not answered by then count as absent. */
const TIMEOUT_MS = 500;

export interface MemberAddress {
  readonly host: string;
  readonly port: number;
}

export interface InquiryContext {
  readonly network: Network;
  readonly timers: Timers;
  /** The arguments of AUTH for other servers of the group; null without a password. */
  readonly credentials: () => readonly string[] | null;
  readonly sourceAddress: () => string;
}

export interface AddressedAnswer {
  readonly address: MemberAddress;
  readonly answer: GroupAnswer;
}

interface Asked {
  readonly address: MemberAddress;
  link: CommandLink | null;
  isAwaited: boolean;
  answer: GroupAnswer | null;
}

export class Inquiry {
  /** This server's address in the connections; empty before the first one. */
  ownHost = '';
  private readonly asked = new Map<string, Asked>();
  /** The open question. Answers to earlier ones are ignored, because they come without its promise. */
  private question: { readonly onProgress: () => void; readonly timer: Timer } | null = null;

  constructor(private readonly context: InquiryContext) {}

  /** No more answers will come. */
  get isComplete(): boolean {
    return [...this.asked.values()].every(({ isAwaited }) => !isAwaited);
  }

  get answers(): readonly AddressedAnswer[] {
    return [...this.asked.values()].flatMap(({ address, answer }) =>
      answer === null ? [] : [{ address, answer }],
    );
  }

  /** @param onProgress called after each answer, after each member that cannot be reached, and at once without members */
  ask(addresses: readonly MemberAddress[], term: Term, onProgress: () => void): void {
    this.endQuestion();
    const timer = this.context.timers.after(TIMEOUT_MS, () => {
      this.disconnect();
      onProgress();
    });
    this.question = { onProgress, timer };
    for (const address of addresses) this.askMember(this.memberAt(address), term);
    if (addresses.length === 0) onProgress();
  }

  close(): void {
    this.endQuestion();
    this.disconnect();
  }

  private endQuestion(): void {
    this.question?.timer.cancel();
    this.question = null;
    for (const member of this.asked.values()) {
      member.isAwaited = false;
      member.answer = null;
    }
  }

  private memberAt(address: MemberAddress): Asked {
    const name = `${address.host}:${address.port}`;
    const member = this.asked.get(name) ?? { address, link: null, isAwaited: false, answer: null };
    this.asked.set(name, member);
    return member;
  }

  private askMember(member: Asked, term: Term): void {
    const { question } = this;
    member.isAwaited = true;
    member.link ??= this.connect(member);
    member.link.send(['REPLCONF', 'PREPARE', formatTerm(term)], (reply) => {
      // A server that does not know the command, or refuses it, does not count.
      if (this.question === question)
        this.settle(member, typeof reply === 'string' ? parseAnswer(reply) : null);
    });
  }

  private connect(member: Asked): CommandLink {
    const { context } = this;
    const sourceAddress = context.sourceAddress();
    const link: CommandLink = new CommandLink(
      context.network,
      member.address,
      sourceAddress === '' ? {} : { sourceAddress },
      {
        onConnect: () => {
          this.ownHost = link.localAddress;
        },
        onClose: () => {
          member.link = null;
          this.settle(member, null);
        },
      },
    );
    const credentials = context.credentials();
    if (credentials !== null) link.send(['AUTH', ...credentials], null);
    return link;
  }

  private settle(member: Asked, answer: GroupAnswer | null): void {
    if (!member.isAwaited) return;
    member.isAwaited = false;
    member.answer = answer;
    this.question?.onProgress();
  }

  private disconnect(): void {
    for (const member of this.asked.values()) {
      member.isAwaited = false;
      member.link?.close();
      member.link = null;
    }
  }
}

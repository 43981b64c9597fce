/** The connections on which this server sends REPLCONF PREPARE to other members of its durable group. */
import type { CommandLink } from '../../client/command-link.js';
import { parseAnswer } from '../../failover/durable/answer.js';
import {
  formatAddress,
  formatRecord,
  type GroupRecord,
  type MemberAddress,
} from '../../failover/durable/group-record.js';
import type { AskResult } from '../../failover/durable/steps.js';
import { formatTerm, type Term } from '../../failover/durable/term.js';
import type { Server } from '../../server/server.js';
import { openPeerLink } from '../peer-link.js';

type AnswerCallback = (result: AskResult, peerHost?: string) => void;

interface MemberLink {
  readonly link: CommandLink;
  readonly waiting: AnswerCallback[];
}

export class MemberLinks {
  private readonly links = new Map<string, MemberLink>();

  constructor(private readonly server: Server) {}

  ask(address: MemberAddress, term: Term, leading: GroupRecord | null, done: AnswerCallback): void {
    const { link, waiting } = this.links.get(formatAddress(address)) ?? this.connect(address);
    waiting.push(done);
    const record = leading === null ? [] : ['LEADING', formatRecord(leading)];
    link.send(['REPLCONF', 'PREPARE', formatTerm(term), 'RULES', '2', ...record], (reply) => {
      waiting.shift()?.(
        (typeof reply === 'string' ? parseAnswer(reply) : null) ?? 'refused',
        link.remoteAddress,
      );
    });
  }

  /** The callbacks of open questions are not called. */
  close(): void {
    for (const { link } of this.links.values()) link.close();
    this.links.clear();
  }

  private connect(address: MemberAddress): MemberLink {
    const name = formatAddress(address);
    const waiting: AnswerCallback[] = [];
    const link = openPeerLink(this.server, address, () => {
      this.links.delete(name);
      for (const done of waiting) done('unreachable');
    });
    this.links.set(name, { link, waiting });
    return { link, waiting };
  }
}

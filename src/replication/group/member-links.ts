/** The connections on which this server sends REPLCONF PREPARE to other members of its durable group. */
import { CommandLink } from '../../client/command-link.js';
import { parseAnswer } from '../../failover/durable/answer.js';
import { formatAddress, type MemberAddress } from '../../failover/durable/group-record.js';
import type { AskResult } from '../../failover/durable/steps.js';
import { formatTerm, type Term } from '../../failover/durable/term.js';
import type { Server } from '../../server/server.js';

type AnswerCallback = (result: AskResult, peerHost?: string) => void;

interface MemberLink {
  readonly link: CommandLink;
  readonly waiting: AnswerCallback[];
}

export class MemberLinks {
  private readonly links = new Map<string, MemberLink>();

  constructor(private readonly server: Server) {}

  ask(address: MemberAddress, term: Term, done: AnswerCallback): void {
    const { link, waiting } = this.links.get(formatAddress(address)) ?? this.connect(address);
    waiting.push(done);
    link.send(['REPLCONF', 'PREPARE', formatTerm(term)], (reply) => {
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
    const { config, tls } = this.server;
    const { masteruser, masterauth, 'bind-source-addr': sourceAddress } = config.values;
    const name = formatAddress(address);
    const waiting: AnswerCallback[] = [];
    const link = new CommandLink(
      tls.replicationNetwork,
      address,
      sourceAddress === '' ? {} : { sourceAddress },
      {
        onConnect: () => undefined,
        onClose: () => {
          this.links.delete(name);
          for (const done of waiting) done('unreachable');
        },
      },
    );
    if (masterauth !== '') link.send(['AUTH', ...(masteruser === '' ? [] : [masteruser]), masterauth], null);
    this.links.set(name, { link, waiting });
    return { link, waiting };
  }
}

/** One server in a consistency check, as the master sees it. */
import { parseJson } from '../../base/platform/json-schemas.js';
import type { Address } from '../../base/platform/platform.js';
import type { CommandLink } from '../../client/command-link.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import type { Server } from '../../engine/server/server.js';
import { openPeerLink } from '../peer-link.js';
import { FINGERPRINT_VERSION, participationShape, UNSUPPORTED, type Participation } from './protocol.js';

export class Participant {
  /** The server's last response; null while a request is pending. */
  response: Participation | null = null;
  /** Why the server was dropped from the check; null while it takes part. */
  problem: string | null = null;
  /** The number of rounds that had to be repeated because of this server. */
  interruptions = 0;

  /** @param read returns the response of the local server */
  constructor(
    readonly name: string,
    private readonly read: (roundId: string) => Participation | null,
  ) {}

  request(roundId: string): void {
    this.response = this.read(roundId);
  }

  drop(problem: string): void {
    this.problem ??= problem;
    this.close();
  }

  close(): void {
    // The master has no connection to itself.
  }
}

export class RemoteParticipant extends Participant {
  private readonly link: CommandLink;

  constructor(
    server: Server,
    name: string,
    private readonly memberId: string,
    address: Address,
  ) {
    super(name, (roundId) => {
      this.link.send(['REPLCONF', 'FINGERPRINT', roundId], (reply) => this.onReply(reply));
      return null;
    });
    this.link = openPeerLink(server, address, () => this.drop('the master cannot reach its server'));
  }

  override close(): void {
    this.link.close();
  }

  private onReply(reply: Reply): void {
    if (reply instanceof ReplyError)
      return this.drop(
        reply.message.includes('Unrecognized REPLCONF') ? UNSUPPORTED : `it replies ${reply.message}`,
      );
    const response = typeof reply === 'string' ? parseJson(reply, participationShape) : null;
    if (response?.version !== FINGERPRINT_VERSION) this.drop('it runs a release with another kind of check');
    else if (response.state !== 'unlinked' && response.memberId !== this.memberId)
      this.drop('another server answers at its address');
    else this.response = response;
  }
}

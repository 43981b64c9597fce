/**
 * Synchronizes the ledger in the requests and responses between members. A request has the sender's digest, and its cursor in the
 * receiver's ledger. If the digests differ, the response has the changes after that cursor. So after a response the sender has all of the
 * receiver's changes.
 */
import type { LedgerPosition } from '../../instance/administration/config-changes.js';
import type { MemberName } from '../model/member-list.js';
import type { AccessReport, Report } from '../model/status-report.js';
import type { PeerResponse, PeerRequest } from '../peers/protocol.js';
import { recordedFile } from './config-file-precedence.js';
import type { ConfigLedger } from './config-ledger.js';

type LedgerRequest = Pick<PeerRequest, 'ledger' | 'position' | 'cursor'>;
type LedgerResponse = Pick<PeerResponse, 'report' | 'ledger' | 'position'>;

export class ConfigLedgerSync {
  constructor(private readonly ledger: ConfigLedger) {}

  /** @param receiver undefined if the response will not be passed to {@link handleResponse} */
  request(receiver: MemberName | undefined): LedgerRequest {
    const { ledger } = this;
    const { position } = ledger;
    if (receiver === undefined) return { position };
    return { position, ledger: ledger.digest, cursor: ledger.cursorAt(receiver) };
  }

  /** @param peer the sender, if it is authorized to get the ledger */
  respond(request: LedgerRequest, peer: MemberName | undefined, localMember: Report): LedgerResponse {
    const { ledger } = this;
    const { position, passwords } = ledger;
    // The report omits the fingerprints of `--config`, because the ledger has them.
    const report = request.position === undefined ? localMember : withAccess(localMember, { files: null });
    if (peer === undefined || request.ledger === undefined || request.position === undefined)
      return { report, position: null };
    if (request.ledger === ledger.digest) return { report, position };
    // Both ledgers have merged all of each other's changes and still differ, so all changes are sent again. A change older than a purge
    // horizon, or an edited file, can cause that.
    const haveDiverged = isAt(request.cursor, position) && isAt(ledger.cursorAt(peer), request.position);
    const changes = ledger.changesAfter(haveDiverged ? undefined : request.cursor);
    return { report, position, ledger: { changes, passwords } };
  }

  /**
   * Merges the ledger in a peer's response. Returns the peer's report, with the fingerprints of its `--config` filled in from the ledger.
   */
  handleResponse({ report, ledger: received, position = null }: LedgerResponse): Report {
    const { ledger } = this;
    const { name } = report;
    if (received !== undefined) ledger.merge(received);
    if (position !== null) ledger.moveCursor(name, position);
    return withAccess(report, { files: recordedFile(ledger, name) });
  }
}

function isAt(cursor: LedgerPosition | undefined, { run, sequence }: LedgerPosition): boolean {
  return cursor?.run === run && cursor.sequence === sequence;
}

function withAccess(report: Report, fields: Partial<AccessReport>): Report {
  return { ...report, access: report.access && { ...report.access, ...fields } };
}

/**
 * Synchronizes the ledger in the requests and responses between members. A request has the sender's digest, and its cursor in the
 * receiver's ledger. If the digests differ, the response has the changes after that cursor. So after a response the sender has all of the
 * receiver's changes.
 */
import type { Position } from '../../instance/administration/changes.js';
import type { MemberName } from '../model/member-list.js';
import type { AccessReport, Report } from '../model/report.js';
import type { PeerAnswer, PeerRequest } from '../peers/protocol.js';
import { recordedFile } from './config-files.js';
import type { Ledger } from './ledger.js';

type Question = Pick<PeerRequest, 'ledger' | 'position' | 'cursor'>;
type Answer = Pick<PeerAnswer, 'report' | 'ledger' | 'position'>;

export class LedgerExchange {
  constructor(private readonly ledger: Ledger) {}

  /** @param receiver undefined if the response will not be passed to {@link handleResponse} */
  request(receiver: MemberName | undefined): Question {
    const { ledger } = this;
    const { position } = ledger;
    if (receiver === undefined) return { position };
    return { position, ledger: ledger.digest, cursor: ledger.cursorAt(receiver) };
  }

  /** @param peer the sender, if it is authorized to get the ledger */
  answer(question: Question, fellow: MemberName | undefined, own: Report): Answer {
    const { ledger } = this;
    const { position, passwords } = ledger;
    // The report omits the fingerprints of `--config`, because the ledger has them.
    const report = question.position === undefined ? own : withAccess(own, { files: null });
    if (fellow === undefined || question.ledger === undefined || question.position === undefined)
      return { report, position: null };
    if (question.ledger === ledger.digest) return { report, position };
    // Both ledgers have merged all of each other's changes and still differ, so all changes are sent again. A change older than a purge
    // horizon, or an edited file, can cause that.
    const haveDiverged = isAt(question.cursor, position) && isAt(ledger.cursorAt(fellow), question.position);
    const changes = ledger.changesAfter(haveDiverged ? undefined : question.cursor);
    return { report, position, ledger: { changes, passwords } };
  }

  /**
   * Merges the ledger in a peer's response. Returns the peer's report, with the fingerprints of its `--config` filled in from the ledger.
   */
  take({ report, ledger: news, position = null }: Answer): Report {
    const { ledger } = this;
    const { name } = report;
    if (news !== undefined) ledger.merge(news);
    if (position !== null) ledger.moveCursor(name, position);
    return withAccess(report, { files: recordedFile(ledger, name) });
  }
}

function isAt(cursor: Position | undefined, { run, sequence }: Position): boolean {
  return cursor?.run === run && cursor.sequence === sequence;
}

function withAccess(report: Report, fields: Partial<AccessReport>): Report {
  return { ...report, access: report.access && { ...report.access, ...fields } };
}

/**
 * The ledger's share in the requests and answers of members. A request has the sender's digest, and its cursor in the receiver's ledger.
 * If the digests differ, the answer has the changes after that cursor. So a member that has got an answer has all changes of the other one.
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

  /** @param receiver undefined if the answer will not come to {@link take} */
  request(receiver: MemberName | undefined): Question {
    const { ledger } = this;
    const { position } = ledger;
    if (receiver === undefined) return { position };
    return { position, ledger: ledger.digest, cursor: ledger.cursorAt(receiver) };
  }

  /** @param fellow the sender, if it may get the ledger */
  answer(question: Question, fellow: MemberName | undefined, own: Report): Answer {
    const { ledger } = this;
    const { position, passwords } = ledger;
    // The ledger has the fingerprints of the file, so that members need not repeat them in each report.
    const report = question.position === undefined ? own : withAccess(own, { files: null });
    if (fellow === undefined || question.ledger === undefined || question.position === undefined)
      return { report, position: null };
    if (question.ledger === ledger.digest) return { report, position };
    // Each has merged all of the other, and yet they differ. A change from before a horizon, or a file that was edited, can cause that.
    const haveDiverged = isAt(question.cursor, position) && isAt(ledger.cursorAt(fellow), question.position);
    const changes = ledger.changesAfter(haveDiverged ? undefined : question.cursor);
    return { report, position, ledger: { changes, passwords } };
  }

  /** Merges the answer of a member of this group. Returns its report as this member uses it. */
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

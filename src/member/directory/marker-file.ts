/**
 * `--marker-file`: a record outside the data volume that this member has had a group. It is evidence against the founding of an empty one
 * (decisions/empty-start-guard.ts), and has no effect on a member that has its data directory.
 *
 * The member writes the id and the branch of its dataset. Any other content counts too and is left alone, because a deployment tool such as
 * the chart knows that the group has existed, but not its id.
 */
import { parseJson } from '../../base/platform/json-schemas.js';
import type { Logger } from '../../base/log/logger.js';
import type { Disk } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { originShape, shortId, type Origin } from '../../replication/dataset/identity.js';
import type { DataEvidence } from '../model/dataset-identity.js';
import { ServeError } from '../model/errors.js';
import type { MemberName } from '../model/member-list.js';
import { textIn } from './server-files.js';

const FILE_MODE = 0o644;

export class MarkerFile {
  /** The content that the file has, or that this process has failed to write; null without a file. */
  private text: string | null;
  /** What the file has shown at the start. */
  readonly evidence: DataEvidence | null;
  private readonly isForeign: boolean;

  /** @throws ServeError */
  constructor(
    private readonly disk: Disk,
    private readonly path: string,
    self: MemberName,
    private readonly log: Logger,
  ) {
    try {
      this.text = textIn(disk, path);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      throw new ServeError(
        'BAD_SETTING',
        `the marker file ${path} cannot be read: ${systemErrorText(error)}`,
      );
    }
    const origin = parseJson(this.text ?? '', originShape) ?? undefined;
    const subject = origin === undefined ? 'a group' : `dataset ${shortId(origin.dataset)}`;
    const text = `${self} has had ${subject} before, according to ${path}.`;
    this.evidence = this.text === null ? null : { kind: 'backup', text, origin };
    this.isForeign = this.text !== null && origin === undefined;
  }

  remember(origin: Origin): void {
    const text = `${JSON.stringify(origin)}\n`;
    if (this.isForeign || text === this.text) return;
    this.text = text;
    try {
      this.disk.replaceFileSync(this.path, Buffer.from(text), FILE_MODE);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      this.log.warning(`Cannot write the marker file ${this.path}: ${systemErrorText(error)}.`);
    }
  }
}

/**
 * Stores the id of the dataset that a sidecar has served, so that it recognizes its group after a restart. There is one file for each
 * configured member name, because sidecars of several groups may share a directory, and because changing the names in `--members` is an
 * operator's explicit choice.
 */
import { join } from 'node:path';
import * as v from 'valibot';
import { hex } from '../../base/platform/json-schemas.js';
import type { Disk } from '../../base/platform/platform.js';
import { isSystemError } from '../../base/platform/system-errors.js';
import type { MemberName } from '../model/member-list.js';
import { textIn } from './server-files.js';

const FILE_MODE = 0o644;

export class SidecarDatasetFile {
  constructor(
    private readonly disk: Disk,
    private readonly directory: string | undefined,
    private readonly names: readonly MemberName[],
    private readonly onFailure: (error: Error) => void,
  ) {}

  /** Null if the sidecar has not served any dataset. */
  read(): string | null {
    const texts = this.paths.map((path) => this.attempt(() => textIn(this.disk, path)?.trim()));
    return texts.find((text) => v.is(hex, text)) ?? null;
  }

  write(id: string): void {
    for (const path of this.paths)
      this.attempt(() => this.disk.replaceFileSync(path, Buffer.from(`${id}\n`), FILE_MODE));
  }

  private get paths(): string[] {
    const { directory, names } = this;
    return directory === undefined
      ? []
      : names.map((name) => join(directory, `dataset-${encodeURIComponent(name)}.txt`));
  }

  private attempt<Result>(work: () => Result): Result | undefined {
    try {
      return work();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      this.onFailure(error);
      return undefined;
    }
  }
}

/**
 * Updates the configuration file for CONFIG REWRITE, SENTINEL FLUSHCONFIG, and every change of state that a sentinel
 * must keep.
 *
 * The new text starts from the current file, so that manual edits stay. The file is replaced as a whole: after a
 * crash it has either the old or the new content. `Disk.replaceFile` ensures this even if the file is a mount point.
 */

import { modeForReplacing } from '../platform/file-modes.js';
import { textOfReplacedFile } from '../platform/in-place-file-replacement.js';
import type { Disk } from '../platform/platform.js';
import { toLowerAscii } from '../resp/ascii.js';
import { systemErrorText } from '../platform/system-errors.js';
import { rewriteConfigText } from './rewriter.js';
import type { OptionOfLine } from './rewriter.js';
import { textOfFile } from './config-file-decoding.js';
import { directiveNameOf } from './server-config.js';
import type { ConfigMode, ServerConfig } from './server-config.js';

export type WritableDisk = Pick<
  Disk,
  'readFileSync' | 'replaceFile' | 'replaceFileSync' | 'statusSync' | 'isWritableSync'
>;

/** Called with null when the file is on disk, or with the system's error text. */
export type RewriteCallback = (problem: string | null) => void;

/** First words of lines that are not in the table of directives. */
const OTHER_OPTIONS: ReadonlySet<string> = new Set(['include', 'rename-command', 'user', 'loadmodule']);

/** Lines with these aliases are replaced by lines with the name that all servers read. */
const SENTINEL_ALIASES: Readonly<Record<string, string>> = {
  'known-slave': 'known-replica',
  'primary-reboot-down-after-period': 'master-reboot-down-after-period',
};

/** The minimum number of arguments in a sentinel's line about a master. `sentinel myid x` has fewer. */
const MIN_MASTER_LINE_ARGS = 4;

/**
 * Returns the option to which a line of redis.conf or sentinel.conf belongs. For a sentinel's line this is the second
 * word and, if the line is about a master, the master's name.
 */
export function optionOfLine(mode: ConfigMode): OptionOfLine {
  return (args) => {
    const [name = '', second, third] = args;
    const directive = directiveNameOf(name);
    if (directive !== null) return directive;
    if (OTHER_OPTIONS.has(name)) return name;
    if (name !== 'sentinel') return null;
    if (mode !== 'sentinel' || second === undefined) return name;
    const option = toLowerAscii(second);
    const family = `sentinel ${SENTINEL_ALIASES[option] ?? option}`;
    return args.length < MIN_MASTER_LINE_ARGS ? family : `${family} ${third}`;
  };
}

/** `force` writes every directive, even with its default value. */
export function composeConfigText(config: ServerConfig, oldText: string, force = false): string {
  return rewriteConfigText(oldText, config.rewriteLines(), optionOfLine(config.mode), force);
}

interface OldText {
  readonly old: string;
  /** Whether the file contains only this text, and the text is on disk. */
  readonly isDurable: boolean;
  /** The reason if the file cannot be read. */
  readonly problem: string | null;
}

export class ConfigWriter {
  /** The callbacks of the write in progress, and of the next one. */
  private writing: RewriteCallback[] | null = null;
  private waiting: RewriteCallback[] = [];
  /** Whether the next write must include every directive. */
  private isForced = false;
  /**
   * The file's text may not be durable: its write failed, or another process wrote it. The next rewrite then writes
   * the file even if the text is the same.
   */
  private isWriteRequired = false;

  constructor(
    private readonly config: ServerConfig,
    private readonly disk: WritableDisk,
  ) {}

  /**
   * Rewrites the file asynchronously. When the callback reports success, the file has the configuration of this call
   * or a later one. Requests during a write share the next one.
   */
  rewrite(callback: RewriteCallback, force = false): void {
    this.waiting.push(callback);
    this.isForced ||= force;
    if (this.writing === null) this.writeNext();
  }

  get isWriting(): boolean {
    return this.writing !== null;
  }

  /** Calls back when all requested writes are done; immediately if there are none. */
  whenIdle(callback: () => void): void {
    if (this.writing === null) callback();
    else (this.waiting.length > 0 ? this.waiting : this.writing).push(() => callback());
  }

  /** Rewrites the file and returns when it is on disk. No asynchronous write may be in progress. */
  rewriteSync(force = false): string | null {
    const path = this.config.filePath;
    if (path === null) return NO_FILE;
    try {
      const { old, isDurable: isRight, problem } = this.readText(path);
      if (problem !== null) return problem;
      const newText = composeConfigText(this.config, old, force);
      if (newText !== old || !isRight)
        this.disk.replaceFileSync(path, bytesOf(newText), modeForReplacing(this.disk, path));
      this.isWriteRequired = false;
      return null;
    } catch (error) {
      this.isWriteRequired = true;
      return systemErrorText(error);
    }
  }

  /** Whether the file itself is writable. Even if it is not, a rename may still replace it. */
  get fileIsWritable(): boolean {
    const path = this.config.filePath;
    return path !== null && this.disk.isWritableSync(path);
  }

  /** Makes the next rewrite write the file even if its text is unchanged, which shows whether the file is writable. */
  requireWrite(): void {
    this.isWriteRequired = true;
  }

  /**
   * Composes the text without writing it. The first call takes ten times as long as later ones. Without this it would
   * happen during a failover, because a sentinel's commands to a new master include CONFIG REWRITE.
   */
  warmUp(): void {
    const path = this.config.filePath;
    if (path !== null) composeConfigText(this.config, this.readText(path).old);
  }

  private writeNext(): void {
    if (this.waiting.length === 0) return;
    const path = this.config.filePath;
    this.writing = this.waiting;
    this.waiting = [];
    const { isForced } = this;
    this.isForced = false;
    if (path === null) {
      this.finish(NO_FILE);
      return;
    }
    const text = this.readText(path);
    if (text.problem !== null) {
      this.finish(text.problem);
      return;
    }
    const newText = composeConfigText(this.config, text.old, isForced);
    if (newText === text.old && text.isDurable) {
      this.finish(null);
      return;
    }
    this.disk.replaceFile(path, bytesOf(newText), modeForReplacing(this.disk, path), (error) => {
      this.isWriteRequired = error !== null;
      this.finish(error === null ? null : systemErrorText(error));
    });
  }

  /** A synchronous read is cheap here, because the file is small and recently written, so it is in the page cache. */
  private readText(path: string): OldText {
    try {
      const exists = this.disk.statusSync(path) !== null;
      const bytes = exists ? this.disk.readFileSync(path) : Buffer.alloc(0);
      const current = textOfReplacedFile(bytes);
      const text = textOfFile(current);
      if ('refusal' in text) return { old: '', isDurable: false, problem: `The file ${text.refusal}` };
      return {
        old: text.value,
        isDurable: !this.isWriteRequired && current.length === bytes.length,
        problem: null,
      };
    } catch (error) {
      return { old: '', isDurable: false, problem: systemErrorText(error) };
    }
  }

  private finish(problem: string | null): void {
    const callbacks = this.writing ?? [];
    this.writing = null;
    for (const callback of callbacks) callback(problem);
    // A callback may already have started the next write.
    if (this.writing === null) this.writeNext();
  }
}

const NO_FILE = 'The server is running without a config file';

function bytesOf(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}

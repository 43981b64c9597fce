/** The common parts of SENTINEL CKFAILOVER and CONFIG CKFAILOVER: the time limit, the check of a file, and the reply. */
import { PASSED, type CheckResult, type DryRun } from '../../failover/failover-checks.js';
import type { Platform } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { replacementPrefix, temporaryPath, UNIQUE_DIGITS } from '../../base/platform/temporary-paths.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import { writeMap } from '../../base/resp/reply-sink.js';
import type { Client } from '../server/clients/client.js';

const DEFAULT_TIMEOUT_MS = 1000;
const MAX_TIMEOUT_MS = 60_000;
/** The errors of a directory that accepts no new file. A file that is itself a mount point can still be replaced in place there. */
const READ_ONLY_DIRECTORY_ERRORS: ReadonlySet<string> = new Set(['EACCES', 'EPERM', 'EROFS']);
const BLOCK_BYTES = 4096;

/**
 * Runs all trials concurrently, and replies with one map for each. The client is blocked until then.
 * @param rest the last arguments of the command: nothing, or the time limit in milliseconds
 */
export function replyWithChecks(client: Client, rest: readonly string[], trials: readonly DryRun[]): void {
  const { reply, server } = client;
  const limitMs = rest.length === 0 ? DEFAULT_TIMEOUT_MS : parseSafeInteger(rest[0]);
  if (rest.length > 1 || !(limitMs >= 1 && limitMs <= MAX_TIMEOUT_MS))
    return reply.error(`ERR The timeout must be one number from 1 to ${MAX_TIMEOUT_MS}`);
  if (!server.blocking.mayBlock(client)) return reply.error('ERR Command not allowed inside a transaction');
  const results = new Map<DryRun, CheckResult>();
  const endings: ((() => void) | void)[] = [];
  let state: 'beginning' | 'blocked' | 'over' = 'beginning';
  const end = (): void => {
    state = 'over';
    for (const ending of endings) ending?.();
  };
  const respond = (): void => {
    end();
    reply.arrayHeader(trials.length);
    for (const trial of trials) {
      const { code, reason } = results.get(trial) ?? {
        code: 'no-answer',
        reason: `no answer in ${limitMs} ms`,
      };
      writeMap(reply, { subject: trial.subject, name: trial.name, code, reason });
    }
  };
  for (const trial of trials) {
    const ending = trial.begin((result) => {
      results.set(trial, result);
      if (state !== 'blocked' || results.size < trials.length) return;
      respond();
      server.blocking.release(client);
    });
    endings.push(ending);
  }
  if (results.size === trials.length) return respond();
  state = 'blocked';
  server.blocking.block(client, limitMs, respond, end);
}

/** Checks a file that a data server must save before it votes or changes its role. @param name the value of the file's directive */
export function stateFileTrial(platform: Platform, name: string): DryRun {
  return fileTrial(platform, platform.disk.absolutePath(textFromBytes(name)));
}

/** Writes a temporary file beside a state file and removes it. The state file stays as it is, because an operator may be editing it. */
export function fileTrial({ disk, processes, random }: Platform, path: string): DryRun {
  const begin = (done: (result: CheckResult) => void): void => {
    const finish = (error: NodeJS.ErrnoException | null): void => {
      const isSaved =
        error === null || (READ_ONLY_DIRECTORY_ERRORS.has(error.code ?? '') && disk.isWritableSync(path));
      done(isSaved ? PASSED : { code: 'unwritable', reason: systemErrorText(error) });
    };
    const temporary = temporaryPath(replacementPrefix(path), processes.pid, random.hex(UNIQUE_DIGITS));
    disk.open(temporary, 'create', (openError, file) => {
      if (file === null) return finish(openError);
      file.write(Buffer.alloc(BLOCK_BYTES), (writeError) =>
        file.close((closeError) =>
          disk.unlink(temporary, (unlinkError) => finish(writeError ?? closeError ?? unlinkError)),
        ),
      );
    });
  };
  return { subject: 'file', name: bytesFromText(path), begin };
}

/**
 * Repairs an AOF before a start reads it: completes it from its journal, and replaces the increments whose fsync has failed. The journal
 * and the markers are removed last, so a crash in between repeats the steps.
 */
import { isSystemError, systemErrorText } from '../../../../base/platform/system-errors.js';
import type { Server } from '../../../server/server.js';
import type { Loading } from '../../loading.js';
import { hasOnlyCopy } from '../../last-data-copy-check.js';
import { presentSegments } from '../journal/files.js';
import type { AofDirectory } from '../aof-directory.js';
import { isEmptyManifest, ManifestError, mentionsJournal } from '../manifest.js';
import type { FailedSync } from './failed-fsyncs.js';
import { IncrementalFileCopy } from './incremental-file-copy.js';
import { JournalReplay } from './journal-replay.js';

type ServerParts = Pick<Server, 'beginTurn' | 'config' | 'log' | 'platform' | 'ports' | 'role'>;

type Done = (error: Error | null) => void;

const FIX_ADVICE = 'To continue without them, run vedette-check-aof --fix <filename.manifest>';

export class AofRecovery {
  private readonly replay: JournalReplay;

  constructor(
    private readonly server: ServerParts,
    private readonly directory: AofDirectory,
    private readonly loading: Loading,
    /** Called before the start continues with a journal that is missing, corrupt or does not match. It may throw the system's error. */
    private readonly onPossibleLoss: () => void,
  ) {
    const { platform, log } = server;
    this.replay = new JournalReplay(platform.disk, directory.manifestPath, (text) => log.warning(text));
  }

  /** @param done gets the reason why the server must not start, or null. After an orderly stop it is called immediately. */
  run(done: (problem: string | null) => void): void {
    const { server, directory, loading, replay } = this;
    if (!server.config.values.appendonly) return done(null);
    let failures: FailedSync[];
    try {
      failures = directory.failedSyncs.list();
      directory.load();
      const hasJournal =
        mentionsJournal(directory.manifest) ||
        presentSegments(server.platform.disk, directory.manifestPath).length > 0;
      if (failures.length === 0 && !hasJournal) return done(null);
    } catch (error) {
      if (error instanceof ManifestError) return done(error.report.join('\n'));
      if (!isSystemError(error)) throw error;
      return done(describe(error));
    }
    // The journal stays with the files of an AOF whose manifest is missing.
    if (isEmptyManifest(directory.manifest)) return done(null);
    const finish = (problem: string | null): void => {
      server.beginTurn();
      directory.rescuedFiles.list();
      loading.end();
      done(problem);
    };
    const end: Done = (error) => finish(error && describe(error));
    loading.begin(0, false);
    const repair: Done = (error) => (error === null ? this.replace(failures, end) : end(error));
    replay.compare(directory.manifest, (error) => {
      // The load reports a missing file, and the journal is kept in case the file is restored.
      if (error !== null || replay.state === 'missing') return end(error);
      const { corruption } = replay;
      if (corruption !== null && directory.manifest.journal.length > 0 && hasOnlyCopy(server))
        return finish(
          server.ports.administration.policy.repairsFiles ? corruption : `${corruption}. ${FIX_ADVICE}`,
        );
      if (corruption !== null) server.log.warning(`${corruption}.`);
      replay.apply(repair);
    });
  }

  private cleanUp(done: Done): void {
    const { directory, replay } = this;
    if (!replay.mayHaveOtherWrites && !directory.manifest.isJournalDiscarded)
      return directory.removeCrashFiles(done);
    try {
      this.onPossibleLoss();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return done(error);
    }
    const forget: Done = (error) => (error === null ? directory.removeCrashFiles(done) : done(error));
    directory.unlistJournal((error) => (error === null ? replay.setAside(forget) : done(error)));
  }

  private replace(failures: readonly FailedSync[], done: Done): void {
    const { server, directory, replay } = this;
    if (failures.length === 0) return this.cleanUp(done);
    const { sequence } = failures[0];
    const rest = failures.filter((each) => each.sequence !== sequence);
    const next: Done = (error) => (error === null ? this.replace(rest, done) : done(error));
    const increment = directory.manifest.increments.find((each) => each.sequence === sequence);
    if (increment === undefined || directory.sizeOf(increment.name) === null) return next(null);
    const syncedBytes = failures.reduce(
      (maxSyncedBytes, each) =>
        each.sequence === sequence ? Math.max(maxSyncedBytes, each.syncedBytes) : maxSyncedBytes,
      replay.syncedBytesOf(sequence),
    );
    new IncrementalFileCopy(server, directory, increment, syncedBytes).run(next);
  }
}

/** A member of `vedette serve` replaces files that cannot be read, and waits for a disk that cannot be written. */
function describe(error: NodeJS.ErrnoException): string {
  const isUnreadable = error.syscall === 'read' || error.syscall === 'open';
  return `Can't ${isUnreadable ? 'read' : 'repair'} the AOF: ${systemErrorText(error)}`;
}

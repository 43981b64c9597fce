/** Loads the dataset from the AOF: at the start, and for DEBUG LOADAOF. */
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { Server } from '../../server/server.js';
import type { Loading } from '../loading.js';
import type { StreamPosition } from '../snapshot/snapshot-frame.js';
import type { Snapshots } from '../snapshots.js';
import type { UnloadedFileGuard } from '../unloaded-file-guard.js';
import type { AofDirectory } from './aof-directory.js';
import { AofLoad, type AofLoadResult } from './aof-load.js';
import { readAofAtStart } from './aof-startup.js';
import { isEmptyManifest, ManifestError } from './manifest.js';
import { EMPTY_AOF, type AofEnd } from './replication-offset-marks.js';

const EDITED =
  'The AOF was changed by another program. Its position in the replication stream is not used, so a ' +
  'full resynchronization follows.';

/** What the server found at its start. `none`: it loaded no AOF, or an empty one. */
export type LoadedAof = Extract<AofLoadResult, { kind: 'loaded' }> | { readonly kind: 'none' };

/** @param position that of the dataset in the replication stream; null if the AOF does not say it */
export type LoadCallback = (problem: string | null, position: StreamPosition | null) => void;

export interface AofLoaderContext {
  readonly server: Server;
  readonly directory: AofDirectory;
  readonly loading: Loading;
  readonly snapshots: Snapshots;
  readonly unloaded: UnloadedFileGuard;
  /** Opens the loaded AOF for appending. */
  open(end: AofEnd, done: (problem: string | null) => void): void;
  scheduleRewrite(): void;
}

export class AofLoader {
  /** Whether the server has started without an AOF on its disk. */
  isNew = false;
  loaded: LoadedAof = { kind: 'none' };

  constructor(private readonly context: AofLoaderContext) {}

  loadAndOpen(done: LoadCallback): void {
    const { server, directory, unloaded, loading } = this.context;
    const { clock } = server.platform;
    const startedAtMs = clock.monotonicMs();
    try {
      readAofAtStart(server, directory);
      this.isNew = isEmptyManifest(directory.manifest);
      if (!unloaded.hasAof && !server.ports.administration.policy.repairsFiles) unloaded.setAsideAof();
    } catch (error) {
      return done(error instanceof ManifestError ? error.report.join('\n') : systemErrorText(error), null);
    }
    this.load((result) => {
      if (result.kind === 'failed') return done(result.problem, null);
      const loaded = result.kind === 'loaded' ? result : null;
      if (loaded !== null) {
        this.loaded = loaded;
        if (loaded.edit !== null) server.log.warning(EDITED);
        const seconds = (clock.monotonicMs() - startedAtMs) / 1000;
        server.log.notice(`DB loaded from append only file: ${seconds.toFixed(3)} seconds`);
      }
      // Clients wait until the AOF is open, because the AOF would miss their writes.
      server.pause.begin('opening the log', Infinity, false);
      loading.end();
      this.context.open(loaded?.end ?? EMPTY_AOF, (problem) => {
        server.pause.end('opening the log');
        // Later position marks cannot vouch for an edited earlier file, so without a rewrite each start needs a full resynchronization.
        if (loaded?.edit === 'earlier file') this.context.scheduleRewrite();
        done(problem, loaded?.position ?? null);
      });
    });
  }

  /** Empties the dataset, and loads the files again. @param readsManifest false while a rewrite is changing it */
  reload(readsManifest: boolean, done: (problem: string | null) => void): void {
    const { server, directory, loading } = this.context;
    try {
      if (readsManifest) directory.load();
    } catch (error) {
      return done(String(error));
    }
    for (const database of server.keyspace.databases) database.flush();
    this.load((result) => {
      loading.end();
      done(result.kind === 'failed' ? result.problem : null);
    });
  }

  private load(done: (result: AofLoadResult) => void): void {
    const { server, loading, directory, snapshots } = this.context;
    const installFunctions = (sources: readonly string[]): string | null =>
      snapshots.installFunctions(sources);
    new AofLoad({ server, loading, directory, manifest: directory.manifest, installFunctions }, (result) => {
      server.persistenceStatus.dirtyAtLastSave = server.keyspace.dirty;
      done(result);
    });
  }
}

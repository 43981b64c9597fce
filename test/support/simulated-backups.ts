/** Runs the code of backups on a virtual machine of a simulated world. */
import { setImmediate } from 'node:timers/promises';
import {
  ContinuousBackup,
  followerSettings,
  ContinuousBackupReporter,
} from '../../src/operations/backup/following/index.js';
import type { FollowerSettings } from '../../src/operations/backup/following/continuous-backup-context.js';
import { openArchive } from '../../src/operations/backup/format/catalog.js';
import { joined, type BackupLocation } from '../../src/operations/backup/backup-location.js';
import { archiveSource } from '../../src/operations/backup/restoring/archive-source.js';
import { walk } from '../../src/operations/backup/format/snapshot-walk.js';
import type { RestoreObserver, RestoreRequest } from '../../src/operations/backup/restoring/request.js';
import { ServerRestore } from '../../src/operations/backup/restoring/server-restore.js';
import { SlotRestore } from '../../src/operations/backup/restoring/slot-restore.js';
import { findMasters, type Masters, type Source } from '../../src/operations/backup/taking/source-masters.js';
import { takeBackup } from '../../src/operations/backup/taking/take-backup.js';
import type { RawEntry } from '../../src/engine/persistence/rdb/entry-scanner.js';
import type { Cipher } from '../../src/base/platform/backup-storage.js';
import type { VirtualProcess, VirtualWorld } from '../../src/base/platform/virtual/index.js';
import { ValueTypeCode } from '../../src/data/rdb/format.js';
import { RdbInput } from '../../src/data/rdb/input.js';

const STEP_MS = 5;
const LIMIT_MS = 300_000;

export type Named = Pick<Source, 'mode' | 'seeds'>;

export class SimulatedBackups {
  readonly machine: VirtualProcess;
  readonly warnings: string[] = [];
  private runningCiphers = 0;

  constructor(
    private readonly world: VirtualWorld,
    readonly location: BackupLocation,
    /** For the servers and sentinels of the source. */
    private readonly credentials: Source['serverCredentials'] = {},
  ) {
    this.machine = world.createProcess('backups');
  }

  /** The code of backups has promises, which must get their turn between the steps of the world. */
  async until(condition: () => boolean): Promise<void> {
    for (const endMs = this.world.nowMs + LIMIT_MS; !condition(); await setImmediate()) {
      if (this.world.nowMs > endMs)
        throw new Error(`not in time: ${String(condition)}\n${this.warnings.join('\n')}`);
      if (this.runningCiphers === 0) this.world.advance(STEP_MS);
    }
  }

  /** A cipher works in other threads, so virtual time stands still meanwhile. */
  withFrozenTime(cipher: Cipher): Cipher {
    const run = (chunks: Buffer[]): Promise<Buffer> => {
      this.runningCiphers++;
      return joined(cipher.apply(chunks)).finally(() => this.runningCiphers--);
    };
    return {
      publicKeys: cipher.publicKeys,
      async *apply(file) {
        const chunks: Buffer[] = [];
        for await (const chunk of file) chunks.push(chunk);
        yield await run(chunks);
      },
    };
  }

  pass(ms: number): Promise<void> {
    const endMs = this.world.nowMs + ms;
    return this.until(() => this.world.nowMs >= endMs);
  }

  async finish<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false;
    void Promise.allSettled([work]).then(() => (isDone = true));
    await this.until(() => isDone);
    return await work;
  }

  backUp(source: Named, keepMs: number | null = null, machineName = 'one', takesOver?: boolean) {
    const listener = { onProgress: () => undefined, onWarning: (text: string) => this.warnings.push(text) };
    const { machine, location } = this;
    return this.finish(
      this.withMasters(source, (masters) =>
        takeBackup(
          { machine, masters: Object.assign(masters, { machineName }), location, takesOver },
          keepMs,
          listener,
          new AbortController().signal,
        ),
      ),
    );
  }

  follow(source: Named, settings: Partial<FollowerSettings> = {}, machineName = '') {
    const { machine, location } = this;
    const ending = new AbortController();
    const notes = new ContinuousBackupReporter(
      (event) => event.event === 'problem' && this.warnings.push(event.text),
    );
    const running = this.withMasters(source, async (masters) => {
      const { archive } = await openArchive(machine, location, masters.description);
      return await new ContinuousBackup({
        ...followerSettings(128),
        ...settings,
        machine,
        masters: Object.assign(masters, { machineName }),
        location,
        archive,
        notes,
      }).run(ending.signal);
    });
    void Promise.allSettled([running]);
    return {
      running,
      stop: () => (ending.abort(), this.finish(running)),
      untilCurrent: (): Promise<void> => {
        const nowMs = machine.clock.nowMs();
        return this.until(() => (notes.newestMs ?? 0) > nowMs + 300);
      },
    };
  }

  /** Replaces the data of a target. @param onSent is called while the keys are sent */
  restore(
    target: Named & { readonly login?: Source['serverCredentials'] },
    request: Partial<RestoreRequest> = {},
    onSent = (): void => undefined,
  ) {
    const onWarning = (text: string) => void this.warnings.push(text);
    const source = archiveSource(this.machine, this.location, onWarning, true);
    const logins = target.login && { serverCredentials: target.login, sentinelCredentials: target.login };
    const servers = {
      ...target,
      serverCredentials: {},
      sentinelCredentials: {},
      ...logins,
      name: null,
      timeoutMs: 1000,
    };
    const whole = { source, untilMs: null, pattern: null, replaces: true, isDryRun: false, ...request };
    const observer: RestoreObserver = { onProgress: (_done, total) => total !== null && onSent(), onWarning };
    const restore =
      request.slots === undefined
        ? new ServerRestore(this.machine, servers, whole, observer)
        : new SlotRestore(this.machine, servers, request.slots, whole, observer);
    return this.finish(restore.run().finally(() => source.close?.()));
  }

  /** The string keys as restored to a point in time. A key that is restored twice has both values. */
  async stringsAt(atMs: number | null): Promise<Record<string, string>> {
    const strings: Record<string, string> = {};
    const onEntry = ({ type, keyText, bytes, valueStart, end }: RawEntry): void => {
      const input = new RdbInput();
      input.append(bytes.subarray(valueStart, end));
      if (type === ValueTypeCode.String) strings[keyText] = (strings[keyText] ?? '') + input.string();
    };
    const source = archiveSource(this.machine, this.location, (text) => this.warnings.push(text));
    await this.finish(
      source.open(atMs).then((dataset) => walk(dataset, { pattern: null, nowMs: 0 }, { onEntry })),
    );
    return strings;
  }

  private async withMasters<Result>(
    source: Named,
    use: (masters: Masters) => Promise<Result>,
  ): Promise<Result> {
    const logins = { serverCredentials: this.credentials, sentinelCredentials: this.credentials };
    const masters = await findMasters(this.machine, { ...source, ...logins, name: null, timeoutMs: 1000 });
    return await use(masters).finally(() => masters.close());
  }
}

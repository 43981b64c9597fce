/**
 * Searches for the largest keys at one replica of each master. A master is searched only if it has no replica at all. Writes wait for
 * replicas too, so the search works in small slices, and pauses after each for as long as it took.
 */
import type { ClientConnection } from '../../../client/connection.js';
import { reasonOf } from '../../../client/errors.js';
import { infoFields, keyCountIn, keyCountsIn } from '../../../client/info.js';
import { elementsOf, ReplyError, type Reply } from '../../../client/reply.js';
import { delay } from '../../../base/platform/delay.js';
import { isError } from '../../../base/platform/is-error.js';
import type { Platform } from '../../../base/platform/platform.js';
import { nameOfServer, type GroupStatus, type Status } from '../model/status.js';
import { printable, printableData } from '../../../client/printable-text.js';
import type { InstanceProbe } from '../reading/instance-probe.js';
import type { TopologySurvey } from '../reading/topology-survey.js';
import type { LargeKey, LargestKeys } from './workload-model.js';

/** A slice scans about this many keys, so that the replica's acknowledgements are not delayed for long. */
const KEYS_PER_SLICE = 200;
const MAX_KEYS = 20;

export class KeySearch {
  /** Resolves when the search has ended. A failure is listed among the problems of the result. */
  readonly ended: Promise<void>;
  private readonly startMs: number;
  private readonly probes: readonly InstanceProbe[];
  private readonly totalKeys: number;
  private readonly problems: string[] = [];
  /** The largest keys so far, with their names as bytes. */
  private largest: LargeKey[] = [];
  private scannedKeys = 0;
  private isRunning = true;

  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    private readonly survey: TopologySurvey,
    private readonly status: Status,
  ) {
    this.startMs = platform.clock.nowMs();
    if (status.groups.length === 0) this.problems.push('No master is known.');
    this.probes = status.groups.flatMap((group) => this.choose(group) ?? []);
    this.totalKeys = this.probes.reduce((sum, { reading }) => sum + keyCountIn(reading!.response!.info), 0);
    this.ended = this.searchAll();
  }

  get result(): LargestKeys {
    const { startMs, isRunning, scannedKeys, totalKeys, problems } = this;
    const servers = this.probes.map(({ options }) => nameOfServer(this.status, options.address));
    const keys = this.largest.map((each) => ({ ...each, key: printableData(each.key) }));
    return { startMs, isRunning, servers, scannedKeys, totalKeys, keys, problems };
  }

  private choose({ master, replicas }: GroupStatus): InstanceProbe | undefined {
    const { status, survey } = this;
    const candidates = replicas.length === 0 ? [master] : replicas;
    const probe = status.members
      .filter(({ address, state }) => state === 'up' && candidates.includes(address))
      .map(({ address }) => survey.probes.get(address))
      .find((each) => each?.reading?.response);
    if (probe === undefined)
      this.problems.push(
        `The keys of ${nameOfServer(status, master)} are missing, because it has no working replica.`,
      );
    return probe;
  }

  private async searchAll(): Promise<void> {
    for (const probe of this.probes) {
      if (this.survey.isClosed) break;
      const connection = probe.open();
      try {
        if (probe.options.kind === 'node') await connection.call('READONLY');
        for (const database of keyCountsIn(await connection.call('INFO', 'keyspace').then(infoFields)).keys())
          await this.searchDatabase(connection, database);
      } catch (error) {
        if (!isError(error)) throw error;
        const server = nameOfServer(this.status, probe.options.address);
        this.problems.push(`The search at ${server} stopped early: ${printable(reasonOf(error))}`);
      } finally {
        connection.close();
      }
    }
    this.isRunning = false;
  }

  private async searchDatabase(connection: ClientConnection, database: number): Promise<void> {
    const { clock, timers } = this.platform;
    if (database !== 0) await connection.call('SELECT', String(database));
    let cursor = '0';
    do {
      const startMs = clock.monotonicMs();
      const [next, keys] = elementsOf(await connection.call('SCAN', cursor, 'COUNT', String(KEYS_PER_SLICE)));
      await this.measure(connection, database, elementsOf(keys).map(String));
      cursor = String(next);
      await delay(timers, Math.ceil(clock.monotonicMs() - startMs));
    } while (cursor !== '0' && !this.survey.isClosed);
  }

  private async measure(
    connection: ClientConnection,
    database: number,
    keys: readonly string[],
  ): Promise<void> {
    const sizes = await Promise.all(
      keys.map((key) => connection.call('MEMORY', 'USAGE', key).catch(nullIfMoved)),
    );
    const minBytes = this.largest.at(MAX_KEYS - 1)?.bytes ?? 0;
    // SCAN may return a key twice.
    const isKnown = (key: string): boolean =>
      this.largest.some((known) => known.key === key && known.database === database);
    const found = keys
      .map((key, index) => ({ key, database, bytes: Number(sizes[index]) }))
      .filter(({ key, bytes }) => bytes > minBytes && !isKnown(key))
      .map(async (each) => {
        const type = await connection.call('TYPE', each.key).catch(nullIfMoved);
        return { type: printable(String(type ?? 'none')), ...each };
      });
    this.largest = [...this.largest, ...(await Promise.all(found))]
      .sort((a, b) => b.bytes - a.bytes)
      .slice(0, MAX_KEYS);
    this.scannedKeys += keys.length;
  }
}

/** A key whose slot has moved belongs to another shard now. */
function nullIfMoved(error: unknown): Reply {
  if (error instanceof ReplyError && ['MOVED', 'ASK'].includes(error.code)) return null;
  throw error;
}

/** Reads the load of a topology when it is asked for. It has no timer, so it costs nothing between the requests. */
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import { enumerated } from '../../../base/text/format.js';
import { nameOfServer, type Status } from '../model/status.js';
import { printableData } from '../../../client/printable-text.js';
import type { TopologySurvey } from '../reading/topology-survey.js';
import { KeySearch } from './largest-key-search.js';
import type { Load, SlowCommand } from './workload-model.js';
import { ratesOf } from './rates.js';
import { queryAllInfo, queryClients, querySlowLog, dataProbes, type Sample } from './counter-sample.js';
import type { SlowEntry } from './members-load.js';

/** Rates need two samples this far apart. Requests within this time get the same result. */
const MIN_PERIOD_MS = 1000;
const MAX_PERIOD_MS = 10_000;
const MAX_SLOW_COMMANDS = 128;

type Figures = Omit<Load, 'largestKeys' | 'showsKeys'>;

export class WorkloadReader {
  private samples: Sample[] = [];
  private latest: { readonly figures: Promise<Figures>; untilMs: number } | null = null;
  private search: KeySearch | null = null;

  /** @param showsKeys whether the reader of the result may see the data */
  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    private readonly topology: { readonly survey: TopologySurvey; readonly status: Status },
    private readonly showsKeys: () => boolean,
  ) {}

  async read(): Promise<Load> {
    if (this.latest === null || this.nowMs >= this.latest.untilMs) {
      const expire = (): void => void (latest.untilMs = this.nowMs + MIN_PERIOD_MS);
      const latest = { figures: this.measure().finally(expire), untilMs: Infinity };
      this.latest = latest;
    }
    const figures = await this.latest.figures;
    if (this.showsKeys()) return { ...figures, showsKeys: true, largestKeys: this.search?.result ?? null };
    const slowLog = figures.slowLog.map((entry) => ({ ...entry, words: entry.words.slice(0, 1) }));
    return { ...figures, slowLog, showsKeys: false, largestKeys: null };
  }

  /** Starts a search unless one runs. Null if keys are not shown. */
  searchKeys(): KeySearch | null {
    if (!this.showsKeys()) return null;
    const { survey, status } = this.topology;
    if (this.search?.result.isRunning !== true) this.search = new KeySearch(this.platform, survey, status);
    return this.search;
  }

  private get nowMs(): number {
    return this.platform.clock.monotonicMs();
  }

  private async measure(): Promise<Figures> {
    this.samples = this.samples.filter(({ atMs }) => this.nowMs - atMs <= MAX_PERIOD_MS);
    if (this.samples.length === 0) {
      await this.takeSample([]);
      await delay(this.platform.timers, MIN_PERIOD_MS);
    }
    const notes: string[] = [];
    const slowLog = (await this.takeSample(notes)) ?? (await this.querySlowLogs(notes));
    return {
      timeMs: this.platform.clock.nowMs(),
      ...ratesOf(this.samples),
      hasAllClients: this.samples.at(-1)!.servers.every(({ clients }) => clients !== null),
      slowLog: slowLog.map(shown),
      notes,
    };
  }

  /** Resolves to the group's slow log, if its members keep one. */
  private async takeSample(notes: string[]): Promise<readonly SlowEntry[] | null> {
    const { survey, status } = this.topology;
    const atMs = this.nowMs;
    const silent: string[] = [];
    const responses = dataProbes(survey, status).map(async (probe) => {
      const name = nameOfServer(status, probe.options.address);
      const [info, clients] = await Promise.all([queryAllInfo(probe), queryClients(probe)]);
      if (info === null) silent.push(name);
      return info === null ? [] : [{ name, atMs: this.nowMs, info, clients }];
    });
    const members = await survey.target.queryMembersLoad?.();
    const servers = (await Promise.all(responses)).flat();
    this.samples.push({ atMs, servers, waits: members?.waits ?? [] });
    const unreported = servers.filter(({ clients }) => clients === null).map(({ name }) => name);
    if (silent.length > 0) notes.push(`No statistics from ${enumerated(silent)}.`);
    if (unreported.length > 0)
      notes.push(
        `The clients of ${enumerated(unreported)} are missing: they need Vedette's CLIENT LIST SOURCES.`,
      );
    for (const note of members?.notes ?? []) notes.push(note);
    return members?.slowLog ?? null;
  }

  private async querySlowLogs(notes: string[]): Promise<SlowEntry[]> {
    const { survey, status } = this.topology;
    const probes = dataProbes(survey, status).filter(({ reading }) => reading?.response);
    const names = probes.map(({ options }) => nameOfServer(status, options.address));
    const logs = await Promise.all(
      probes.map((probe, at) => querySlowLog(probe, names[at], MAX_SLOW_COMMANDS)),
    );
    const unreported = names.filter((_, at) => logs[at] === null);
    if (unreported.length > 0)
      notes.push(`The slow log of ${enumerated(unreported)} is missing: it needs SLOWLOG GET.`);
    return logs
      .flatMap((log) => log ?? [])
      .sort((a, b) => b.atSeconds - a.atSeconds)
      .slice(0, MAX_SLOW_COMMANDS);
  }
}

function shown({
  atSeconds,
  microseconds,
  server,
  words,
  clientAddress,
  clientName,
}: SlowEntry): SlowCommand {
  return {
    timeMs: atSeconds * 1000,
    durationMs: microseconds / 1000,
    server,
    words: words.map(printableData),
    clientAddress: printableData(clientAddress),
    clientName: printableData(clientName),
  };
}

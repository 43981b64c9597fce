/** Reads the load of a topology when it is asked for. It has no timer, so it costs nothing between the requests. */
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import { enumerated } from '../../../base/text/format.js';
import { nameOfServer, type Status } from '../model/status.js';
import { printableData } from '../../../client/reply-text.js';
import type { Survey } from '../reading/survey.js';
import { KeySearch } from './key-search.js';
import type { Load, SlowCommand } from './load.js';
import { ratesOf } from './rates.js';
import { askAllInfo, askClients, askSlowLog, dataProbes, type Sample, type SlowEntry } from './sample.js';

/** Rates need two samples this far apart. Requests within this time get the same result. */
const SHORTEST_PERIOD_MS = 1000;
const LONGEST_PERIOD_MS = 10_000;
const MOST_SLOW_COMMANDS = 128;

type Figures = Omit<Load, 'largestKeys' | 'showsKeys'>;

export class LoadReader {
  private samples: Sample[] = [];
  private latest: { readonly figures: Promise<Figures>; untilMs: number } | null = null;
  private search: KeySearch | null = null;

  /** @param showsKeys whether the reader of the result may see the data */
  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    private readonly topology: { readonly survey: Survey; readonly status: Status },
    private readonly showsKeys: () => boolean,
  ) {}

  async read(): Promise<Load> {
    if (this.latest === null || this.nowMs >= this.latest.untilMs) {
      const expire = (): void => void (latest.untilMs = this.nowMs + SHORTEST_PERIOD_MS);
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
    this.samples = this.samples.filter(({ atMs }) => this.nowMs - atMs <= LONGEST_PERIOD_MS);
    if (this.samples.length === 0) {
      await this.takeSample([]);
      await delay(this.platform.timers, SHORTEST_PERIOD_MS);
    }
    const notes: string[] = [];
    const slowLog = (await this.takeSample(notes)) ?? (await this.askServersForSlowLogs(notes));
    return {
      timeMs: this.platform.clock.nowMs(),
      ...ratesOf(this.samples),
      slowLog: slowLog.map(shown),
      notes,
    };
  }

  /** Takes a sample of the counters. Resolves to the group's slow log, if its members keep one. */
  private async takeSample(notes: string[]): Promise<readonly SlowEntry[] | null> {
    const { survey, status } = this.topology;
    const atMs = this.nowMs;
    const silent: string[] = [];
    const answers = dataProbes(survey, status).map(async (probe) => {
      const name = nameOfServer(status, probe.options.address);
      const [info, clients] = await Promise.all([askAllInfo(probe), askClients(probe)]);
      if (info === null) silent.push(name);
      return info === null ? [] : [{ name, atMs: this.nowMs, info, clients }];
    });
    const members = await survey.target.askMembersLoad?.();
    const servers = (await Promise.all(answers)).flat();
    this.samples.push({ atMs, servers, waits: members?.waits ?? [] });
    const untold = servers.filter(({ clients }) => clients === null).map(({ name }) => name);
    if (silent.length > 0) notes.push(`No statistics from ${enumerated(silent)}.`);
    if (untold.length > 0)
      notes.push(
        `The clients of ${enumerated(untold)} are missing: they need Vedette's CLIENT LIST SOURCES.`,
      );
    for (const note of members?.notes ?? []) notes.push(note);
    return members?.slowLog ?? null;
  }

  private async askServersForSlowLogs(notes: string[]): Promise<SlowEntry[]> {
    const { survey, status } = this.topology;
    const probes = dataProbes(survey, status).filter(({ reading }) => reading?.answer);
    const names = probes.map(({ options }) => nameOfServer(status, options.address));
    const logs = await Promise.all(
      probes.map((probe, at) => askSlowLog(probe, names[at], MOST_SLOW_COMMANDS)),
    );
    const untold = names.filter((_, at) => logs[at] === null);
    if (untold.length > 0)
      notes.push(`The slow log of ${enumerated(untold)} is missing: it needs SLOWLOG GET.`);
    return logs
      .flatMap((log) => log ?? [])
      .sort((a, b) => b.atSeconds - a.atSeconds)
      .slice(0, MOST_SLOW_COMMANDS);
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

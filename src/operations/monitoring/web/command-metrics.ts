/** The metrics of commands, with the names and labels of redis_exporter. The servers are asked for them at each scrape. */
import { fieldsOfValue } from '../../../client/info.js';
import type { Monitor } from '../live/monitor.js';
import {
  replyOf,
  queryAllInfo,
  querySlowLog,
  commandsIn,
  dataProbes,
  linesWith,
} from '../load/counter-sample.js';
import { numberIn, type Fields } from '../../../client/printable-text.js';
import type { InstanceProbe } from '../reading/instance-probe.js';
import { EXPORTER_HELP, type Scrape } from './metrics.js';

/**
 * The limits on series for one server. The commands are those that have taken the most time. No label has a key or the name of a client.
 */
const SERIES_LIMITS = { commands: 100, summaries: 20, percentiles: 5, errors: 32 };

export async function scrapeCommands(
  scrape: Scrape,
  { survey, status }: Monitor,
  isExported: (address: string) => boolean,
): Promise<void> {
  const probes = dataProbes(survey, status).filter(({ options }) => isExported(options.address));
  await Promise.all(probes.map((probe) => scrapeServer(scrape, probe)));
}

async function scrapeServer(scrape: Scrape, probe: InstanceProbe): Promise<void> {
  const addr = probe.options.address;
  const [info, slowLog, length] = await Promise.all([
    queryAllInfo(probe),
    querySlowLog(probe, addr, 1),
    replyOf(probe, 'SLOWLOG', 'LEN'),
  ]);
  const add = scrape.ofServer(addr);
  if (info !== null) scrapeCommandInfo(scrape, addr, info);
  if (typeof length === 'number') add('slowlog_length', length);
  if (slowLog === null) return;
  add('slowlog_last_id', slowLog.at(0)?.id ?? 0);
  add('last_slow_execution_duration_seconds', (slowLog.at(0)?.microseconds ?? 0) / 1e6);
}

export function scrapeCommandInfo(scrape: Scrape, addr: string, info: Fields): void {
  const add = scrape.ofServer(addr);
  const commands = [...commandsIn(info).values()].sort((a, b) => b.microseconds - a.microseconds);
  for (const { name: cmd, calls, microseconds, fields } of commands.slice(0, SERIES_LIMITS.commands)) {
    add('commands_total', calls, { cmd });
    add('commands_duration_seconds_total', microseconds / 1e6, { cmd });
    add('commands_rejected_calls_total', numberIn(fields, 'rejected_calls'), { cmd });
    add('commands_failed_calls_total', numberIn(fields, 'failed_calls'), { cmd });
  }
  for (const { name: cmd, calls, microseconds } of commands.slice(0, SERIES_LIMITS.summaries)) {
    const line = info.get(`latency_percentiles_usec_${cmd}`);
    if (!line) continue;
    // The exporter's quantiles are percentages.
    const points = [...fieldsOfValue(line)]
      .slice(0, SERIES_LIMITS.percentiles)
      .map(([name, value]) => [String(Number(name.slice(1))), Number(value)] as const);
    const summary = { type: 'summary', points, sum: microseconds, count: calls } as const;
    scrape.addDistribution('redis_latency_percentiles_usec', EXPORTER_HELP, summary, { addr, cmd });
  }
  // A script can begin its error with any word, also with a key.
  const errors = linesWith(info, 'errorstat_')
    .filter(([err]) => /^[A-Z_]+$/.test(err))
    .map(([err, fields]) => ({ err, count: numberIn(fields, 'count') ?? 0 }))
    .sort((a, b) => b.count - a.count);
  for (const { err, count } of errors.slice(0, SERIES_LIMITS.errors)) add('errors_total', count, { err });
}

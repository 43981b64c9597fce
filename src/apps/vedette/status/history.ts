/** `vedette history`: prints the failovers that the sentinels or the nodes remember, as one timeline. */
import { formatTimestamp } from '../../../base/log/timestamp.js';
import { formatDuration } from '../../../base/text/format.js';
import { HistoryCollector } from '../../../operations/monitoring/history/history-collector.js';
import { joinedSteps } from '../../../operations/monitoring/history/failovers.js';
import { assess } from '../../../operations/monitoring/model/assess-topology.js';
import { TopologySurvey } from '../../../operations/monitoring/reading/topology-survey.js';
import type { OutputPrinter } from '../output-printer.js';
import type { Access } from '../target-flags.js';
import { wrap } from '../text-layout.js';

const TIME_WIDTH = 10;

/** @returns the exit status: 0, or 2 if no member responds */
export async function history({ machine, target, cli }: Access, screen: OutputPrinter): Promise<number> {
  const survey = new TopologySurvey(machine, target);
  try {
    const readings = await survey.readAll();
    const chronicle = new HistoryCollector();
    const probes = [...survey.probes.values()].filter(({ options }) => options.kind !== 'server');
    const hasResponded = await Promise.all(probes.map((probe) => chronicle.fetch(probe)));
    const missing = probes
      .filter((_, index) => !hasResponded[index])
      .map(({ options, reading }) => ({
        address: options.address,
        reason: reading?.problem?.text ?? 'it reports none',
      }));
    const status = assess(readings, cli);
    const failovers = chronicle.failovers(readings, status);
    const exitStatus = [...survey.probes.values()].some(
      ({ options, reading }) =>
        reading?.response && (options.kind !== 'server' || target.mode === 'standalone'),
    )
      ? 0
      : 2;
    if (screen.isJson) {
      screen.json({ failovers, missing });
      return exitStatus;
    }
    for (const failover of failovers) {
      const { startMs, title, phases } = failover;
      const time = formatTimestamp(startMs, machine.clock.utcOffsetMs(startMs));
      screen.line(screen.colors.bold(wrap(`${time}: ${title}`, 2, 0)));
      for (const { offsetMs, observerName, others, text } of joinedSteps(failover)) {
        const description = wrap(
          `${observerName}${others === 0 ? '' : ` and ${others} more`}: ${text}`,
          TIME_WIDTH + 2,
        );
        screen.line(`${`+${offsetMs} ms`.padStart(TIME_WIDTH)}  ${description}`);
      }
      if (phases.length > 0)
        screen.indented(phases.map(({ phase, ms }) => `${phase} ${formatDuration(ms)}`).join(', '));
      screen.line();
    }
    if (failovers.length === 0 && hasResponded.includes(true))
      screen.line('No failover since the members started.');
    if (target.mode === 'standalone')
      screen.line('A server without sentinels keeps no history of failovers.');
    if (missing.length > 0) {
      const nameOf = (address: string): string =>
        status.members.find((each) => each.address === address)?.name ?? address;
      const members = missing.map(({ address, reason }) => `${nameOf(address)} (${reason})`).join(', ');
      screen.line(
        wrap(
          `No history from ${members}.` +
            (target.group === undefined
              ? ' Redis and Valkey keep none; vedette watch records their failovers.'
              : ''),
        ),
      );
    }
    return exitStatus;
  } finally {
    survey.close();
  }
}

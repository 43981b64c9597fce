/** `vedette history`: prints the failovers that the sentinels or the nodes remember, as one timeline. */
import { formatTimestamp } from '../../../base/log/timestamp.js';
import { formatDuration, listed } from '../../../operations/monitoring/format.js';
import { Chronicle } from '../../../operations/monitoring/history/chronicle.js';
import { joinedSteps, titleOf } from '../../../operations/monitoring/history/failovers.js';
import { Survey } from '../../../operations/monitoring/reading/survey.js';
import type { Screen } from '../screen.js';
import type { Access } from '../target-flags.js';
import { wrap } from '../wrap.js';

const TIME_WIDTH = 10;

/** @returns the exit status: 0, or 2 if no member answers */
export async function history({ machine, target }: Access, screen: Screen): Promise<number> {
  const survey = new Survey(machine, target);
  try {
    const readings = await survey.readAll();
    const chronicle = new Chronicle();
    const probes = [...survey.probes.values()].filter(({ options }) => options.kind !== 'server');
    const hasTold = await Promise.all(probes.map((probe) => chronicle.fetch(probe)));
    const missing = probes
      .filter((_, index) => !hasTold[index])
      .map(({ options, reading }) => ({
        address: options.address,
        reason: reading?.problem?.text ?? 'it reports none',
      }));
    const failovers = chronicle.failovers(readings);
    const named = readings.group?.namer(readings) ?? ((text: string): string => text);
    const exitStatus = probes.some(({ reading }) => reading?.answer) ? 0 : 2;
    if (screen.isJson) {
      screen.json({ failovers, missing });
      return exitStatus;
    }
    for (const failover of failovers) {
      const { startMs, phases } = failover;
      const time = formatTimestamp(startMs, machine.clock.utcOffsetMs(startMs));
      screen.line(screen.colors.bold(wrap(`${time}: ${named(titleOf(failover))}`, 2, 0)));
      for (const { timeMs, observer, others, text } of joinedSteps(failover)) {
        const words = wrap(
          named(`${observer}${others === 0 ? '' : ` and ${others} more`}: ${text}`),
          TIME_WIDTH + 2,
        );
        screen.line(`${`+${timeMs - startMs} ms`.padStart(TIME_WIDTH)}  ${words}`);
      }
      if (phases.length > 0)
        screen.indented(phases.map(({ phase, ms }) => `${phase} ${formatDuration(ms)}`).join(', '));
      screen.line();
    }
    if (failovers.length === 0 && hasTold.includes(true))
      screen.line('No failover since the members started.');
    if (missing.length > 0) {
      const members = listed(missing.map(({ address, reason }) => `${address} (${reason})`));
      screen.line(
        wrap(
          named(`No history from ${members}.`) +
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

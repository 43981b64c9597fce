/**
 * Prints a line for each step of a failover, with the time since the last fault. A step that several members report is
 * printed once, unless the output is verbose.
 */
import { formatAddress } from '../../client/address.js';
import type { Platform } from '../../platform/platform.js';
import type { Member } from '../../topologies/member.js';
import type { Screen } from '../screen.js';
import type { Sighting } from '../../topologies/sighting.js';
import { textOfEvent } from '../event-texts.js';
import { COLUMNS, wrap } from '../wrap.js';

const GOOD_EVENTS: ReadonlySet<string> = new Set([
  ...['+switch-master', '+promoted-slave', 'master'],
  ...['promoted', 'state-ok', 'recovered'],
]);
const BAD_EVENTS: ReadonlySet<string> = new Set([
  ...['+sdown', '+odown', 'lost', 'exit'],
  ...['pfail', 'fail', 'state-fail'],
]);
const FAILED_ATTEMPT = /^-failover-abort|^election-held-back$|^vote-denied$/;
const TIME_WIDTH = 9;
const OBSERVER_WIDTH = 10;
const EVENT_WIDTH = 16;
const DETAIL_INDENT = 4;

export class EventPrinter {
  private faultMs: number | null = null;
  /** The steps that were printed since the last fault. */
  private readonly shownSteps = new Set<string>();

  /** @param isVerbose print every event, with the time of day */
  constructor(
    private readonly platform: Platform,
    private readonly screen: Screen,
    private readonly isVerbose: boolean,
  ) {}

  /** Prints a fault. The times of the following steps count from it. */
  fault(member: Member, event: string, detail: string): void {
    const timeMs = this.platform.clock.nowMs();
    this.faultMs = timeMs;
    this.shownSteps.clear();
    const text = `${formatAddress(member.announced)} ${detail}`.trimEnd();
    this.show({ timeMs, observer: member.name, event, detail: text });
  }

  show(sighting: Sighting): void {
    if (this.screen.isJson) {
      this.screen.json(sighting);
      return;
    }
    if (this.isVerbose) {
      this.print(sighting, sighting.detail);
      return;
    }
    const words = textOfEvent(sighting);
    if (words === null) return;
    const step = `${sighting.event} ${words}`;
    if (this.shownSteps.has(step)) return;
    this.shownSteps.add(step);
    this.print(sighting, words);
  }

  /** Prints an explanation below the steps. */
  explain(text: string): void {
    if (!this.screen.isJson) this.screen.indented(text, TIME_WIDTH + 2);
  }

  private print({ timeMs, observer, event }: Sighting, detail: string): void {
    const { colors } = this.screen;
    const before = `${this.timeOf(timeMs)}  ${observer.padEnd(OBSERVER_WIDTH)}  `;
    // The event column becomes narrower if the text then fits into one line.
    const room = COLUMNS - before.length - detail.length - 1;
    const name = event.padEnd(Math.min(EVENT_WIDTH, room));
    const used = before.length + name.length + 1;
    const text = wrap(detail, TIME_WIDTH + DETAIL_INDENT, used);
    this.screen.line(`${before}${colorOf(event)(name)} ${text}`.trimEnd());

    function colorOf(step: string): (text: string) => string {
      if (GOOD_EVENTS.has(step)) return colors.green;
      if (BAD_EVENTS.has(step)) return colors.red;
      return FAILED_ATTEMPT.test(step) ? colors.yellow : colors.cyan;
    }
  }

  /** The time since the last fault; the time of day before the first fault. Verbose output shows both. */
  private timeOf(timeMs: number): string {
    const timeOfDay = this.screen.timeOfDay(timeMs);
    const since = this.faultMs === null ? '' : `+${Math.round(timeMs - this.faultMs)} ms`;
    if (this.isVerbose) return `${timeOfDay} ${since.padStart(TIME_WIDTH)}`;
    return (since === '' ? timeOfDay.slice(0, '12:34:56'.length) : since).padStart(TIME_WIDTH);
  }
}

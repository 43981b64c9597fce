/**
 * Prints a line for each step of a failover, with the time since the last fault. A step that several members report is
 * printed once, unless the output is verbose.
 */
import { STEPS } from '../../../failover/steps.js';
import type { LocalFailoverObserver } from '../../../operations/monitoring/live/local-failover-observer.js';
import type { ObservedStep } from '../../../operations/monitoring/live/local-topology.js';
import {
  describeEvent,
  type LiveStep,
} from '../../../operations/monitoring/live/failover-event-translation.js';
import type { TopologyControl } from '../../topologies/control/topology-control.js';
import type { OutputPrinter } from '../output-printer.js';
import { COLUMNS, wrap } from '../text-layout.js';

const COLORS = { good: 'green', bad: 'red', doubtful: 'yellow', plain: 'cyan' } as const;
const TIME_WIDTH = 9;
const OBSERVER_WIDTH = 10;
const EVENT_WIDTH = 16;
const DETAIL_INDENT = 4;

export class EventPrinter {
  private faultMs: number | null = null;
  private isResetting = (): boolean => false;
  /** The steps that were printed since the last fault. */
  private readonly shownSteps = new Set<string>();

  /** @param isVerbose print every event, with the time of day */
  constructor(
    private readonly screen: OutputPrinter,
    private readonly observer: LocalFailoverObserver,
    private readonly isVerbose: boolean,
    private readonly publicAddresses: ReadonlyMap<string, string> = new Map(),
  ) {
    observer.on('step', (step) => this.show(step));
  }

  /** Prints a single line for each reset, instead of its steps. */
  follow(control: TopologyControl): void {
    this.isResetting = () => control.runningReset !== null;
    control.on('reset', () => {
      this.faultMs = null;
      this.shownSteps.clear();
      if (this.screen.isJson) this.screen.json({ event: 'reset' });
      else this.explain('The topology was reset.');
    });
  }

  explain(text: string): void {
    if (!this.screen.isJson) this.screen.indented(text, TIME_WIDTH + 2);
  }

  private show(step: LiveStep): void {
    const { observer } = this;
    const sighting = observer.observedStepOf(step);
    if (sighting === null || this.isResetting()) return;
    if (step.event === 'fault' || step.event === 'repaired') {
      this.faultMs = step.timeMs;
      this.shownSteps.clear();
    }
    if (this.screen.isJson) return this.screen.json(sighting);
    if (this.isVerbose) return this.print(step, sighting, sighting.detail);
    const member =
      observer.discovery === null ? observer.nameOf(step.member) || sighting.detail : step.member;
    const description = describeEvent(step, member);
    if (description === null) return;
    // The details come from the instances, which know only the addresses of each other's relays.
    const text = description.replace(
      /(?:\[[^\]\s]+\]|[\w.-]+):\d+/g,
      (relay) => this.publicAddresses.get(relay) ?? relay,
    );
    if (this.shownSteps.has(`${step.eventName} ${text}`)) return;
    this.shownSteps.add(`${step.eventName} ${text}`);
    this.print(step, sighting, text);
  }

  private print(step: LiveStep, { timeMs, observer, event }: ObservedStep, detail: string): void {
    const colored = this.screen.colors[COLORS[STEPS[step.event].tone ?? 'plain']];
    const before = `${this.timeOf(timeMs)}  ${observer.padEnd(OBSERVER_WIDTH)}  `;
    // The event column becomes narrower if the text then fits into one line.
    const room = COLUMNS - before.length - detail.length - 1;
    const name = event.padEnd(Math.min(EVENT_WIDTH, room));
    const used = before.length + name.length + 1;
    const text = wrap(detail, TIME_WIDTH + DETAIL_INDENT, used);
    this.screen.line(`${before}${colored(name)} ${text}`.trimEnd());
  }

  /** The time since the last fault; the time of day before the first fault. Verbose output shows both. */
  private timeOf(timeMs: number): string {
    const timeOfDay = this.screen.timeOfDay(timeMs);
    const since = this.faultMs === null ? '' : `+${Math.round(timeMs - this.faultMs)} ms`;
    if (this.isVerbose) return `${timeOfDay} ${since.padStart(TIME_WIDTH)}`;
    return (since === '' ? timeOfDay.slice(0, '12:34:56'.length) : since).padStart(TIME_WIDTH);
  }
}

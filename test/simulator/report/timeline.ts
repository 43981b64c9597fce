/** The events of a run as lines of text: faults, steps of failovers, starts and ends of processes, violations. */
import type { AbortReason, FailoverEvent, HoldReason } from '../../../src/failover/events.js';
import { describeStep } from '../../../src/failover/steps.js';
import { describeFault } from '../faults/fault.js';
import type { Ending, Scene } from '../run/scene.js';

export interface TimelineEntry {
  readonly atMs: number;
  /** The member that acts; empty for the simulator. */
  readonly member: string;
  /** Another member that the event concerns; empty: there is no other. */
  readonly peer: string;
  readonly text: string;
}

const ENDINGS: Readonly<Record<Ending, string>> = {
  kill: 'is killed',
  'power-loss': 'loses power',
  replacement: 'is replaced by an empty machine',
  shutdown: 'shuts down',
  exit: 'ends itself',
};

const causeOf = (reason: AbortReason | HoldReason): string =>
  reason.cause + ('why' in reason ? ` (${reason.why})` : '');
const CAUSES = { hold: causeOf, abort: causeOf };

export function recordTimeline(scene: Scene): TimelineEntry[] {
  const entries: TimelineEntry[] = [];
  const add = (member: string, text: string, peer = ''): void => {
    entries.push({ atMs: scene.nowMs, member, peer, text });
  };
  scene.on('noted', (text) => add('', text));
  scene.on('repaired', (what, member) => add('operator', `repairs: ${what}`, member));
  scene.on('fault', (fault) => add('', describeFault(fault)));
  scene.on('setting-changed', (server, { name, value }) => add(server, `takes ${name} ${value}`));
  scene.on('mode-switched', (isOn) => add('', `durable mode is ${isOn ? 'on' : 'off'}`));
  scene.on('composed', ({ name }) => add(name, 'starts'));
  scene.on('ending', ({ name }, how) => add(name, ENDINGS[how]));
  scene.on('failover-event', ({ name }, event) => {
    const peer = 'peer' in event && event.peer !== null ? scene.world.nameOf(event.peer.host) : '';
    const master = 'master' in event ? scene.world.nameOf(event.master.host) : '';
    add(name, describeEvent(event), peer === '' ? master : peer);
  });
  return entries;
}

/** The event as the member's history describes it, with short ids; otherwise the kind of the event. */
function describeEvent(event: FailoverEvent): string {
  const detail =
    'stage' in event ? ` ${event.stage}` : event.kind === 'epoch-advanced' ? ` ${event.epoch}` : '';
  const description = describeStep(event.kind, event, CAUSES) ?? event.kind + detail;
  return description.replace(/\b([0-9a-f]{8})[0-9a-f]{32}\b/g, '$1');
}

/** `   12.345 s  sentinel-1  wins epoch 3  (server-1)` */
export function timelineLine({ atMs, member, peer, text }: TimelineEntry): string {
  const time = (atMs / 1000).toFixed(3).padStart(9);
  return `${time} s  ${(member === '' ? '***' : member).padEnd(11)} ${text}${peer === '' ? '' : `  (${peer})`}`;
}

/** The entries as a Mermaid sequence diagram. */
export function mermaid(entries: readonly TimelineEntry[]): string {
  const participants = [...new Set(entries.flatMap(({ member, peer }) => [member, peer]))].filter(
    (name) => name !== '',
  );
  const lines = ['sequenceDiagram', ...participants.map((name) => `  participant ${name}`)];
  const [first, last] = [participants[0], participants.at(-1)];
  for (const { atMs, member, peer, text } of entries) {
    const label = `${(atMs / 1000).toFixed(3)} ${text.replaceAll(/[;:#]/g, ' ')}`;
    if (member === '') lines.push(`  Note over ${first},${last}: ${label}`);
    else if (peer === '' || peer === member) lines.push(`  Note over ${member}: ${label}`);
    else lines.push(`  ${member}->>${peer}: ${label}`);
  }
  return `${lines.join('\n')}\n`;
}

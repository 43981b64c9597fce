/** Gray failures: degraded links and wrong clocks. */
import type { Impairment } from '../../../src/base/platform/virtual/network/lossy-links.js';
import { addressOf, parseMemberName } from '../../../src/member/model/member-list.js';
import type { Undo } from '../faults/fault.js';
import type { ServedWorld } from './served-world.js';

const MAX_PACKET_BYTES = 1400;
const LOSS = 0.08;
/** Shorter than the silence after which a machine counts as dead. */
const FLAP_DOWN_MS = 250;
const FLAP_UP_MS = 700;

interface LinkFault {
  /** A master with this fault must be replaced within this time. */
  readonly limitMs: number;
  readonly flaps?: boolean;
  impairments(host: string, serverPort: number): Impairment[];
}

export const LINK_FAULTS = {
  'packet loss': { limitMs: 30_000, impairments: (to) => [{ to, loss: LOSS }] },
  'flapping link': { limitMs: 30_000, flaps: true, impairments: (host) => [{ to: host }, { from: host }] },
  'large inbound packets dropped': {
    limitMs: 4000,
    impairments: (to) => [{ to, largerThanBytes: MAX_PACKET_BYTES }],
  },
  'large outbound packets dropped': {
    limitMs: 4000,
    impairments: (from) => [{ from, largerThanBytes: MAX_PACKET_BYTES }],
  },
  // Without acknowledgements TCP sends nothing on these connections either. Those that the host opens still work.
  'port blocked inbound': {
    limitMs: 4000,
    impairments: (host, port) => [
      { to: host, destinationPort: port },
      { from: host, sourcePort: port },
    ],
  },
} satisfies Record<string, LinkFault>;

export type LinkFaultName = keyof typeof LINK_FAULTS;

export const GRAY_TRIALS = [
  ...(Object.keys(LINK_FAULTS) as LinkFaultName[]),
  'packet loss everywhere',
  'packet loss at a replica',
  'load that resembles packet loss',
  'proxy cut off from the master',
  'successor with a wrong clock',
  'restart with a wrong clock',
  'clock step at the master',
  'clock step everywhere',
] as const;

/** Random plans do not draw these trials, because their large values exceed the shrunk knobs. */
const HEAVY_TRAFFIC_TRIALS = [
  'heavy traffic over a lossy link',
  'flapping link under heavy traffic',
  'congested link',
] as const;

export type GrayTrial = (typeof GRAY_TRIALS | typeof HEAVY_TRAFFIC_TRIALS)[number];

export function isGrayTrial(name: string): name is GrayTrial {
  return [...GRAY_TRIALS, ...HEAVY_TRAFFIC_TRIALS].some((each) => each === name);
}

export function impairLink(world: ServedWorld, host: string, name: LinkFaultName): Undo {
  const { virtualWorld } = world;
  const fault: LinkFault = LINK_FAULTS[name];
  const { port } = addressOf(
    parseMemberName(host),
    world.machine(host).options.isCluster === true ? 'clients' : 'server',
  );
  let isOver = false;
  let repair: Undo;
  const impair = (): void => {
    if (isOver) return;
    repair = virtualWorld.network.impair(fault.impairments(host, port));
    if (fault.flaps !== true) return;
    virtualWorld.scheduleAt(world.nowMs + FLAP_DOWN_MS, null, repair);
    virtualWorld.scheduleAt(world.nowMs + FLAP_DOWN_MS + FLAP_UP_MS, null, impair);
  };
  impair();
  return () => {
    isOver = true;
    repair();
  };
}

/** Steps the wall clock of a machine, also for the processes that it starts later. */
export function stepClock(world: ServedWorld, host: string, byMs: number): void {
  const machine = world.machine(host);
  const clockRate = machine.options.clock?.clockRate ?? 1;
  machine.options = {
    ...machine.options,
    clock: { clockRate, wallClockOffsetMs: machine.process.wallClockOffsetMs + byMs },
  };
  for (const process of world.virtualWorld.host(host).processes) process.wallClockOffsetMs += byMs;
}

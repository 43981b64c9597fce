/** Shrinks a random subset of the size limits, as FoundationDB does with its knobs, so that ordinary values take the rare paths. */
import { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { betweenOnLogScale, oneOf } from '../draw.js';
import type { AnyPlan, KnobName, PlannedKnobs } from '../plan.js';

const KIB = 1024;

/** The range of each shrunk value. */
const RANGES: Readonly<Record<KnobName, readonly [least: number, most: number]>> = {
  // The pipelines of clients with small values fit into these, so the checkers excuse no error of theirs.
  proxyClientBytes: [5 * KIB, 8 * KIB],
  proxyGuaranteedBytes: [4 * KIB, 5 * KIB],
  'session-max-reply-bytes': [4 * KIB, 32 * KIB],

  sharedBufferBytes: [64, 8 * KIB],
  proxyTotalBytes: [8 * KIB, 256 * KIB],
  proxyLastQueuePosition: [1, 16 * KIB],
  proxyUnconfirmedBytes: [1, KIB],
  proxyBatchBytes: [1, KIB],
  proxyClusterWindow: [1, 8],
  proxyGatheredBytes: [1, 256],
  linkFirstWindowBytes: [512, 8 * KIB],
  linkWindowGrowthBytes: [1, 32 * KIB],
  linkFrameBytes: [32, 2 * KIB],
  linkShortDataBytes: [16, 512],
  linkMediumDataBytes: [128, 8 * KIB],
  linkBusyBytes: [1, 4 * KIB],
  sessionUnitCommands: [1, 8],
  sessionOpenUnitBytes: [1, KIB],
  sessionSharedMarkBytes: [64, KIB],
  sessionLargeMarkBytes: [1, 128],
  sessionReferencedBytes: [1, 64],
  messagePositionIntervalBytes: [1, KIB],
  'session-max-memory': [2 * KIB, 64 * KIB],
  'message-backlog-size': [16 * KIB, 32 * KIB],
  clientEarlyFlushBytes: [8, 4 * KIB],
  clientReadAheadBytes: [16, 4 * KIB],
  clientQueuedReadAheadBytes: [16, KIB],
  journalWriteBytes: [64, 8 * KIB],
  journalCheckpointBytes: [4 * KIB, 64 * KIB],
  streamWindowBytes: [4 * KIB, 64 * KIB],
  streamBatchBytes: [1, KIB],
  streamPieceBytes: [64, 4 * KIB],
  streamInterleavedBytes: [1, 256],
  snapshotPieceBytes: [256, 4 * KIB],
  snapshotQueuedBytes: [1, 4 * KIB],
  snapshotLaggingBytes: [1, 16 * KIB],
  snapshotUnwrittenBytes: [64, 4 * KIB],
  spoolBlockBytes: [64, KIB],
  spoolMemoryBytes: [1, 2 * KIB],
  spoolFileBytes: [256, 4 * KIB],
  spoolGrowthBytes: [1, 4 * KIB],
  diskBacklogMarkBytes: [16, 4 * KIB],
  diskBacklogSpanBytes: [64, 16 * KIB],
  migrationSliceBytes: [16, KIB],
  migrationSliceKeys: [1, 8],
  migrationWindowBytes: [64, 4 * KIB],
  socketBufferBytes: [16 * KIB, 64 * KIB],
};

/** A master without memory for sessions may leave any outcome unknown, which would hide other faults if it were common. */
const RARE_KNOB: KnobName = 'session-max-memory';

export const knobs = {
  name: 'knobs',
  share: 1,
  add<Kind extends AnyPlan>(plan: Kind, random: SeededRandom): Kind {
    const share = oneOf(random, [0.1, 0.5, 0.9]);
    const shrunk: PlannedKnobs = {};
    for (const name of Object.keys(RANGES) as KnobName[]) {
      // Each knob has its own random numbers, so a new one does not change the others.
      const knobRandom = new SeededRandom(`${plan.kind}/${plan.seed}/knobs/${name}`);
      const [min, max] = RANGES[name];
      if (knobRandom.chance(name === RARE_KNOB ? share / 5 : share))
        shrunk[name] = betweenOnLogScale(knobRandom, min, max);
    }
    // The proxy's other limits have no effect below `proxyGuaranteedBytes`.
    if ('proxyClientBytes' in shrunk || 'proxyTotalBytes' in shrunk)
      shrunk.proxyGuaranteedBytes ??= RANGES.proxyGuaranteedBytes[0];
    return { ...plan, knobs: shrunk };
  },
};

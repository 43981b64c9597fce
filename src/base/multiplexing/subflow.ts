/**
 * One real connection of a shared link. TCP delivers in order, so a short reply would wait behind all bytes that the kernel already holds
 * (head-of-line blocking). A link therefore sends long output on additional connections, chosen by size, which the network queues
 * separately.
 */
import type { Knobs } from '../platform/tuning-constants.js';
import type { Connection } from '../platform/platform.js';
import { FrameWriter } from './frame-writer.js';
import { FrameReader, type FrameHandler } from './frames.js';
import type { VirtualConnection } from './virtual-connection.js';

/** Subflow 0 is the link's first connection. */
export const SUBFLOW_COUNT = 3;

export function subflowIndexFor(sizeBytes: number, knobs: Knobs): number {
  return sizeBytes <= knobs.linkShortDataBytes ? 0 : sizeBytes <= knobs.linkMediumDataBytes ? 1 : 2;
}

export class Subflow {
  readonly writer: FrameWriter;
  readonly reader: FrameReader;
  /** The virtual connections with credit whose output waits for this subflow, in the order of their turns. */
  readonly rotation = new Set<VirtualConnection>();
  hasEnded = false;
  /** When this side last acknowledged the subflow's input. */
  acknowledgedAtMs = -Infinity;

  constructor(
    readonly index: number,
    readonly connection: Connection,
    handler: FrameHandler,
    knobs: Knobs,
  ) {
    this.writer = new FrameWriter(connection, knobs);
    this.reader = new FrameReader(handler, knobs.linkShortDataBytes);
  }
}

/** The sizes that a plan can shrink: the product's knobs, some directives, and the kernel's socket buffers. */
import { sessionDirectives } from '../../../src/base/config/directives/sessions.js';
import { DEFAULT_KNOBS } from '../../../src/base/platform/tuning-constants.js';
import type { WorldOptions } from '../../../src/base/platform/virtual/world.js';
import type { AnyPlan } from './plan.js';

/** The configuration lines for the directives among the plan's knobs. */
export function knobLines({ knobs = {} }: AnyPlan): string[] {
  return Object.entries(knobs).flatMap(([name, value]) =>
    name in sessionDirectives ? `${name} ${value}` : [],
  );
}

export function worldOptionsOf({ kind, seed, latency, syncLatency, knobs }: AnyPlan): WorldOptions {
  const { socketBufferBytes, monotonicStartMs, wallClockStartMs: startMs } = knobs ?? {};
  return {
    seed: `${kind}/${seed}`,
    latency,
    syncLatency,
    shuffleTies: true,
    knobs,
    socketBufferBytes,
    monotonicStartMs,
    startMs,
  };
}

/** The bytes of a client's commands and replies that the proxy is guaranteed to retain. */
export function keptByProxyBytes({ knobs }: AnyPlan): number {
  const { proxyGuaranteedBytes, proxyClientBytes } = { ...DEFAULT_KNOBS, ...knobs };
  const mayBeFull = knobs?.proxyTotalBytes !== undefined;
  return mayBeFull ? proxyGuaranteedBytes : Math.max(proxyGuaranteedBytes, proxyClientBytes);
}

/** The bytes of a session's replies that a master is guaranteed to retain. */
export function keptBySessionBytes({ knobs = {} }: AnyPlan): number {
  return 'session-max-memory' in knobs ? 0 : (knobs['session-max-reply-bytes'] ?? Infinity);
}

/**
 * Applies `repl-backlog-size`. With `repl-backlog-follows-maxmemory` the size is derived from the memory limit, because the backlog counts
 * as used memory.
 */
import { memoryLimitBytes } from '../../base/config/memory-limit.js';
import type { Server } from '../../engine/server/server.js';

const MIN_DERIVED_BYTES = 16 * 1024;
const MAX_DERIVED_BYTES = 64 * 1024 * 1024;
const MAXMEMORY_FRACTION = 1 / 16;
/** The backlog's fraction of the memory of the machine or container, if `maxmemory` is not set. */
const MEMORY_LIMIT_FRACTION = 1 / 32;

export function derivedBacklogBytes(limitBytes: number): number {
  return clamped(limitBytes * MAXMEMORY_FRACTION);
}

function clamped(bytes: number): number {
  return Math.max(MIN_DERIVED_BYTES, Math.min(MAX_DERIVED_BYTES, Math.floor(bytes)));
}

export function followBacklogSize(
  { config, platform }: Pick<Server, 'config' | 'platform'>,
  resize: (sizeBytes: number) => void,
): void {
  let appliedBytes = config.values['repl-backlog-size'];
  config.follow(
    ['repl-backlog-size', 'repl-backlog-follows-maxmemory', 'maxmemory', 'memory-limit-divisor'],
    () => {
      const { values } = config;
      // The operator has chosen a size with CONFIG SET.
      if (values['repl-backlog-size'] !== appliedBytes)
        config.assign('repl-backlog-follows-maxmemory', false);
      if (values['repl-backlog-follows-maxmemory']) {
        const limitBytes = memoryLimitBytes(values);
        const sizeBytes =
          limitBytes > 0
            ? derivedBacklogBytes(limitBytes)
            : clamped(platform.memory.limitBytes() * MEMORY_LIMIT_FRACTION);
        config.assign('repl-backlog-size', sizeBytes);
      }
      appliedBytes = values['repl-backlog-size'];
      resize(appliedBytes);
    },
  );
}

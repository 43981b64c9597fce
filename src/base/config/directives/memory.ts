/** Directives for memory: its limit, eviction, expiry and freeing. */

import type { DirectiveTable } from '../directive.js';
import { INT_MAX, SAFE_MAX, choice, integer, memory, yesNo } from '../value-types.js';

const none = { effect: 'none' } as const;

export const memoryDirectives = {
  maxmemory: memory({ default: 0, min: 0, max: SAFE_MAX }),
  // The servers of a machine share `maxmemory`, so each divides it by this.
  'memory-limit-divisor': integer({ default: 1, min: 1, max: INT_MAX, isInternal: true }),
  // A master evicts nothing below this size, because it may have inherited the data of a master with more memory.
  'memory-limit-floor': memory({ default: 0, min: 0, max: SAFE_MAX, isLeftOutOfAll: true, isInternal: true }),
  'maxmemory-policy': choice(
    [
      'volatile-lru',
      'volatile-lfu',
      'volatile-random',
      'volatile-ttl',
      'volatile-lrm',
      'allkeys-lru',
      'allkeys-lfu',
      'allkeys-random',
      'allkeys-lrm',
      'noeviction',
    ],
    'noeviction',
  ),
  'maxmemory-samples': integer({ default: 5, min: 1, max: 64, clampsAtStart: true }),
  'maxmemory-eviction-tenacity': integer({ default: 10, min: 0, max: 100 }),
  'lfu-log-factor': integer({ default: 10, min: 0, max: INT_MAX }),
  'lfu-decay-time': integer({ default: 1, min: 0, max: INT_MAX }),
  'active-expire-effort': integer({ default: 1, min: 1, max: 10 }),
  'lazyfree-lazy-eviction': yesNo(false),
  /** These two directives choose between DEL and UNLINK in the replication stream. */
  'lazyfree-lazy-expire': yesNo(false),
  'lazyfree-lazy-server-del': yesNo(false),
  'lazyfree-lazy-user-del': yesNo(false),
  'lazyfree-lazy-user-flush': yesNo(false, none),
  activerehashing: yesNo(true, none),
  /** Compaction always runs, and needs no tuning. */
  activedefrag: yesNo(false, none),
  'active-defrag-cycle-min': integer({ default: 1, min: 1, max: 99, ...none }),
  'active-defrag-cycle-max': integer({ default: 25, min: 1, max: 99, ...none }),
  'active-defrag-threshold-lower': integer({ default: 10, min: 0, max: 1000, ...none }),
  'active-defrag-threshold-upper': integer({ default: 100, min: 0, max: 1000, ...none }),
  'active-defrag-max-scan-fields': integer({ default: 1000, min: 1, max: SAFE_MAX, ...none }),
  'active-defrag-ignore-bytes': memory({ default: 100 * 1024 * 1024, min: 1, max: SAFE_MAX, ...none }),
} satisfies DirectiveTable;

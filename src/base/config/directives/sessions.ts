/** Directives for the sessions and the messages that a server keeps for proxies. */

import { MIB } from '../../platform/units.js';
import type { DirectiveTable } from '../directive.js';
import { INT_MAX, integer, memory } from '../value-types.js';

/** A snapshot stores all sessions in one string, so the upper bounds keep them below V8's limit for strings. */
export const sessionDirectives = {
  'session-max-reply-bytes': memory({ default: 4 * MIB, min: 0, max: 64 * MIB }),
  'session-max-memory': memory({ default: 64 * MIB, min: 0, max: 256 * MIB }),
  'session-timeout': integer({ default: 300, min: 1, max: INT_MAX }),
  'message-backlog-size': memory({ default: 16 * MIB, min: 16 * 1024, max: 256 * MIB }),
} satisfies DirectiveTable;

/** Directives for the sessions and the messages that a server keeps for proxies. */

import type { DirectiveTable } from '../directive.js';
import { INT_MAX, integer, memory } from '../value-types.js';

const MEGABYTE = 1024 * 1024;

/** A snapshot stores all sessions in one string, so the upper bounds keep them below V8's limit for strings. */
export const sessionDirectives = {
  'session-max-reply-bytes': memory({ default: 4 * MEGABYTE, min: 0, max: 64 * MEGABYTE }),
  'session-max-memory': memory({ default: 64 * MEGABYTE, min: 0, max: 256 * MEGABYTE }),
  'session-timeout': integer({ default: 300, min: 1, max: INT_MAX }),
  'message-backlog-size': memory({ default: 16 * MEGABYTE, min: 16 * 1024, max: 256 * MEGABYTE }),
} satisfies DirectiveTable;

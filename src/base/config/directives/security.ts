/** Directives for passwords, access rules and protected commands. */

import type { Directive, DirectiveTable, Effect } from '../directive.js';
import { SAFE_MAX, choice, integer, optionalText, text } from '../value-types.js';

const clientAccess = (effect: Effect = 'full'): Directive<'no' | 'yes' | 'local'> =>
  choice(['no', 'yes', 'local'], 'no', { immutable: true, effect });

export const securityDirectives = {
  requirepass: optionalText({ sensitive: true }),
  aclfile: text({ immutable: true }),
  'acl-pubsub-default': choice(['allchannels', 'resetchannels'], 'resetchannels'),
  'acllog-max-len': integer({ default: 128, min: 0, max: SAFE_MAX }),
  'enable-protected-configs': clientAccess(),
  'enable-debug-command': clientAccess(),
  'enable-module-command': clientAccess('none'),
} satisfies DirectiveTable;

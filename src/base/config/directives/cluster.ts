/** Directives of cluster mode. */

import { refused, type Directive, type DirectiveTable } from '../directive.js';
import { INT_MAX, SAFE_MAX, choice, integer, memory, optionalText, text, yesNo } from '../value-types.js';

const MAX_HOSTNAME_LENGTH = 255;

function checkHostname(value: string): string | null {
  if (value.length > MAX_HOSTNAME_LENGTH) return 'Hostnames must be less than 256 characters';
  return /^[A-Za-z0-9.-]*$/.test(value)
    ? null
    : 'Hostnames may only contain alphanumeric characters, hyphens or dots';
}

/** Refuses the characters that have a meaning in nodes.conf. Redis accepts some of them. */
function checkNodeName(value: string): string | null {
  return /[!#$%&()*+:;<>?@[\]^{|}~ ,="\\\x00-\x1f\x7f]/.test(value)
    ? 'Announced human node name contained invalid character'
    : null;
}

/** Accepts an address or a host name. The cluster bus has 46 bytes for it. */
function checkAnnouncedAddress(value: string): string | null {
  return /^[0-9A-Za-z.:_%-]{0,45}$/.test(value) ? null : 'Announced address contained invalid character';
}

/** `if-empty` is Valkey's third value. Other words get the error of Redis, which has two. */
function noFailover(): Directive<'yes' | 'no' | 'if-empty'> {
  const { type, ...directive } = choice(['yes', 'no', 'if-empty'], 'no', {
    alias: 'cluster-slave-no-failover',
  });
  const parse: typeof type.parse = (args, context) => {
    const parsed = type.parse(args, context);
    return 'value' in parsed ? parsed : refused("argument must be 'yes' or 'no'");
  };
  return { ...directive, type: { ...type, parse } };
}

export const clusterDirectives = {
  'cluster-enabled': yesNo(false, { immutable: true }),
  'cluster-config-file': text({ default: 'nodes.conf', immutable: true }),
  // Valkey's cluster manager refuses to move slots from a node that lacks this directive.
  'cluster-databases': integer({
    default: 1,
    min: 1,
    max: 1,
    rangeReason: 'a cluster of this server has only database 0',
    isRecent: true,
    effect: 'none',
    immutable: true,
    hidden: true,
  }),
  'cluster-port': integer({ default: 0, min: 0, max: 65535, immutable: true }),
  'cluster-bus-port-protected-mode': yesNo(false, { isRecent: true }),
  'cluster-bus-secrets': optionalText({ sensitive: true, isLeftOutOfAll: true }),
  'cluster-bus-secrets-optional': yesNo(false, { isLeftOutOfAll: true }),
  'cluster-node-timeout': integer({ default: 15000, min: 0, max: SAFE_MAX }),
  'cluster-ping-interval': integer({ default: 0, min: 0, max: SAFE_MAX, hidden: true }),
  'cluster-down-when-refused': yesNo(false),
  'cluster-election-delay': choice(['standard', 'fast'], 'fast'),
  'cluster-forget-timeout': integer({ default: 0, min: 0, max: SAFE_MAX }),
  'cluster-preferred-zone': optionalText(),
  'cluster-replace-unwritable-master': yesNo(false),
  'cluster-shard-elections': yesNo(false, { immutable: true, isLeftOutOfAll: true }),
  'cluster-replica-validity-factor': integer({
    default: 10,
    min: 0,
    max: INT_MAX,
    alias: 'cluster-slave-validity-factor',
  }),
  'cluster-replica-no-failover': noFailover(),
  'cluster-migration-barrier': integer({ default: 1, min: 0, max: INT_MAX }),
  'cluster-allow-replica-migration': yesNo(true),
  'cluster-require-full-coverage': yesNo(true),
  'cluster-allow-reads-when-down': yesNo(false),
  'cluster-allow-pubsubshard-when-down': yesNo(true),
  'cluster-link-sendbuf-limit': memory({ default: 0, min: 0, max: SAFE_MAX }),
  'cluster-announce-ip': optionalText({ clusterCheck: checkAnnouncedAddress }),
  'cluster-announce-port': integer({ default: 0, min: 0, max: 65535 }),
  'cluster-announce-tls-port': integer({ default: 0, min: 0, max: 65535 }),
  'cluster-announce-bus-port': integer({ default: 0, min: 0, max: 65535 }),
  'cluster-announce-hostname': optionalText({ check: checkHostname }),
  'cluster-announce-human-nodename': optionalText({ clusterCheck: checkNodeName }),
  'cluster-preferred-endpoint-type': choice(['ip', 'hostname', 'unknown-endpoint'], 'ip'),
} satisfies DirectiveTable;

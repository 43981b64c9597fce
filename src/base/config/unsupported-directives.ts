/** Recognizes configuration of newer Redis and Valkey versions that this server refuses, and says what to do about it. */
import { toLowerAscii } from '../resp/ascii.js';
import { refused, type Directive } from './directive.js';

export const NO_ROLES =
  "ACL roles of Valkey 9.2 are not supported: give each user its role's rules as a selector, in parentheses, and remove the role";

const OF_VALKEY: ReadonlySet<string> = new Set([
  ...['forkless-infrastructure-enabled', 'forkless-policy', 'repl-compression', 'repl-throttling-enabled'],
  ...['priority-preemptive-poll-interval-us', 'priority-subnets', 'maxclients-reserved', 'maxmemory-scripts'],
  ...['hotkeys-top-k', 'hotkeys-sampling-percentage', 'hotkeys-window-seconds'],
  ...['tls-alt-cert-file', 'tls-alt-key-file'],
]);

/** The reason for refusing a line that begins with this lower-case name; null if it is not a known directive of a newer server. */
export function newerLineProblem(name: string): string | null {
  if (name === 'role') return NO_ROLES;
  return OF_VALKEY.has(name)
    ? `'${name}' belongs to a feature of Valkey 9.2 that this server lacks: remove the line`
    : null;
}

/** Whether an ACL rule assigns roles. */
export function isRoleRule(rule: string): boolean {
  return /^role=/i.test(rule);
}

/** Refuses the values that Valkey 9.2 has added to a directive, with advice on what to use instead. */
export function withoutNewerValues<Value>(
  { type, ...directive }: Directive<Value>,
  values: readonly string[],
  step: string,
): Directive<Value> {
  const parse: typeof type.parse = (args, context) =>
    values.includes(toLowerAscii(args[0] ?? ''))
      ? refused(`'${args[0]}' is a value of Valkey 9.2 that this server lacks: ${step}`)
      : type.parse(args, context);
  return { ...directive, type: { ...type, parse } };
}

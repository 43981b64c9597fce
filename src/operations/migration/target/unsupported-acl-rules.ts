/** Finds the source's users whose rules name a command or category of a newer server, which the target would refuse. */
import type { Reply } from '../../../client/reply.js';
import { isAbsentCommand } from '../../../engine/server/acl/unsupported-commands.js';
import { parseSubject, type Assignment } from '../../../instance/administration/config-changes.js';
import { unsupportedUser, type SourceAccess } from '../source/users-and-settings.js';

const COMMAND_RULE = /^\(?([+-]([^)]+))\)?$/;

/** @param queryTarget sends requests to a master of the target */
export async function withoutUnknownRules(
  shards: readonly SourceAccess[],
  queryTarget: (requests: readonly (readonly string[])[]) => Promise<readonly Reply[]>,
): Promise<readonly SourceAccess[]> {
  const isUser = ([subject]: Assignment): boolean => parseSubject(subject).kind === 'user';
  if (!shards.some(({ assignments }) => assignments.some(isUser))) return shards;
  const [commands, categories] = await queryTarget([
    ['COMMAND', 'LIST'],
    ['ACL', 'CAT'],
  ]);
  // Without these lists, the copy still reports each user that the target refuses.
  if (!Array.isArray(commands) || !Array.isArray(categories)) return shards;
  const known = new Set([...commands.map(String), '@all', ...categories.map((name) => `@${String(name)}`)]);
  const containers = new Set([...known].filter((name) => name.includes('|')).map(commandOf));
  // After a command without subcommands, `|` introduces its first argument.
  const isAccepted = (name: string): boolean =>
    known.has(name) ||
    isAbsentCommand(name) ||
    (known.has(commandOf(name)) && !containers.has(commandOf(name)));
  const unknownRuleOf = (assignment: Assignment): string | undefined =>
    (isUser(assignment) ? (assignment[1] ?? []) : [])
      .map((rule) => COMMAND_RULE.exec(rule))
      .find((match) => match !== null && !isAccepted(match[2].toLowerCase()))?.[1];
  return shards.map(({ assignments, remarks }) => ({
    assignments: assignments.filter((assignment) => unknownRuleOf(assignment) === undefined),
    remarks: remarks.concat(
      assignments.flatMap((assignment) => {
        const rule = unknownRuleOf(assignment);
        return rule === undefined
          ? []
          : unsupportedUser(parseSubject(assignment[0]).name, `the rule ${rule}`, 'remove that rule');
      }),
    ),
  }));
}

function commandOf(name: string): string {
  return name.split('|')[0];
}

/** A setting that was changed, or has to change, for a whole group of `vedette serve` is one cause, and no member's file or restart fixes it. Pure. */
import { allServers, type Scene } from '../findings/rule.js';
import { advice, type Step } from '../findings/shell.js';
import type { ServedMembers } from '../served-members.js';
import { settingOf } from '../topology.js';
import { absorbing, stepsOf, type Draft } from './draft.js';

/** @param causes the gravest first */
export function withChangedSettings(
  causes: readonly Draft[],
  { topology }: Scene,
  { roster }: ServedMembers,
): Draft[] {
  let drafts = [...causes];
  for (const { name, command } of roster.changedSettings) {
    const root = drafts.find(({ commands }) => commands.some((step) => sets(step, name)));
    if (root === undefined) continue;
    const value = allServers(topology)
      .flatMap((server) => settingOf(server, name) ?? [])
      .at(0);
    const cause = {
      ...root,
      reason: `${root.reason} CONFIG SET or an edited --config has changed ${name}${value === undefined ? '' : ` to ${value}`} for the whole group.`,
      commands: [
        advice('Set another value with CONFIG SET, or revert the change:'),
        ...root.commands.filter((step) => !sets(step, name)),
        ...stepsOf({ command }),
      ],
    };
    drafts = joinedInto(cause, name, drafts);
  }
  // The replicas of a full master are full too, and the master's CONFIG SET reaches them all.
  const full = drafts.find(
    ({ code, commands }) => code === 'master-down' && commands.some((step) => sets(step, 'maxmemory')),
  );
  return full === undefined ? drafts : joinedInto(full, 'maxmemory', drafts);
}

function sets(step: Step, name: string): boolean {
  return step.kind === 'advice' && step.setting === name;
}

/** Replaces the drafts that a setting fixes by one cause. */
function joinedInto(cause: Draft, name: string, drafts: readonly Draft[]): Draft[] {
  // A member derives its backlog from maxmemory.
  const effects = drafts.filter(
    ({ code, commands }) =>
      commands.some((step) => sets(step, name)) || (name === 'maxmemory' && code === 'small-backlog'),
  );
  return [absorbing(cause, effects), ...drafts.filter((each) => !effects.includes(each))];
}

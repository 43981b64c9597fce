/** A setting that was changed for a whole group of `vedette serve` is one cause, and no member's file or restart mends it. Pure. */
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
    const sets = (step: Step): boolean => step.kind === 'advice' && step.setting === name;
    const root = drafts.find(({ commands }) => commands.some(sets));
    if (root === undefined) continue;
    // A member derives its backlog from maxmemory.
    const effects = drafts.filter(
      ({ code, commands }) => commands.some(sets) || (name === 'maxmemory' && code === 'small-backlog'),
    );
    const value = allServers(topology)
      .flatMap((server) => settingOf(server, name) ?? [])
      .at(0);
    const cause = {
      ...root,
      reason: `${root.reason} CONFIG SET or an edited --config has changed ${name}${value === undefined ? '' : ` to ${value}`} for the whole group.`,
      commands: [
        advice('Give it another value with CONFIG SET, or take the change back:'),
        ...root.commands.filter((step) => !sets(step)),
        ...stepsOf({ command }),
      ],
    };
    drafts = [absorbing(cause, effects), ...drafts.filter((each) => !effects.includes(each))];
  }
  return drafts;
}

/** A setting that was changed, or has to change, for a whole group is one cause, and no member's file or restart fixes it. Pure. */
import { isActive } from '../../../../../member/model/known-members.js';
import { advice, type Step } from '../../advice/step.js';
import { sanitized } from '../../managed/admin-command-advice.js';
import type { GroupContext } from '../../managed/members.js';
import { absorbing, type RootCause } from '../../root-causes.js';
import { allServers, settingOf } from '../../topology.js';

/** The reports lack the former value of these settings, so reverting them could evict keys. */
const UNSAFE_TO_REVERT = ['maxmemory', 'maxmemory-policy', 'repl-backlog-size'];

/** @param causes the most severe first */
export function withChangedSettings(
  causes: readonly RootCause[],
  { topology, group }: GroupContext,
): RootCause[] {
  let drafts = [...causes];
  const report = group.reports.find(isActive);
  for (const name of report?.changedSettings.map(sanitized) ?? []) {
    const root = drafts.find(({ commands }) => commands.some((step) => sets(step, name)));
    if (root === undefined) continue;
    const value = allServers(topology)
      .flatMap((server) => settingOf(server, name) ?? [])
      .at(0);
    // With `--shards` a server has only its share of maxmemory.
    const isShared = value === undefined || (name === 'maxmemory' && group.layout !== null);
    const hasCommand = root.commands.some(
      ({ action }) => action?.kind === 'command' && action.effect === 'repairs',
    );
    const others = root.commands.filter((step) => !sets(step, name));
    const revert = group.step(`vedette group changes --revert ${name} ${report!.name}`);
    const cause = {
      ...root,
      reason: `${root.reason} CONFIG SET or an edited --config has changed ${name}${isShared ? '' : ` to ${value}`} for the whole group.`,
      commands: !UNSAFE_TO_REVERT.includes(name)
        ? [advice('Set another value with CONFIG SET, or revert the change:'), ...others, revert]
        : hasCommand
          ? root.commands
          : [advice('Set another value with CONFIG SET.'), ...others],
    };
    drafts = joinedInto(cause, name, drafts);
  }
  // The replicas of a full master are full too, and one CONFIG SET reaches all shards.
  const full = drafts.find(
    ({ code, commands }) => code === 'master-down' && commands.some((step) => sets(step, 'maxmemory')),
  );
  return full === undefined ? drafts : joinedInto(full, 'maxmemory', drafts);
}

function sets(step: Step, name: string): boolean {
  return step.kind === 'advice' && step.setting === name;
}

/** Replaces the drafts that a setting fixes by one cause. */
function joinedInto(cause: RootCause, name: string, drafts: readonly RootCause[]): RootCause[] {
  // A member derives its backlog from maxmemory.
  const effects = drafts.filter(
    ({ code, commands }) =>
      commands.some((step) => sets(step, name)) || (name === 'maxmemory' && code === 'small-backlog'),
  );
  return [absorbing(cause, effects), ...drafts.filter((each) => each !== cause && !effects.includes(each))];
}

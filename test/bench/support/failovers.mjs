/** The failover benchmarks make their trials with the runner of `vedette compare`. */
import { completeSettings } from '../../../dist/apps/vedette/compare/command.js';
import { planOf, runComparison } from '../../../dist/apps/vedette/compare/run.js';
import { platform } from './harness.mjs';

/**
 * Kills masters, and resolves with the columns of the results.
 * @param flags options of `vedette compare`
 * @param isWanted chooses among the columns that the options give
 * @param openLoad other clients than the built-in ones
 */
export async function measureKills(flags, isWanted = () => true, openLoad = undefined) {
  const given = await completeSettings(platform, {
    fault: ['kill'],
    rate: 500,
    clients: 10,
    engine: ['vedette'],
    ...flags,
  });
  const settings = { ...given, waitsForRejoin: false };
  const plan = (await planOf(platform, settings)).filter(({ column }) => isWanted(column));
  const onTrial = ({ column }, number) => console.error(`trial ${number}: ${column.mode}`);
  const { results, endedBy } = await runComparison(platform, settings, plan, onTrial, openLoad);
  if (endedBy !== null) throw endedBy;
  for (const { problem } of results.columns) if (problem !== undefined) throw new Error(problem);
  return results.columns;
}

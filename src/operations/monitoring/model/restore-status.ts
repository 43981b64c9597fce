/** A topology that is the target of an incomplete restore. Pure. */
import { advice } from './advice/step.js';
import { effectsAt, type Rule } from './findings/rule.js';

export const incompleteRestore: Rule = function* ({ groups }) {
  const masters = groups.map(({ master }) => master).filter(({ info }) => info.has('restore_incomplete'));
  if (masters.length === 0) return;
  const { info } = masters.find((master) => master.info.get('restore_scope') === '') ?? masters[0];
  const scope = info.get('restore_scope') ?? '';
  const isRunning = masters.some((master) => master.info.get('restore_running') === '1');
  const subject = `${scope === '' ? 'the data' : `the keys of ${scope}`} from ${info.get('restore_source')}`;
  yield {
    code: 'incomplete-restore',
    severity: scope === '' ? 'down' : 'at-risk',
    title: isRunning ? 'The restore is still running' : 'The restore was interrupted',
    members: [],
    reason: `Clients get the error RESTORING for ${subject} until they are complete.`,
    commands: isRunning
      ? []
      : [
          advice(
            'To finish it, run the same `vedette restore` again. To give it up, run `vedette restore --discard` with ' +
              'the same target, which deletes the restored keys, or `vedette restore --serve-incomplete`, which keeps them.',
          ),
        ],
    explains: scope === '' ? effectsAt(masters, 'master-down') : [],
  };
};

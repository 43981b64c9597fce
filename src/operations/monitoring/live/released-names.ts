/** The names under which programs know some steps from the JSON outputs of 0.1.0. */
import type { StepKind } from '../../../failover/steps.js';

/** `up --json` tells a faulty link by the signs of a frozen member. The detail tells them apart. */
const SIGNS = new Map([
  ['cut', 'paused'],
  ['link', 'paused'],
  ['healed', 'resumed'],
]);

export function releasedSign(sign: string): string {
  return SIGNS.get(sign) ?? sign;
}

/** /history.json tells the end of a fault as the end of a suspicion. */
export function releasedKind(kind: StepKind): StepKind {
  return kind === 'repaired' ? 'cleared' : kind;
}

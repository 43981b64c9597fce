/** Durable groups compare their data every second, and all logs have checksums and a watermark. No fault may cause a false alarm. */
import type { AnyPlan } from '../plan.js';

export const integrityChecks = {
  name: 'integrity-checks',
  share: 0.25,
  add: <Kind extends AnyPlan>(plan: Kind): Kind => ({ ...plan, checksIntegrity: true }),
};

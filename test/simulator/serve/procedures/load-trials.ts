/** A healthy group gets a finite load while another client writes. */
import { between, oneOf } from '../../plan/draw.js';
import { FiniteLoad, LOAD_TAG, type FiniteLoadName } from '../finite-loads.js';
import type { Steps } from './steps.js';

/** The minimum duration of a load: above the default of `--down-after`, and below that of `--busy-timeout`. */
const MIN_LOAD_MS = 5000;
const MAX_LOAD_MS = 25_000;
/** A suspicion that the load has raised would lead to an election within this time. */
const OBSERVATION_MS = 4000;

/** `harmless-load`: finite load alone changes no master and fails no command. */
export function applyLoad(steps: Steps, name: FiniteLoadName): boolean {
  const { world, random, roster, scene } = steps;
  const bystander = steps.longTimeoutClient(`{${LOAD_TAG}} beside the ${name}`);
  if (!steps.expect('liveness', () => bystander.acknowledged.size > 0, 'a new client cannot write'))
    return false;
  world.advance(between(random, 0, 1000));
  const totalMs = between(random, MIN_LOAD_MS, MAX_LOAD_MS);
  const load = new FiniteLoad(world, oneOf(random, roster.members), name, totalMs);
  const what = `the ${name} of ${totalMs} ms`;
  if (!steps.expect('harmless-load', () => load.isOver || load.harm !== null, `${what} has no end`))
    return false;
  world.advance(OBSERVATION_MS);
  const harm = load.harm ?? bystander.errors.at(0);
  load.close();
  bystander.stop();
  if (harm !== undefined) scene.violate('harmless-load', `${what}: ${harm}`);
  return harm === undefined;
}

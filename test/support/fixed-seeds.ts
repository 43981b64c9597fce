/**
 * Runs before each test file. Property tests draw from one seed, so the same commit gives the same result.
 * `npm run explore` sets VEDETTE_SEED to other seeds.
 */
import fc from 'fast-check';

export const SEED = Number(process.env.VEDETTE_SEED ?? 20240601);

fc.configureGlobal({ seed: SEED });

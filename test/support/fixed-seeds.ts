/**
 * The seed of all property tests, so that the same commit gives the same result. `npm run explore` sets VEDETTE_SEED to
 * other seeds.
 */
export const SEED = Number(process.env.VEDETTE_SEED ?? 20240601);

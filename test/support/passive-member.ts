/** Makes a bare server follow the rules of one under `vedette serve`. */
import type { Administration } from '../../src/engine/server/administration-hooks.js';

export const PASSIVE_MEMBER: Administration = {
  isOpenToClients: true,
  intercept: () => false,
  hides: () => false,
  acknowledge: (_client, _kind, _names, writeReply) => writeReply(),
};

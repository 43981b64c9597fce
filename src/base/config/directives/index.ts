/**
 * The table of all directives, for parsing, CONFIG, the command line and the tests of conf/. Each file in this directory declares the
 * directives of one topic.
 */

import type { ValuesOf } from '../directive.js';
import { clusterDirectives } from './cluster.js';
import { compatibilityDirectives } from './compatibility.js';
import { encodingDirectives } from './encoding.js';
import { loggingDirectives } from './logging.js';
import { memoryDirectives } from './memory.js';
import { networkDirectives } from './network.js';
import { persistenceDirectives } from './persistence.js';
import { processDirectives } from './process.js';
import { replicationDirectives } from './replication.js';
import { securityDirectives } from './security.js';
import { sessionDirectives } from './sessions.js';
import { tlsDirectives } from './tls.js';

/** All directives by their newer name. */
export const DIRECTIVES = {
  ...networkDirectives,
  ...tlsDirectives,
  ...processDirectives,
  ...loggingDirectives,
  ...securityDirectives,
  ...memoryDirectives,
  ...persistenceDirectives,
  ...replicationDirectives,
  ...sessionDirectives,
  ...clusterDirectives,
  ...encodingDirectives,
  ...compatibilityDirectives,
};

export type DirectiveName = keyof typeof DIRECTIVES;

export type ConfigValues = ValuesOf<typeof DIRECTIVES>;

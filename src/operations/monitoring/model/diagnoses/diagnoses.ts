/**
 * Mistakes in the configuration of manually managed instances. A diagnosis names the instances that are wrong, rests on facts whose
 * value is known, and lists the findings that only follow from it. Pure.
 */
import type { Rule } from '../findings/rule.js';
import { ADDRESS_DIAGNOSES } from './unreachable-addresses.js';
import { CLUSTER_DIAGNOSES } from './cluster.js';
import { GUARD_BLOCKS } from './data-loss-guard-blocks.js';
import { lostHistories } from './resync-data-loss-warnings.js';
import { REPLICATION_DIAGNOSES } from './replication.js';
import { SENTINEL_FILE_DIAGNOSES } from './sentinel-config-files.js';
import { SENTINEL_LOGIN_DIAGNOSES } from './sentinel-logins.js';
import { stuckFailovers } from './stuck-failovers.js';

export const DIAGNOSES: readonly Rule[] = [
  lostHistories,
  ...GUARD_BLOCKS,
  stuckFailovers,
  ...SENTINEL_FILE_DIAGNOSES,
  ...SENTINEL_LOGIN_DIAGNOSES,
  ...REPLICATION_DIAGNOSES,
  ...ADDRESS_DIAGNOSES,
  ...CLUSTER_DIAGNOSES,
];

/**
 * Makes the model of a topology from the answers of its instances, in three steps: what was observed (`facts/`), what that means
 * (`findings/`, `diagnoses/`, `causes/`), and what to do (`advice/`). Pure.
 */
import type { Readings } from '../reading/reading.js';
import { Shell } from './advice/shell.js';
import { absentInstances } from './causes/absences.js';
import { causesOf, rootsIn } from './causes/causes.js';
import { outlookOf } from './causes/outlook.js';
import { clusterTopology } from './cluster-topology.js';
import { DIAGNOSES } from './diagnoses/diagnoses.js';
import { withResyncWarnings } from './diagnoses/lost-history.js';
import { COMMON_RULES, MANUAL_RULES } from './findings/findings.js';
import { sceneOf, statusOf } from './scene.js';
import { sentinelTopology } from './sentinel-topology.js';
import { assessGroup } from './served/assess-group.js';
import type { Status } from './status.js';
import { nameAt } from './topology.js';

/** @param cli the words that begin a command of vedette-cli for these instances, with their options for TLS */
export function assess(readings: Readings, cli: readonly string[]): Status {
  if (readings.group !== undefined) return assessGroup(readings.group, readings, cli);
  const topology = readings.mode === 'cluster' ? clusterTopology(readings) : sentinelTopology(readings);
  const scene = sceneOf(readings, topology, new Shell(cli, readings));
  const observations = withResyncWarnings(
    [...COMMON_RULES, ...MANUAL_RULES, ...DIAGNOSES].flatMap((rule) => [...rule(scene)]),
    scene,
  );
  const causes = causesOf(rootsIn(scene, observations, absentInstances(scene)), nameAt);
  return statusOf(scene, observations, causes, (health) => outlookOf(scene, health, causes));
}

/**
 * Builds the model of a topology from the responses of its instances, in three steps: what was observed (`facts/`), what that means
 * (`findings/`, `diagnoses/`, `causes/`), and what to do (`advice/`). Pure.
 */
import type { Readings } from '../reading/instance-responses.js';
import { AdviceWriter } from './advice/advice-writer.js';
import { absentInstances } from './causes/down-instances.js';
import { causesOf, rootsIn } from './causes/root-causes.js';
import { availabilitySummaryOf } from './causes/availability-summary.js';
import { clusterTopology } from './cluster-topology.js';
import { unsavedData } from './diagnoses/data-loss-guard-blocks.js';
import { DIAGNOSES } from './diagnoses/diagnoses.js';
import { withResyncWarnings } from './diagnoses/resync-data-loss-warnings.js';
import { exposureOf } from './data-loss-exposure.js';
import { COMMON_RULES, MANUAL_RULES, STANDALONE_RULES } from './findings/findings.js';
import { assessmentContextOf, statusOf } from './shared-assessment-steps.js';
import { sentinelTopology } from './sentinel-topology.js';
import { assessGroup } from './managed/assess-group.js';
import type { Status } from './status.js';
import { nameAt, type Topology } from './topology.js';
import { rememberedTopology, standaloneTopology } from './topology-without-sentinels.js';

/** @param cli the start of a vedette-cli command line for these instances, with their TLS options */
export function assess(readings: Readings, cli: readonly string[]): Status {
  if (readings.group !== undefined) return assessGroup(readings.group, readings, cli);
  const context = assessmentContextOf(readings, topologyOf(readings), new AdviceWriter(cli, readings));
  const rules =
    readings.mode === 'standalone'
      ? [...STANDALONE_RULES, unsavedData]
      : [...COMMON_RULES, ...MANUAL_RULES, ...DIAGNOSES];
  const observations = withResyncWarnings(
    rules.flatMap((rule) => [...rule(context)]),
    context,
  );
  const causes = causesOf(rootsIn(context, observations, absentInstances(context)), nameAt);
  const status = statusOf(context, observations, causes, (health) =>
    availabilitySummaryOf(context, health, causes),
  );
  return { ...status, exposure: status.health === 'healthy' ? exposureOf(context) : undefined };
}

export function topologyOf(readings: Readings): Topology {
  if (readings.mode === 'cluster') return clusterTopology(readings);
  if (readings.mode === 'standalone') return standaloneTopology(readings);
  const topology = sentinelTopology(readings);
  return topology.sentinels.length > 0 ? topology : (rememberedTopology(readings) ?? topology);
}

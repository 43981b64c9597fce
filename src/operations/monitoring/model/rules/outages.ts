/** Rules about deployments that cannot be read, and about masters and slots that accept no writes. */
import { isNumericAddress } from '../../../../base/platform/ip-address.js';
import { capitalized, listed } from '../../../../base/text/format.js';
import { splitAddress } from '../../../../client/printable-text.js';
import { isResponding } from '../../reading/instance-responses.js';
import type { AdviceWriter } from '../advice/advice-writer.js';
import { advice, withSentence, type Step } from '../advice/step.js';
import type { MigrationStatus } from '../status.js';
import { allServers, type Group, type Server } from '../topology.js';
import { demandsTooManyReplicas, lacksReplicas } from '../write-availability.js';
import { describeDenial } from './access.js';
import { describeAbsence, RESUME, startOf } from './down-instances.js';
import { isOverloaded, relieve } from './overload.js';
import type { AssessmentContext, Explanations, JudgedGroup, Observation } from './rule.js';
import { causedByFaulty, causedByInstance, effectsAt, type FindingRef } from './finding-references.js';

/** Whether nothing is known about the deployment beyond the given addresses. */
function isUnread({ readings, topology, adviceWriter }: AssessmentContext): boolean {
  return readings.mode === 'sentinel' && !adviceWriter.isManaged
    ? topology.sentinels.every(({ response }) => response === null)
    : topology.sentinels.length === 0 && allServers(topology).length === 0;
}

/** A given address that replies is running, so it shows no outage. */
export function* unreadableSeeds(context: AssessmentContext): Explanations {
  const { seeds, byAddress, mode } = context.readings;
  const { isManaged } = context.adviceWriter;
  for (const seed of isUnread(context) ? seeds : []) {
    const problem = byAddress.get(seed)?.problem;
    if (problem?.kind === 'denied')
      yield { members: [seed], ...describeDenial(problem, mode === 'sentinel' && !isManaged) };
    // Members report themselves why their instances do not work.
    else if (!isManaged && problem && (isResponding(problem) || problem.kind === 'unexpected'))
      yield {
        title: 'An instance answers, but cannot be read',
        members: [seed],
        reason: `${capitalized(problem.text)}.`,
      };
  }
}

export function* noResponse(context: AssessmentContext, earlier: readonly Observation[]): Explanations {
  const { readings, topology, adviceWriter } = context;
  const { seeds, byAddress, mode } = readings;
  if (!isUnread(context) || earlier.some(({ code }) => code === 'unchecked')) return;
  const problems = seeds.flatMap((seed) => byAddress.get(seed)?.problem ?? []);
  const subject =
    mode === 'cluster' ? 'node' : mode === 'sentinel' && !adviceWriter.isManaged ? 'sentinel' : 'server';
  const isStopped = adviceWriter.isManaged && problems.every(({ kind }) => kind === 'refused');
  const step = problems.some(({ speaksTls }) => speaksTls === true)
    ? 'Run this command with --tls.'
    : `Check the address, and start the ${subject} if it has stopped. If others are running, name one of those.`;
  yield {
    title: `No ${subject} answers`,
    members: seeds,
    reason: [...new Set(problems.map(describeAbsence))].join(' '),
    commands: seeds.map((address) =>
      isStopped
        ? adviceWriter.start({ address }, 'server')
        : withSentence(step, adviceWriter.at({ address }, 'PING')),
    ),
    causedBy: isStopped ? [{ address: null, codes: ['member-down'] }] : causedByFaulty(topology.sentinels),
  };
}

export function* unmonitoredNames(context: AssessmentContext): Explanations {
  const { readings, topology, adviceWriter } = context;
  const { names } = readings;
  const unknown = names.filter((name) => !topology.groups.some((group) => group.name === name));
  if (isUnread(context) || topology.sentinels.length === 0 || (names.length > 0 && unknown.length === 0))
    return;

  const [sentinel] = topology.sentinels;
  const others = [
    ...new Set(topology.sentinels.flatMap(({ response }) => response?.masters.map(({ name }) => name) ?? [])),
  ];
  yield {
    title: `No sentinel monitors ${unknown.length === 0 ? 'a master' : listed(unknown)}`,
    members: [sentinel.address],
    reason:
      others.length === 0
        ? 'Clients that ask the sentinels find no master.'
        : `Clients that ask for that name find no master. The sentinels monitor ${listed(others, others.length)}.`,
    commands: [
      ...(others.length === 0
        ? []
        : [advice('Check --name first, because a master must have only one name.')]),
      withSentence(
        'Give each sentinel the address of the master, with SENTINEL MONITOR.',
        adviceWriter.change(sentinel, 'SENTINEL', 'MONITOR', unknown[0] ?? 'NAME', 'HOST', 'PORT', 'QUORUM'),
      ),
    ],
  };
}

/** A given address that no other finding mentions. A host name may be that of an instance which is known to be down. */
export function* silentSeeds({ readings: { seeds, byAddress }, topology }: AssessmentContext): Explanations {
  const known = [...allServers(topology), ...topology.sentinels];
  if (known.length === 0) return;
  const silent = known
    .filter(({ response }) => response === null)
    .map(({ address }) => splitAddress(address).port);
  for (const seed of seeds) {
    const problem = byAddress.get(seed)?.problem;
    if (!problem || known.some(({ address }) => address === seed)) continue;
    if (!isNumericAddress(splitAddress(seed).host) && silent.includes(splitAddress(seed).port)) continue;
    yield {
      title: 'A given address cannot be read',
      members: [seed],
      reason: `${describeAbsence(problem)} No other instance names that address.`,
    };
  }
}

export function* masterDown(group: JudgedGroup, context: AssessmentContext): Explanations {
  const { adviceWriter } = context;
  const { master, replicas, verdict, cause } = group;
  if (cause === null) return;
  const stopped = [master, ...replicas].filter(({ isAlive }) => !isAlive);
  yield {
    title: cause.title,
    members: [master.address],
    reason: master.isAlive
      ? (cause.reason ?? `${capitalized(cause.text)}.`)
      : describeAbsence(master.problem),
    evidence: [verdict.acceptsWrites],
    commands:
      relieve(master, adviceWriter) ??
      (stopped.length > 0 && (!master.isAlive || lacksReplicas(master))
        ? stopped.map((server) =>
            server.problem?.isReached === true && !adviceWriter.isManaged ? RESUME : startOf(server, context),
          )
        : unblock(master, replicas, adviceWriter)),
    causedBy: causesOfOutage(group, context),
  };
}

function causesOfOutage(group: Group, { groups, topology }: AssessmentContext): FindingRef[] {
  const { master, replicas } = group;
  if (master.isAlive && lacksReplicas(master) && !demandsTooManyReplicas(master, replicas))
    return replicas
      .filter(({ isLinked, isAlive }) => isLinked !== true || !isAlive)
      .map((each) => ({
        ...causedByInstance(each, 'broken-replication', 'passwords-differ'),
        setting: 'masterauth',
      }));
  // Room for more clients would not end an outage that is caused by memory.
  if (master.response?.write?.code === 'OOM' && isOverloaded(master)) return [];
  if (causedByFaulty([master]).length > 0 || master.info.get('cluster_state') !== 'fail')
    return [causedByInstance(master)];
  return topology.uncovered.length > 0
    ? [{ address: null, codes: ['uncovered-slots'] }]
    : causedByFaulty(groups.map((other) => other.master));
}

/** The commands for a master that runs, and that an operator's command may keep from writing. */
function unblock(master: Server, replicas: readonly Server[], adviceWriter: AdviceWriter): Step[] {
  if (demandsTooManyReplicas(master, replicas))
    return adviceWriter.setNow(
      master,
      'min-replicas-to-write',
      replicas.length - 1,
      'Add replicas, or lower it at every server',
    );
  if (master.response?.write?.code === 'TIMEOUT')
    return [
      advice('Unless a switchover or a migration is running, end the pause:'),
      adviceWriter.unblock(master, 'CLIENT', 'UNPAUSE'),
    ];
  if (master.response?.write?.code === 'MISCONF') return repairDisk(master, adviceWriter);
  return [adviceWriter.at(master, 'INFO')];
}

export function repairDisk(server: Server, adviceWriter: AdviceWriter): Step[] {
  return [
    advice('Free space on its disk, or fix the permissions of its directory. Its log has the error.'),
    adviceWriter.at(server, 'INFO', 'persistence'),
  ];
}

/** A node that does not respond may have the keys of a slot. */
function slotSteps({ topology, adviceWriter }: AssessmentContext): Step[] {
  const nodes = allServers(topology);
  return adviceWriter.isManaged || nodes.every(({ response }) => response !== null)
    ? adviceWriter.fixSlots(nodes[0])
    : [advice('Bring back the nodes that do not answer, and check again.')];
}

export function* uncoveredSlots(context: AssessmentContext): Explanations {
  const { topology } = context;
  if (topology.uncovered.length === 0) return;
  yield {
    title: 'Some slots are not covered by any master',
    reason: `No node serves the slots ${listed(topology.uncovered)}.`,
    commands: slotSteps(context),
  };
}

export function* openSlots(context: AssessmentContext): Explanations {
  const open = allServers(context.topology).flatMap(({ address, response }) => {
    const { migrating = [], importing = [] } = response?.cluster?.myself ?? {};
    return [...migrating, ...importing].map(([slot]) => ({ address, slot }));
  });
  if (open.length === 0) return;
  yield {
    title: 'A slot migration has left open slots',
    members: open.map(({ address }) => address),
    reason: `It has not finished for slot ${listed([...new Set(open.map(({ slot }) => String(slot)))])}. If it is still running, wait for it.`,
    commands: slotSteps(context),
  };
}

export function* incompleteRestore({ groups }: AssessmentContext): Explanations {
  const masters = groups.map(({ master }) => master).filter(({ info }) => info.has('restore_incomplete'));
  if (masters.length === 0) return;
  const { info } = masters.find((master) => master.info.get('restore_scope') === '') ?? masters[0];
  const scope = info.get('restore_scope') ?? '';
  const isRunning = masters.some((master) => master.info.get('restore_running') === '1');
  const subject = `${scope === '' ? 'the data' : `the keys of ${scope}`} from ${info.get('restore_source')}`;
  yield {
    severity: scope === '' ? 'down' : 'at-risk',
    title: isRunning ? 'The restore is still running' : 'The restore was interrupted',
    reason: `Clients get the error RESTORING for ${subject} until they are complete.`,
    commands: isRunning
      ? []
      : [
          advice(
            'To finish it, run the same `vedette restore` again. To give it up, run `vedette restore --discard` with ' +
              'the same target, which deletes the restored keys, or `vedette restore --serve-incomplete`, which keeps them.',
          ),
        ],
    explains: scope === '' ? effectsAt(masters, 'master-down') : [],
  };
}

function migrationField(groups: readonly Group[], name: string): string | null {
  const values = groups.map(({ master }) => master.info.get(`migration_${name}`));
  return values.find((value) => value !== undefined && value !== '' && value !== '0') ?? null;
}

export function migrationStatus(groups: readonly Group[]): MigrationStatus | undefined {
  const field = (name: string): string | null => migrationField(groups, name);
  const [phase, source, failure] = ['phase', 'source', 'failure'].map(field);
  if (phase === null) return undefined;
  const clients = field('forwarding') ? 'Its proxies forward clients to the source' : 'It refuses clients';
  const settled =
    phase === 'importing'
      ? `This is the target of a migration from ${source}. ${clients} until the cutover.`
      : `The migration from ${source} was rolled back. ${clients}.`;
  const unfinished = `The ${phase === 'importing' ? 'cutover from' : 'rollback to'} ${source} has not finished`;
  return { phase, source, failure, text: field('switching') ? `${unfinished}.` : settled };
}

export function* failedMigration({ groups }: AssessmentContext): Explanations {
  const { phase, failure, text = '' } = migrationStatus(groups) ?? {};
  const proxyProblem = migrationField(groups, 'proxy_problem');
  if (migrationField(groups, 'switching') !== null) {
    const [step, other] = phase === 'importing' ? ['cutover', 'rollback'] : ['rollback', 'cutover'];
    const undo = phase === 'releasing' ? '' : `, or undo it with \`vedette migrate ${other}\``;
    yield {
      severity: 'down',
      title: text.slice(0, -1),
      reason: 'The group serves no clients meanwhile, and the source may be fenced.',
      commands: [advice(`Unless \`vedette migrate ${step}\` is still running, run it again${undo}.`)],
    };
  }
  if (proxyProblem !== null)
    yield {
      title: 'A proxy cannot forward its clients',
      reason: proxyProblem,
      commands: [advice('`vedette migrate forward` tests all proxies, and names what they need.')],
    };
  if (failure)
    yield {
      title: 'The migration has stopped',
      reason: `${failure}. Fix that, and run \`vedette migrate follow\` again.`,
    };
}

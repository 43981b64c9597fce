/** The requests to the control of a running topology: the shape of each, and its effect. docs/reference/library.md#control describes them. */
import * as v from 'valibot';
import { formatAddress } from '../../../client/address.js';
import { keyOfMaster, membersOf, partiesOf } from '../../topologies/control/member-selectors.js';
import type { TopologyControl } from '../../topologies/control/topology-control.js';
import { LabError } from '../../topologies/errors.js';
import type { Member, MemberState } from '../../topologies/member.js';

export interface Controlled {
  readonly control: TopologyControl;
  /** Whether the topology's data is in a directory of the user, in which case a reset is refused. */
  readonly keepsData: boolean;
  /** The variables of `--exec`. */
  variables(): Readonly<Record<string, string>>;
}

export interface ShownMember {
  readonly name: string;
  /** The member's address for clients. */
  readonly address: string;
  readonly state: MemberState;
}

export interface Action {
  readonly method: 'GET' | 'POST';
  /** @throws LabError, with the code BAD_REQUEST for a body of another shape */
  run(controlled: Controlled, body: unknown): Promise<object>;
}

/** The maximum delay of a Node timer. */
const MAX_TIME_MS = 2 ** 31 - 1;

const TARGETS = 'must be a name or a role, or a list of them';
const TIME = 'must be a number of milliseconds';
const targets = v.pipe(
  v.union([v.string(), v.pipe(v.array(v.string()), v.nonEmpty(TARGETS))], TARGETS),
  v.transform((given) => [given].flat()),
);
const milliseconds = v.pipe(v.number(TIME), v.minValue(0, TIME), v.maxValue(MAX_TIME_MS, TIME));
const timeoutMs = v.optional(milliseconds);

export const ACTIONS: Readonly<Record<string, Action>> = {
  kill: post({ target: targets }, async ({ control }, { target }) =>
    toEach(control, await membersOf(control, target), (member) => control.kill(member)),
  ),
  pause: post({ target: targets }, async ({ control }, { target }) =>
    toEach(control, inState(await membersOf(control, target), 'running'), (member) => control.pause(member)),
  ),
  resume: post({ target: v.optional(targets) }, async ({ control }, { target }) => {
    const paused = control.topology.members.filter(({ state }) => state === 'paused');
    const members = target === undefined ? paused : inState(await membersOf(control, target), 'paused');
    return toEach(control, members, (member) => control.resume(member));
  }),
  restart: post({ target: v.optional(targets) }, async ({ control }, { target }) => {
    if (target !== undefined)
      return toEach(control, await membersOf(control, target), (member) => control.restart(member));
    const stopped = control.topology.members.filter(({ state }) => state !== 'running');
    return toEach(control, stopped, (member) => control.revive(member));
  }),
  partition: post({ target: targets, from: v.optional(targets) }, async ({ control }, { target, from }) => {
    const left = await partiesOf(control, target);
    const right = from && (await partiesOf(control, from)).filter((party) => !left.includes(party));
    if (right?.length === 0)
      throw new LabError('BAD_REQUEST', 'from names only parties that target names too');
    control.partition(left, right);
    return shownParties(control, left);
  }),
  delay: post({ target: targets, delayMs: milliseconds }, async ({ control }, { target, delayMs }) => {
    const parties = await partiesOf(control, target);
    for (const party of parties) control.slow(party, delayMs);
    return shownParties(control, parties);
  }),
  'drop-replies': post({ target: targets }, async ({ control }, { target }) =>
    toEach(control, await membersOf(control, target), ({ name }) => control.dropReplies(name)),
  ),
  heal: post({}, ({ control }) => {
    // Without relays no link can be cut, so healing succeeds in any topology.
    if (control.hasLinks) control.heal();
    return Promise.resolve({});
  }),
  switchover: post(
    { target: v.optional(v.string('must be master or master:KEY'), 'master'), timeoutMs },
    async ({ control }, { target, timeoutMs }) => {
      const key = keyOfMaster(target);
      if (key === null) throw new LabError('BAD_REQUEST', 'target must be master or master:KEY');
      return { master: shown(control, await control.switchover(key, timeoutMs)) };
    },
  ),
  reset: post({}, async ({ control, keepsData }) => {
    if (keepsData) throw new LabError('NOT_SUPPORTED', 'A reset would delete the data that --dir keeps');
    await control.reset();
    return {};
  }),
  'wait-for-failover': post({ timeoutMs }, async ({ control }, { timeoutMs }) => ({
    master: shown(control, await control.waitForFailover(timeoutMs)),
  })),
  'wait-until-settled': post({ timeoutMs }, async ({ control }, { timeoutMs }) => {
    await control.settled(timeoutMs);
    return {};
  }),
  timeline: { method: 'GET', run: ({ control }) => Promise.resolve({ timeline: control.timeline.soFar }) },
  topology: { method: 'GET', run: describeTopology },
};

function post<const Entries extends v.ObjectEntries>(
  entries: Entries,
  run: (
    controlled: Controlled,
    body: v.InferOutput<v.StrictObjectSchema<Entries, undefined>>,
  ) => Promise<object>,
): Action {
  const schema = v.strictObject(entries);
  return {
    method: 'POST',
    run: (controlled, body) => {
      const parsed = v.safeParse(schema, body);
      if (parsed.success) return run(controlled, parsed.output);
      return Promise.reject(new LabError('BAD_REQUEST', problemText(parsed.issues[0], Object.keys(entries))));
    },
  };
}

function problemText(issue: v.BaseIssue<unknown>, fields: readonly string[]): string {
  const field = issue.path?.[0].key;
  if (typeof field !== 'string') return 'The body must be a JSON object';
  if (!fields.includes(field))
    return `There is no field ${field}. This request has ${fields.join(', ') || 'none'}`;
  return issue.input === undefined ? `The field ${field} is missing` : `${field} ${issue.message}`;
}

/** Checks all members before the first one is changed. @throws LabError WRONG_STATE */
function inState(members: readonly Member[], state: MemberState): readonly Member[] {
  const other = members.find((member) => member.state !== state);
  if (other !== undefined) throw new LabError('WRONG_STATE', `${other.name} is not ${state}`);
  return members;
}

async function toEach(
  control: TopologyControl,
  members: readonly Member[],
  apply: (member: Member) => Promise<void> | void,
): Promise<object> {
  await Promise.all(members.map(async (member) => apply(member)));
  return { members: members.map((member) => shown(control, member)) };
}

function shownParties(control: TopologyControl, parties: readonly string[]): object {
  const members = control.topology.members.filter(({ name }) => parties.includes(name));
  return { members: members.map((member) => shown(control, member)) };
}

function shown({ topology }: TopologyControl, member: Member): ShownMember {
  return { name: member.name, address: formatAddress(topology.clientAddressOf(member)), state: member.state };
}

async function describeTopology({ control, variables }: Controlled): Promise<object> {
  const masters = await control.roles.masters();
  const roleOf = (member: Member): string | null => {
    if (member.role === 'sentinel') return 'sentinel';
    if (masters.includes(member)) return 'master';
    return member.state === 'running' ? 'replica' : null;
  };
  return {
    members: control.topology.members.map((member) => ({ ...shown(control, member), role: roleOf(member) })),
    variables: variables(),
  };
}

/** Asks the servers and sentinels of a group for their state, as an operator would. */
import { infoFields, type InfoFields } from '../../../src/client/info.js';
import { elementsOf, fieldsOf, ReplyError } from '../../../src/client/reply.js';
import { masterNamesOf } from './configuration.js';
import { keyOf, type Ledger } from './ledger.js';
import type { Machine } from './machine.js';
import type { GroupState } from './outcome.js';
import type { Site } from './site.js';

const REFUSALS_IN_INFO = [
  ['empty_master', 'refused'],
  ['resync_blocked', 'cannot-save'],
  ['replica_dataset', 'unsynchronised'],
] as const;

export function isLinkUp(site: Site, replica: Machine): boolean {
  return replicationInfo(site, replica).get('master_link_status') === 'up';
}

export function readGroupState(site: Site, ledger: Ledger): GroupState {
  const members = site.servers.filter(({ shouldRun, isStranger }) => shouldRun && !isStranger);
  const infos = new Map(members.map((machine) => [machine, replicationInfo(site, machine)]));
  const views = readSentinels(site);
  const masters = members.filter((machine) => infos.get(machine)?.get('role') === 'master');
  const master = masters.find((machine) => machine === views.at(0)?.master) ?? masters.at(0);
  const servers = [...infos].map(([machine, info]) => {
    const inInfo = REFUSALS_IN_INFO.filter(([name, value]) => info.get(name) === value).map((field) =>
      field.join(':'),
    );
    const atSentinels = views.flatMap(({ histories }) => histories.get(machine) ?? []);
    return {
      name: machine.name,
      problem: machine === master ? null : findReplicaProblem(site, machine, info, master),
      refusals: [...new Set([...inInfo, ...atSentinels])],
      writesLostByMaster: master === undefined ? 0 : ledger.countLostByMaster(machine, master),
      missingWrites: ledger.countMissing(machine),
      looksUnrelated: master !== undefined && machine.hasLoadedKeys && !ledger.shareWrites(machine, master),
    };
  });
  if (master === undefined) return { master: null, problem: null, servers };
  const wrong = views.find((view) => view.master !== master);
  const problem =
    wrong === undefined
      ? findWriteProblem(site, master)
      : `${wrong.sentinel} names ${wrong.master?.name ?? 'no server'} for ${wrong.name}, although ${master.name} is the master`;
  return { master: master.name, problem, servers };
}

function replicationInfo(site: Site, machine: Machine): InfoFields {
  return infoFields(site.call(machine, ['INFO', 'replication'])[0]);
}

function findReplicaProblem(
  site: Site,
  machine: Machine,
  info: InfoFields,
  master: Machine | undefined,
): string | null {
  if (!machine.member.isRunning) return `has ended (${machine.startFailure ?? 'by itself'})`;
  if (info.get('role') === 'master') return 'is a second master';
  const followed = site.serverAt(info.get('master_host'));
  if (info.get('master_link_status') !== 'up') return `has no link to ${followed?.name ?? 'its master'}`;
  // A chain of replicas works too.
  const isDownstream =
    master !== undefined && (followed === master || followed?.masterHost === master.member.address);
  return isDownstream ? null : `follows ${followed?.name ?? 'an unknown server'}`;
}

/** The probe passes every check of a write, but changes nothing, so an idle group stays idle. */
function findWriteProblem(site: Site, master: Machine): string | null {
  const [reply] = site.call(master, ['SET', keyOf('probe'), 1, 'XX']);
  if (reply === null) return null;
  return `the master ${master.name} replies ${reply instanceof ReplyError ? reply.code : 'nothing'} to a write`;
}

/** What one sentinel says about one master name. */
interface SentinelView {
  readonly sentinel: string;
  readonly name: string;
  readonly master: Machine | undefined;
  readonly histories: ReadonlyMap<Machine | undefined, string>;
}

function readSentinels(site: Site): SentinelView[] {
  return site.runningSentinels.flatMap((sentinel) =>
    masterNamesOf(site.setup).map((name) => {
      const [address, replicas] = site.call(
        sentinel,
        ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name],
        ['SENTINEL', 'REPLICAS', name],
      );
      const histories = new Map<Machine | undefined, string>();
      for (const fields of elementsOf(replicas ?? null).map(fieldsOf)) {
        const history = fields?.get('history');
        if (history !== undefined) histories.set(site.serverAt(fields?.get('ip')), `history:${history}`);
      }
      return {
        sentinel: sentinel.name,
        name,
        master: site.serverAt(elementsOf(address ?? null).at(0)),
        histories,
      };
    }),
  );
}

/** Builds the `sentinel ...` lines of a configuration file. Arguments with special characters are quoted. */
import type { OptionLines } from '../../base/config/rewriter.js';
import { quoteArg } from '../../base/resp/ascii.js';
import { defaultOptions, type MasterConfiguration, type SentinelConfiguration } from './configuration.js';
import { MASTER_SETTINGS, RENAMED_COMMANDS } from './master-settings.js';

/**
 * The lines for `configuration`. The option of a master's lines ends in the master's name, as config-writer.ts assigns the
 * lines of a file.
 * @param formerMasters names of masters that are no longer monitored, whose lines are removed
 */
export function configurationLines(
  configuration: SentinelConfiguration,
  formerMasters: Iterable<string>,
): OptionLines[] {
  // Plain loops, because a sentinel with hundreds of masters does this for each vote.
  const all = globalLines(configuration);
  for (const master of configuration.masters) addMasterLines(all, master);
  for (const name of formerMasters) {
    for (const option of MASTER_OPTIONS) all.push({ option: `sentinel ${option} ${name}`, lines: [] });
  }
  return all;
}

function globalLines({ myId, currentEpoch, options }: SentinelConfiguration): OptionLines[] {
  const defaults = defaultOptions();
  const line = (name: string, value: string | number | bigint, force: boolean): OptionLines => ({
    option: `sentinel ${name}`,
    lines: [{ text: `sentinel ${name} ${quotedArg(value)}`, force }],
  });
  const ifSet = (name: string, value: string | number): OptionLines =>
    value === '' || value === 0 ? { option: `sentinel ${name}`, lines: [] } : line(name, value, true);
  const flag = (name: string, value: boolean, byDefault: boolean): OptionLines =>
    line(name, value ? 'yes' : 'no', value !== byDefault);
  return [
    line('myid', myId ?? '', myId !== null),
    flag('deny-scripts-reconfig', options.denyScriptsReconfig, defaults.denyScriptsReconfig),
    flag('resolve-hostnames', options.resolveHostnames, defaults.resolveHostnames),
    flag('announce-hostnames', options.announceHostnames, defaults.announceHostnames),
    line(
      'tls-verify-hostnames',
      options.tlsVerifyHostnames,
      options.tlsVerifyHostnames !== defaults.tlsVerifyHostnames,
    ),
    line('current-epoch', currentEpoch, true),
    ifSet('announce-ip', options.announceIp),
    ifSet('announce-port', options.announcePort),
    ifSet('sentinel-user', options.sentinelUser),
    ifSet('sentinel-pass', options.sentinelPass),
  ];
}

const MASTER_OPTIONS: readonly string[] = [
  'monitor',
  ...MASTER_SETTINGS.flatMap(({ name, readLine }) => (readLine === null ? [] : [name])),
  'config-epoch',
  'leader-epoch',
  'known-replica',
  'known-sentinel',
];

function addMasterLines(all: OptionLines[], master: MasterConfiguration): void {
  const { name, settings } = master;
  const quotedName = quotedArg(name);
  const add = (option: string, values: readonly (readonly (string | number | bigint)[])[]): void => {
    const lines = values.map((args) => ({
      text: ['sentinel', option, quotedName, ...args.map((each) => quotedArg(each))].join(' '),
      force: true,
    }));
    all.push({ option: `sentinel ${option} ${name}`, lines });
  };
  add('monitor', [[master.host, master.port, settings.quorum]]);
  for (const setting of MASTER_SETTINGS) {
    if (setting.readLine !== null && setting !== RENAMED_COMMANDS) add(setting.name, setting.lines(settings));
  }
  add('config-epoch', [[master.configEpoch]]);
  add('leader-epoch', [[master.leaderEpoch]]);
  add(
    'known-replica',
    master.replicas.map(({ host, port }) => [host, port]),
  );
  add(
    'known-sentinel',
    master.sentinels.map(({ host, port, runId }) => [host, port, runId]),
  );
  // Redis Sentinel writes these lines last.
  add(RENAMED_COMMANDS.name, RENAMED_COMMANDS.lines(settings));
}

function quotedArg(value: string | number | bigint): string {
  return quoteArg(String(value));
}

/**
 * The settings of a monitored master, in one table. The reader and the writer of the configuration file, SENTINEL SET,
 * SENTINEL MASTER and the defaults use it, so a new setting needs a field and a row.
 */
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import { defaultPeriods, type Periods } from '../timing-parameters.js';
import { readInteger, readMilliseconds, readYesOrNo, InvalidLineError } from './line-values.js';

export interface MasterSettings {
  quorum: number;
  downAfterMs: number;
  /** A master whose process has died is suspected without waiting for `downAfterMs`. */
  downWhenRefused: boolean;
  failoverTimeoutMs: number;
  parallelSyncs: number;
  /** Paths of scripts; empty without one. */
  notificationScript: string;
  clientReconfigScript: string;
  authUser: string;
  authPass: string;
  /** How long a restarted master may be unavailable; 0 turns this check off. */
  rebootDownAfterMs: number;
  /** After how long replicas and sentinels that are gone are forgotten; 0 for never. */
  forgetAfterMs: number;
  /** The `availability-zone` whose replicas are preferred; empty without one. */
  preferredZone: string;
  /** Names of commands in lower case, with their names at this master and its replicas. */
  readonly renamedCommands: Map<string, string>;
}

export type ExecutableCheck = (path: string) => boolean;

export type SetError = { readonly invalid: string } | { readonly error: string };

export interface SetContext {
  readonly isExecutable: ExecutableCheck;
  /** `deny-scripts-reconfig` */
  readonly scriptsDenied: boolean;
}

export interface MasterSetting {
  /** The name in the file, in SENTINEL SET and in SENTINEL MASTER. */
  readonly name: string;
  readonly valueCount: number;
  readonly setDefault: (settings: MasterSettings, periods: Periods) => void;
  /**
   * Reads the values of a line in the file; null if the setting has no line of its own.
   * @throws {InvalidLineError} for values that are not valid
   */
  readonly readLine:
    ((settings: MasterSettings, values: readonly string[], isExecutable: ExecutableCheck) => void) | null;
  /** The values for the file, one list for each line. A default has no line. */
  readonly lines: (settings: MasterSettings) => readonly (readonly (string | number)[])[];
  /** SENTINEL SET. Returns null if the values are valid. */
  readonly set: (settings: MasterSettings, values: readonly string[], context: SetContext) => SetError | null;
  /** The value in SENTINEL MASTER; null if it is not shown. */
  readonly shown: (settings: MasterSettings) => string | number | null;
  /** `credential`: a change needs new connections. `secret`: events do not show the value either. */
  readonly privacy: 'none' | 'credential' | 'secret';
}

type KeyOf<Value> = {
  [Key in keyof MasterSettings]: MasterSettings[Key] extends Value ? Key : never;
}[keyof MasterSettings];

interface NumberRow {
  readonly name: string;
  readonly key: KeyOf<number>;
  readonly byDefault: (periods: Periods) => number;
  readonly readLine: ((text: string) => number) | null;
  /** The minimum value for SENTINEL SET. */
  readonly min: number;
  readonly isShown: boolean;
}

function numberSetting({ name, key, byDefault, readLine, min, isShown }: NumberRow): MasterSetting {
  return {
    name,
    valueCount: 1,
    setDefault: (settings, periods) => {
      settings[key] = byDefault(periods);
    },
    readLine:
      readLine === null
        ? null
        : (settings, [text]) => {
            settings[key] = readLine(text);
          },
    // A restarted sentinel uses the built-in defaults, not those that SENTINEL DEBUG has set.
    lines: ({ [key]: value }) => (value === byDefault(defaultPeriods()) ? [] : [[value]]),
    set: (settings, [text]) => {
      const value = parseSafeInteger(text);
      if (Number.isNaN(value) || value < min) return { invalid: text };
      settings[key] = value;
      return null;
    },
    shown: ({ [key]: value }) => (isShown ? value : null),
    privacy: 'none',
  };
}

const SCRIPTS_DENIED =
  'ERR Reconfiguration of scripts path is denied for security reasons. Check the deny-scripts-reconfig configuration directive in your Sentinel configuration';

function scriptSetting(name: string, key: KeyOf<string>, title: string): MasterSetting {
  const errorText = `${title} script seems non existing or non executable`;
  return {
    ...textSetting(name, key, 'none'),
    readLine: (settings, [path], isExecutable) => {
      if (!isExecutable(path)) throw new InvalidLineError(`${errorText}.`);
      settings[key] = path;
    },
    set: (settings, [path], { isExecutable, scriptsDenied }) => {
      if (scriptsDenied) return { error: SCRIPTS_DENIED };
      if (path !== '' && !isExecutable(path)) return { error: `ERR ${errorText}` };
      settings[key] = path;
      return null;
    },
    shown: ({ [key]: path }) => (path === '' ? null : path),
  };
}

function textSetting(name: string, key: KeyOf<string>, privacy: MasterSetting['privacy']): MasterSetting {
  const setTo = (settings: MasterSettings, [value]: readonly string[]): null => {
    settings[key] = value;
    return null;
  };
  return {
    name,
    valueCount: 1,
    setDefault: (settings) => setTo(settings, ['']),
    readLine: setTo,
    lines: ({ [key]: value }) => (value === '' ? [] : [[value]]),
    set: setTo,
    shown: () => null,
    privacy,
  };
}

export const RENAMED_COMMANDS: MasterSetting = {
  name: 'rename-command',
  valueCount: 2,
  // The map belongs to one master and is made with its settings.
  setDefault: () => undefined,
  readLine: ({ renamedCommands }, [command, newName]) => {
    const name = toLowerAscii(command);
    if (renamedCommands.has(name)) {
      throw new InvalidLineError('Same command renamed multiple times with rename-command.');
    }
    renamedCommands.set(name, newName);
  },
  lines: ({ renamedCommands }) => [...renamedCommands],
  set: ({ renamedCommands }, [command, newName]) => {
    if (command === '') return { invalid: command };
    if (newName === '') return { invalid: newName };
    const name = toLowerAscii(command);
    if (isWord(newName, name)) renamedCommands.delete(name);
    else renamedCommands.set(name, newName);
    return null;
  },
  shown: () => null,
  privacy: 'none',
};

/** Redis Sentinel does not know this setting, so the file has a line only while it is on. */
const DOWN_WHEN_REFUSED: MasterSetting = {
  name: 'down-when-refused',
  valueCount: 1,
  setDefault: (settings) => {
    settings.downWhenRefused = false;
  },
  readLine: (settings, [text]) => {
    settings.downWhenRefused = readYesOrNo(text, 'down-when-refused option');
  },
  lines: ({ downWhenRefused }) => (downWhenRefused ? [['yes']] : []),
  set: (settings, [text]) => {
    if (!isWord(text, 'yes') && !isWord(text, 'no')) return { invalid: text };
    settings.downWhenRefused = isWord(text, 'yes');
    return null;
  },
  shown: ({ downWhenRefused }) => (downWhenRefused ? 'yes' : null),
  privacy: 'none',
};

function readPositiveTime(text: string): number {
  const ms = readMilliseconds(text);
  if (ms <= 0) throw new InvalidLineError('negative or zero time parameter.');
  return ms;
}

function readTime(text: string): number {
  const ms = readMilliseconds(text);
  if (ms < 0) throw new InvalidLineError('negative time parameter.');
  return ms;
}

/** In the order of the lines in the file and of the fields in SENTINEL MASTER. */
export const MASTER_SETTINGS: readonly MasterSetting[] = [
  numberSetting({
    name: 'quorum',
    key: 'quorum',
    byDefault: () => 1,
    // The quorum is in the `monitor` line.
    readLine: null,
    min: 1,
    isShown: true,
  }),
  numberSetting({
    name: 'down-after-milliseconds',
    key: 'downAfterMs',
    byDefault: (periods) => periods.defaultDownAfterMs,
    readLine: readPositiveTime,
    min: 1,
    // Not shown here, because it is among the fields that all instances have.
    isShown: false,
  }),
  numberSetting({
    name: 'failover-timeout',
    key: 'failoverTimeoutMs',
    byDefault: (periods) => periods.defaultFailoverTimeoutMs,
    readLine: readPositiveTime,
    min: 1,
    isShown: true,
  }),
  numberSetting({
    name: 'parallel-syncs',
    key: 'parallelSyncs',
    byDefault: () => 1,
    readLine: readInteger,
    min: 1,
    isShown: true,
  }),
  scriptSetting('notification-script', 'notificationScript', 'Notification'),
  scriptSetting('client-reconfig-script', 'clientReconfigScript', 'Client reconfiguration'),
  numberSetting({
    name: 'master-reboot-down-after-period',
    key: 'rebootDownAfterMs',
    byDefault: () => 0,
    readLine: readTime,
    min: 0,
    isShown: false,
  }),
  {
    ...numberSetting({
      name: 'forget-after-milliseconds',
      key: 'forgetAfterMs',
      byDefault: () => 0,
      readLine: readTime,
      min: 0,
      isShown: true,
    }),
    shown: ({ forgetAfterMs }) => (forgetAfterMs === 0 ? null : forgetAfterMs),
  },
  {
    ...textSetting('preferred-zone', 'preferredZone', 'none'),
    shown: ({ preferredZone }) => (preferredZone === '' ? null : preferredZone),
  },
  DOWN_WHEN_REFUSED,
  textSetting('auth-pass', 'authPass', 'secret'),
  textSetting('auth-user', 'authUser', 'credential'),
  RENAMED_COMMANDS,
];

/** The setting with this name or with Valkey's name for it, in any case. */
export function findMasterSetting(givenName: string): MasterSetting | undefined {
  const name = toLowerAscii(givenName).replace(/^primary-/, 'master-');
  return MASTER_SETTINGS.find((setting) => setting.name === name);
}

/**
 * Applies the options of SENTINEL SET up to the first invalid one, and returns its error or null.
 * @param onSet gets the arguments that events may show
 */
export function applySettings(
  settings: MasterSettings,
  args: readonly string[],
  context: SetContext,
  onSet: (setting: MasterSetting, shownArgs: readonly string[]) => void,
): string | null {
  for (let i = 0; i < args.length;) {
    const setting = findMasterSetting(args[i]);
    const values = args.slice(i + 1, i + 1 + (setting?.valueCount ?? 0));
    if (setting === undefined || values.length < setting.valueCount)
      return `ERR Unknown option or number of arguments for SENTINEL SET '${args[i]}'`;
    const refused = setting.set(settings, values, context);
    if (refused !== null)
      return 'error' in refused
        ? refused.error
        : `ERR Invalid argument '${refused.invalid}' for SENTINEL SET '${args[i]}'`;
    onSet(setting, [args[i], ...(setting.privacy === 'secret' ? ['******'] : values)]);
    i += 1 + setting.valueCount;
  }
  return null;
}

export function defaultMasterSettings(quorum: number, periods: Periods): MasterSettings {
  // The table sets all other fields.
  const settings = { renamedCommands: new Map<string, string>() } as MasterSettings;
  for (const { setDefault } of MASTER_SETTINGS) setDefault(settings, periods);
  settings.quorum = quorum;
  return settings;
}

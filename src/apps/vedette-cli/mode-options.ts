/** The command-line options that select a mode, such as `--scan`, and the settings of the modes. */
import { bytesFromText, splitArgs } from '../../base/resp/ascii.js';
import { durationSeconds } from './durations.js';
import { CliError } from './errors.js';
import { leadingInteger } from './number-parsing.js';

/** If several modes are given, the first one in this list runs. */
export const MODE_NAMES = [
  'latency-history',
  'latency',
  'latency-dist',
  'replica',
  'rdb',
  'functions-rdb',
  'pipe',
  'bigkeys',
  'memkeys',
  'hotkeys',
  'stat',
  'scan',
  'lru-test',
  'intrinsic-latency',
  'hint',
  'hint-file',
] as const;

export type ModeName = (typeof MODE_NAMES)[number];

export class ModeOptions {
  readonly chosen = new Set<ModeName>();
  /** For `--scan`, `--bigkeys`, `--memkeys` and `--hotkeys`; null for all keys. */
  pattern: string | null = null;
  count = 10;
  /** For `--memkeys`; null for the server's default. */
  memorySamples: number | null = null;
  lruKeys = 0;
  intrinsicSeconds = 0;
  /** For `--rdb` and `--functions-rdb`; `-` is the standard output. */
  snapshotPath = '';
  /** 0 means no timeout. */
  pipeTimeoutSeconds = 30;
  /** For `--latency-dist`. */
  isMonochrome = false;
  /** Null without `--eval`. */
  scriptPath: string | null = null;
  /** The typed text for `--test_hint`, or a file of typed lines with the expected hints. */
  hintInput = '';
  hintPath = '';
  isVerbose = false;

  /** Parses the option at `index`. Returns the number of arguments that it consumes, 0 for an unknown option. @throws CliError */
  parseOption(args: readonly string[], index: number): number {
    const name = args[index]!;
    if (Object.hasOwn(FLAGS, name)) {
      FLAGS[name]!(this);
      return 1;
    }
    const value = args[index + 1];
    if (value === undefined || !Object.hasOwn(SETTINGS, name)) return 0;
    SETTINGS[name]!(this, value);
    return 2;
  }

  /** @throws CliError when options exclude each other */
  check(): void {
    if (this.chosen.has('rdb') && this.chosen.has('functions-rdb')) {
      throw new CliError('Option --functions-rdb and --rdb are mutually exclusive.');
    }
  }
}

const FLAGS: Readonly<Record<string, (options: ModeOptions) => void>> = {
  '--latency': choosing('latency'),
  '--latency-history': choosing('latency-history'),
  '--latency-dist': choosing('latency-dist'),
  '--mono': (options) => (options.isMonochrome = true),
  '--replica': choosing('replica'),
  '--slave': choosing('replica'),
  '--pipe': choosing('pipe'),
  '--bigkeys': choosing('bigkeys'),
  '--memkeys': choosing('memkeys'),
  '--hotkeys': choosing('hotkeys'),
  '--stat': choosing('stat'),
  '--scan': choosing('scan'),
  '--verbose': (options) => (options.isVerbose = true),
};

const SETTINGS: Readonly<Record<string, (options: ModeOptions, value: string) => void>> = {
  '--pattern': (options, value) => (options.pattern = bytesFromText(value)),
  '--quoted-pattern': (options, value) => (options.pattern = unquoted(value)),
  '--count': (options, value) => (options.count = leadingInteger(value)),
  '--memkeys-samples': (options, value) => {
    options.chosen.add('memkeys');
    options.memorySamples = leadingInteger(value);
  },
  '--lru-test': (options, value) => {
    options.chosen.add('lru-test');
    options.lruKeys = leadingInteger(value);
  },
  '--intrinsic-latency': (options, value) => {
    options.chosen.add('intrinsic-latency');
    options.intrinsicSeconds = durationSeconds(value) ?? leadingInteger(value);
  },
  '--rdb': (options, value) => {
    options.chosen.add('rdb');
    options.snapshotPath = value;
  },
  '--functions-rdb': (options, value) => {
    options.chosen.add('functions-rdb');
    options.snapshotPath = value;
  },
  '--pipe-timeout': (options, value) =>
    (options.pipeTimeoutSeconds = durationSeconds(value) ?? leadingInteger(value)),
  '--eval': (options, value) => (options.scriptPath = value),
  '--test_hint': (options, value) => {
    options.chosen.add('hint');
    options.hintInput = bytesFromText(value);
  },
  '--test_hint_file': (options, value) => {
    options.chosen.add('hint-file');
    options.hintPath = value;
  },
};

function choosing(mode: ModeName): (options: ModeOptions) => void {
  return (options) => options.chosen.add(mode);
}

function unquoted(text: string): string {
  const args = splitArgs(bytesFromText(text));
  if (args?.length === 1) return args[0]!;
  throw new CliError('Invalid quoted string specified for --quoted-pattern.');
}

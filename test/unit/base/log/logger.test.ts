/** The formats, levels and files of the log. */
import { describe, expect, test } from 'vitest';
import { createLogger, type LoggerOptions, type ServerLog } from '../../../../src/base/log/logger.js';
import { createNodePlatform } from '../../../../src/base/platform/node/index.js';
import type { LogSink } from '../../../../src/base/platform/platform.js';

const HOUR_MS = 3_600_000;
/** 2024-02-29 12:34:56.007 UTC. */
const LEAP_DAY_MS = Date.UTC(2024, 1, 29, 12, 34, 56, 7);

/** A log with a fixed clock. The lines are kept by the name of their file ('' for the standard output). */
class LogFixture {
  nowMs = LEAP_DAY_MS;
  utcOffsetMs = 0;
  readonly lines = new Map<string, string[]>();
  readonly log: ServerLog;

  constructor(options: Partial<LoggerOptions> = {}) {
    const platform = createNodePlatform();
    this.log = createLogger({
      platform: {
        clock: {
          nowMs: () => this.nowMs,
          monotonicMs: () => 0,
          utcOffsetMs: () => this.utcOffsetMs,
        },
        logs: {
          standardOutput: () => this.sink(''),
          standardError: () => this.sink('stderr'),
          file: (path) => this.sink(path),
        },
        processes: Object.create(platform.processes, { pid: { value: 4711 } }) as typeof platform.processes,
      },
      level: 'debug',
      file: '',
      role: 'M',
      format: 'redis',
      ...options,
    });
  }

  get output(): string[] {
    return this.lines.get('') ?? [];
  }

  get lastJson(): unknown {
    return JSON.parse(Buffer.from(this.output.at(-1) ?? '', 'latin1').toString('utf8'));
  }

  private sink(name: string): LogSink {
    const lines = this.lines.get(name) ?? [];
    this.lines.set(name, lines);
    return { write: (line) => lines.push(line) };
  }
}

describe("Redis's format", () => {
  test('a line has the process id, role, local time, level character and text', () => {
    const fixture = new LogFixture();
    fixture.log.debug('a');
    fixture.log.verbose('b');
    fixture.log.notice('c');
    fixture.log.warning('d');
    expect(fixture.output).toEqual([
      '4711:M 29 Feb 2024 12:34:56.007 . a\n',
      '4711:M 29 Feb 2024 12:34:56.007 - b\n',
      '4711:M 29 Feb 2024 12:34:56.007 * c\n',
      '4711:M 29 Feb 2024 12:34:56.007 # d\n',
    ]);
  });

  test('the timestamp follows the current time zone', () => {
    const fixture = new LogFixture();
    fixture.utcOffsetMs = 13 * HOUR_MS;
    fixture.log.notice('ahead');
    fixture.utcOffsetMs = -HOUR_MS / 2;
    fixture.nowMs = Date.UTC(2026, 0, 1, 0, 10);
    fixture.log.notice('behind');
    expect(fixture.output).toEqual([
      '4711:M 01 Mar 2024 01:34:56.007 * ahead\n',
      '4711:M 31 Dec 2025 23:40:00.000 * behind\n',
    ]);
  });

  test('a line shows the current role', () => {
    const fixture = new LogFixture({ role: 'X' });
    fixture.log.notice('sentinel');
    fixture.log.role = 'S';
    fixture.log.notice('replica');
    expect(fixture.output.map((line) => line.slice(0, 6))).toEqual(['4711:X', '4711:S']);
    expect(fixture.log.role).toBe('S');
  });

  test('the text is written byte for byte, without placeholders, escapes and fields', () => {
    const fixture = new LogFixture();
    fixture.log.notice('%s %d "quoted" \\ \t \xff', { name: 'x' });
    fixture.log.notice('');
    expect(fixture.output).toEqual([
      '4711:M 29 Feb 2024 12:34:56.007 * %s %d "quoted" \\ \t \xff\n',
      '4711:M 29 Feb 2024 12:34:56.007 * \n',
    ]);
  });

  test('characters above 0xff are encoded as UTF-8', () => {
    const fixture = new LogFixture();
    fixture.log.notice('→ ü');
    expect(Buffer.from(fixture.output[0] ?? '', 'latin1').toString('utf8')).toContain('* → ü\n');
  });
});

describe('JSON', () => {
  test('each line is an object with the level, time, process id, role, text and fields', () => {
    const fixture = new LogFixture({ format: 'json', role: 'X' });
    fixture.log.warning('+odown master mymaster', { master: 'mymaster', quorum: 2, first: true, none: null });
    expect(fixture.output[0]?.indexOf('\n')).toBe((fixture.output[0]?.length ?? 0) - 1);
    expect(fixture.lastJson).toEqual({
      level: 'warning',
      time: LEAP_DAY_MS,
      pid: 4711,
      role: 'X',
      master: 'mymaster',
      quorum: 2,
      first: true,
      none: null,
      msg: '+odown master mymaster',
    });
  });

  test('a line is valid JSON for any bytes, and shows UTF-8 as characters', () => {
    const fixture = new LogFixture({ format: 'json' });
    fixture.log.notice('a"b\\c\n\x00\x7f %s');
    expect(fixture.lastJson).toMatchObject({ msg: 'a"b\\c\n\x00\x7f %s' });
    fixture.log.notice(Buffer.from('schlüssel', 'utf8').toString('latin1'));
    expect(fixture.lastJson).toMatchObject({ msg: 'schlüssel' });
    fixture.log.notice('\xff\xfe');
    expect(fixture.lastJson).toMatchObject({ msg: '\ufffd\ufffd' });
  });
});

describe('levels and files', () => {
  test('lines below the level are not written', () => {
    const fixture = new LogFixture({ level: 'notice' });
    const logAll = (): void => {
      for (const level of ['debug', 'verbose', 'notice', 'warning'] as const) fixture.log[level](level);
    };
    const written = (): (string | undefined)[] =>
      fixture.output.splice(0).map((line) => line.split(' ').at(-1));
    logAll();
    expect(written()).toEqual(['notice\n', 'warning\n']);
    fixture.log.level = 'debug';
    logAll();
    expect(written()).toHaveLength(4);
    expect(fixture.log.isEnabled('debug')).toBe(true);
    fixture.log.level = 'warning';
    logAll();
    expect(written()).toEqual(['warning\n']);
    expect(fixture.log.isEnabled('notice')).toBe(false);
    fixture.log.level = 'nothing';
    logAll();
    expect(written()).toEqual([]);
    expect(fixture.log.isEnabled('warning')).toBe(false);
    expect(fixture.log.level).toBe('nothing');
  });

  test('every line goes to the configured file in the configured format', () => {
    const asRedis = new LogFixture({ file: '/var/log/redis.log' });
    asRedis.log.notice('to the file');
    const asJson = new LogFixture({ file: '/var/log/redis.log', format: 'json' });
    asJson.log.notice('as json');
    expect([...asRedis.output, ...asJson.output]).toEqual([]);
    expect(asRedis.lines.get('/var/log/redis.log')).toEqual([
      '4711:M 29 Feb 2024 12:34:56.007 * to the file\n',
    ]);
    expect(asJson.lines.get('/var/log/redis.log')).toEqual([
      `{"level":"notice","time":${LEAP_DAY_MS},"pid":4711,"role":"M","msg":"as json"}\n`,
    ]);
  });
});

test('logs do not share their settings and install no listeners in the process', () => {
  const listenersBefore = process.eventNames().map((name) => [name, process.listenerCount(name)]);
  const quiet = new LogFixture({ level: 'nothing' });
  const talkative = new LogFixture({ level: 'debug' });
  quiet.log.warning('no');
  talkative.log.debug('yes');
  expect(quiet.output).toEqual([]);
  expect(talkative.output).toHaveLength(1);
  expect(process.eventNames().map((name) => [name, process.listenerCount(name)])).toEqual(listenersBefore);
});

describe("Valkey's formats", () => {
  test('logfmt has the fields by name, and the message stays one quoted value', () => {
    const fixture = new LogFixture({ format: 'logfmt', timestampFormat: 'milliseconds', role: 'S' });
    fixture.log.warning('a "b"\nc');
    expect(fixture.output).toEqual([
      `pid=4711 role=replica timestamp="${LEAP_DAY_MS}" level=warning message="a 'b'\\nc"\n`,
    ]);
  });

  test('an ISO timestamp has the offset of the time zone, and the format can change', () => {
    const fixture = new LogFixture({ format: 'json' });
    fixture.utcOffsetMs = -3.5 * HOUR_MS;
    fixture.log.setFormat('legacy', 'iso8601');
    fixture.log.notice('a');
    expect(fixture.output).toEqual(['4711:M 2024-02-29T09:04:56.007-03:30 * a\n']);
  });
});

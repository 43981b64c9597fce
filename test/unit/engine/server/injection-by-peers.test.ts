/** Text that a peer chooses stays text: it adds no line to a configuration file, to the log or to INFO. */
import { describe, expect, test } from 'vitest';
import { loadConfig } from '../../../../src/base/config/config-file.js';
import { composeConfigText } from '../../../../src/base/config/config-writer.js';
import { DIRECTIVES } from '../../../../src/base/config/directives/index.js';
import { ServerConfig } from '../../../../src/base/config/server-config.js';
import { isNumericAddress } from '../../../../src/base/platform/ip-address.js';
import { quoteBytes } from '../../../../src/base/resp/ascii.js';
import { ReplicationWorld, startPair } from '../../../support/replication-world.js';
import { errorReply } from '../../../support/resp.js';
import { MASTER_NAME, SentinelWorld } from '../../../support/sentinel-world.js';
import { TestServer } from '../../../support/test-server.js';
import { FakeProcess, MemoryDisk } from '../../base/config/memory-disk.js';
import { installScripting } from '../../../../src/engine/scripting/install-scripting.js';

const TEXTS = ['a\nhz 11', 'a\rb', 'a b', 'a"b', "a'b", 'a\0b', 'a)', '\xff'];
const FORGED = 'x\r\nforged:1';

/** Rewrites the configuration into an empty file, and starts from that file. */
function reloaded(config: ServerConfig, target = new ServerConfig(new FakeProcess())) {
  const disk = new MemoryDisk();
  disk.replaceFileSync('/r.conf', Buffer.from(composeConfigText(config, ''), 'latin1'), 0o644);
  return { target, lines: loadConfig(target, disk, { path: '/r.conf', standardInput: null, options: '' }) };
}

describe('CONFIG REWRITE', () => {
  test('keeps every value that CONFIG SET accepts', () => {
    const values = TEXTS.flatMap((text) => [text, quoteBytes(text), `${quoteBytes(text)} 1`]);
    let checked = 0;
    for (const name of Object.keys(DIRECTIVES).filter((each) => each !== 'dir')) {
      for (const value of values) {
        const config = new ServerConfig(new FakeProcess());
        config.set([[name, value]], { protectedAllowed: true, loading: false }, (error) => {
          if (error !== null) return;
          expect(reloaded(config).target.values, `${name} ${value}`).toEqual(config.values);
          checked++;
        });
      }
    }
    expect(checked).toBeGreaterThan(200);
  });

  test.each(TEXTS)('keeps the host %j of REPLICAOF', (host) => {
    const server = new ReplicationWorld().start('replica');
    expect(server.call('REPLICAOF', host, 1)).toBe('OK');
    const { values } = reloaded(server.server.config).target;
    expect([values.replicaof, values.hz]).toEqual([{ host, port: 1 }, 10]);
  });

  test('keeps every user that ACL SETUSER accepts', () => {
    const first = new TestServer();
    const client = first.connect();
    const rules = TEXTS.flatMap((text) => ['~', '&', '>', '+select|'].map((sign) => sign + text));
    const inSelectors = rules.map((rule) => `(${quoteBytes(rule)} +get)`);
    [...rules, ...inSelectors].forEach((rule, index) => client.call('acl', 'setuser', `u${index}`, rule));
    for (const name of [...TEXTS, '']) client.call('acl', 'setuser', name, 'on');

    const second = new TestServer();
    const { target, lines } = reloaded(first.server.config);
    second.server.acl.loadAtStart(lines.users);
    expect(target.values.hz).toBe(10);
    expect(second.connect().call('acl', 'list')).toEqual(client.call('acl', 'list'));
    expect(first.server.acl.all().length).toBeGreaterThan(30);
  });

  test.each(['+select|0\nhz 11', '+select|0 1'])('never sees the rule %j', (rule) => {
    const text = `ERR Error in ACL SETUSER modifier '${rule.replace('\n', ' ')}': Syntax error`;
    expect(new TestServer().connect().call('acl', 'setuser', 'u', rule)).toEqual(errorReply(text));
  });
});

describe('a data server', () => {
  test('keeps the address that a replica announces in one value of INFO', () => {
    const { master } = startPair({ 'replica-announce-ip': `${FORGED},port=1` });
    expect(master.info().slave0).toMatch(/^ip=x\\r\\nforged:1\\x2cport=1,port=6379,/);
    expect(master.logLines.filter((line) => /[\r\n]./.test(line))).toEqual([]);
  });

  test('logs the text of a script as one line of limited length', () => {
    const server = new ReplicationWorld().start('master').withScripting();
    server.call('EVAL', 'redis.log(3, ARGV[1]) redis.log(3, ("y"):rep(1e6))', 0, `${FORGED}\x1b[2J`);
    expect(server.logLines.at(-2)).toMatch(/# x\\r\\nforged:1\\x1b\[2J\n$/);
    expect(server.logLines.at(-1)!.length).toBeLessThan(17_000);
  });

  test('counts the error codes of scripts under harmless names, and only so many', () => {
    const server = new TestServer();
    installScripting(server.server);
    const client = server.connect();
    const codes = ['A\n#:', 'B'.repeat(32), ...Array.from({ length: 200 }, (_, index) => `C${index}`)];
    for (const code of codes) client.call('eval', 'return {err = ARGV[1]}', 0, `${code} text`);
    client.call('evalsha_ro', 'x');
    client.call('xread', 'streams', 'a', 'b', 'c');
    client.call('hello', 9);
    const lines = String(client.call('info', 'errorstats')).split('\r\n');
    expect(lines).toContain('errorstat_A___:count=1');
    expect(lines).toContain('errorstat_ERR:count=3');
    expect(lines).toContain('errorstat_ERRORSTATS_OVERFLOW:count=74');
    expect(lines).toContain('errorstat_NOPROTO:count=1');
  });
});

describe('a sentinel', () => {
  test("keeps a master's name in one value of INFO and one word of its file", () => {
    const group = SentinelWorld.of(1, 1);
    group.call(
      'sentinel-1',
      'SENTINEL',
      'MONITOR',
      `${FORGED},status=odown`,
      group.address('server-1'),
      6379,
      1,
    );
    expect(group.call('sentinel-1', 'INFO', 'sentinel')).toContain(
      'name=x\\r\\nforged:1\\x2cstatus=odown,status=ok',
    );
    expect(group.file('sentinel-1')).not.toMatch(/^forged/m);
  });

  test.each([
    [FORGED, '10.0.0.9'],
    ['a'.repeat(40), `::1%${FORGED}`],
    ['a'.repeat(256), '10.0.0.9'],
  ])('ignores a hello with the id %j from the host %j', (id, host) => {
    const group = SentinelWorld.of(1, 1);
    const hello = [host, 26379, id, 0, MASTER_NAME, group.address('server-1'), 6379, 0].join(',');
    group.call('sentinel-1', 'PUBLISH', '__sentinel__:hello', hello);
    expect(group.maps('sentinel-1', 'SENTINELS', MASTER_NAME)).toEqual([]);
  });
});

test('the zone of an IPv6 address has only the characters of an interface, because nodes.conf has no quotes', () => {
  expect(isNumericAddress('fe80::1%eth0.1')).toBe(true);
  expect(TEXTS.filter((zone) => isNumericAddress(`fe80::1%${zone}`))).toEqual([]);
});

/** Sentinels that have the servers' password as their own, and an application that may publish hellos. */
import { describe, expect, test } from 'vitest';
import { ReplyError } from '../../../src/client/reply.js';
import { toNodeId } from '../../../src/failover/node-ids.js';
import { blindPassword, isProofOf } from '../../../src/sentinel/password-proof.js';
import { bulk, ScriptedInstance } from '../../support/scripted-instance.js';
import { MASTER_NAME, SENTINEL_PORT, SentinelWorld, SERVER_PORT } from '../../support/sentinel-world.js';

const CHANNEL = '__sentinel__:hello';
const SECRET = 'shared-secret';
const LOGIN = ['AUTH', SECRET];
const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];
const FORGED_ID = 'f'.repeat(40);

class Deployment extends SentinelWorld {
  readonly stranger = new ScriptedInstance(this.virtualWorld, 'stranger', SENTINEL_PORT, () => '-NOAUTH\r\n');

  constructor(
    sentinelRights: string,
    ownLines = (_name: string): string[] => [],
    private readonly password = SECRET,
  ) {
    super();
    for (const [name, master] of [
      ['server-1', null],
      ['server-2', 'server-1'],
    ] as const)
      this.startServer(name, master, [`user sentinel on >${SECRET} &* ${sentinelRights}`]);
    const lines = [
      `sentinel auth-user ${MASTER_NAME} sentinel`,
      `sentinel auth-pass ${MASTER_NAME} ${SECRET}`,
    ];
    for (const name of SENTINELS)
      this.startSentinel(name, { lines: [...lines, `requirepass ${password}`, ...ownLines(name)] });
    this.until(() => SENTINELS.every((name) => this.listedAt(name).length === 2));
  }

  helloOf(id: string): string {
    return `${this.stranger.host},${SENTINEL_PORT},${id},0,${MASTER_NAME},${this.address('server-1')},${SERVER_PORT},0`;
  }

  forge(id: string): void {
    for (let count = 0; count < 20; count++) {
      this.call('server-1', 'PUBLISH', CHANNEL, this.helloOf(id));
      this.advance(400);
    }
  }

  /** Challenges the first sentinel without a login, under the id of the second. */
  challenge(blinded: string): unknown {
    const claim = ['default', this.address('sentinel-1'), String(SENTINEL_PORT), 'nonce'];
    return this.call(
      'sentinel-1',
      'SENTINEL',
      'CHALLENGE',
      MASTER_NAME,
      this.sentinel('sentinel-2').myId,
      ...claim,
      blinded,
    );
  }

  /** The machines of the sentinels that clients are told of. */
  listedAt(name: string): string[] {
    const reply = this.callInOrder(name, [
      ['AUTH', this.password],
      ['SENTINEL', 'SENTINELS', MASTER_NAME],
    ]) as string[][];
    const hosts = reply.map((fields) => fields[fields.indexOf('ip') + 1]);
    return hosts.map((host) => (host === this.stranger.host ? 'stranger' : this.nameOf(host))).sort();
  }
}

describe.each(['+@all', '+@all -client|list'])('sentinels with the rules %s at the servers', (rights) => {
  test('neither log in at a stranger nor list it, whatever id it claims, also after a restart', () => {
    const group = new Deployment(rights);
    const realId = group.sentinel('sentinel-2').myId;
    const ids = [FORGED_ID, realId, realId.slice(0, 8).padEnd(40, 'f')];
    for (const id of ids) group.forge(id);
    group.kill('sentinel-1');
    group.restart('sentinel-1');
    group.advance(50);
    expect(group.listedAt('sentinel-1')).toEqual(['sentinel-2', 'sentinel-3']);
    group.kill('sentinel-2');
    for (const id of ids) group.forge(id);
    expect(group.listedAt('sentinel-1')).not.toContain('stranger');
    expect(group.stranger.commands('SENTINEL')).not.toEqual([]);
    expect(group.stranger.commands('AUTH')).toEqual([]);
  });

  test('fail over after all have restarted', () => {
    const group = new Deployment(rights);
    for (const name of SENTINELS) group.kill(name);
    for (const name of SENTINELS) group.restart(name);
    group.advance(1000);
    group.kill('server-1');
    const named = (): unknown =>
      group.callInOrder('sentinel-1', [LOGIN, ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', MASTER_NAME]]);
    group.advance(10_000);
    expect(named()).toEqual([group.address('server-2'), String(SERVER_PORT)]);
  });
});

test('a stranger gains nothing by passing the challenge on to a real sentinel', () => {
  const group = new Deployment('+@all -client|list');
  const realId = group.sentinel('sentinel-2').myId;
  const { peerLogins } = group.sentinel('sentinel-2');
  group.stranger.script = ([, subcommand, masterName, id, user, host, port, nonce, blinded]) => {
    if (subcommand !== 'CHALLENGE') return '-NOAUTH\r\n';
    const challenge = {
      masterName,
      challengerId: toNodeId(id),
      user,
      host,
      port: Number(port),
      nonce,
      blinded,
    };
    expect(peerLogins.respondToChallenge(challenge)).toEqual({
      refusal: 'ERR This sentinel does not announce that address',
    });
    const proof = peerLogins.respondToChallenge({ ...challenge, host: group.address('sentinel-2') });
    return Array.isArray(proof) ? `*${proof.length}\r\n${proof.map(bulk).join('')}` : `-${proof.refusal}\r\n`;
  };
  group.kill('sentinel-2');
  group.forge(realId);
  expect(group.stranger.received.filter(({ args }) => args[1] === 'CHALLENGE')).not.toEqual([]);
  expect(group.stranger.commands('AUTH')).toEqual([]);
});

test("a sentinel that answers no challenge, as Redis's, gets the password once it has logged in with it", () => {
  const group = new Deployment('+@all');
  for (let count = 0; count < 2; count++) {
    group.callInOrder('sentinel-1', [LOGIN, ['PUBLISH', CHANNEL, group.helloOf(FORGED_ID)]]);
    group.advance(100);
  }
  expect(group.stranger.commands('AUTH').map(({ args }) => args)).toEqual([LOGIN]);
  expect(group.listedAt('sentinel-1')).toContain('stranger');
});

test('the hello of another user of the sentinel proves nothing', () => {
  const group = new Deployment('+@all -client|list');
  group.callInOrder('sentinel-1', [LOGIN, ['ACL', 'SETUSER', 'app', 'on', '>app', '&*', '+@pubsub']]);
  group.advance(1000);
  group.callInOrder('sentinel-1', [
    ['AUTH', 'app', 'app'],
    ['PUBLISH', CHANNEL, group.helloOf(FORGED_ID)],
  ]);
  group.advance(10_000);
  expect(group.stranger.commands('AUTH')).toEqual([]);
  expect(group.callInOrder('sentinel-1', [LOGIN, ['SENTINEL', 'MASTER', MASTER_NAME]])).toEqual(
    expect.arrayContaining(['unverified-sentinels', `${group.stranger.host}:${SENTINEL_PORT}`]),
  );
  expect(group.linesOf('sentinel-1').join()).toContain('has not proved');
});

test('a program that takes the port of an ended sentinel gets no password', () => {
  const group = new Deployment('+@all');
  group.kill('sentinel-2');
  const successor = new ScriptedInstance(group.virtualWorld, 'sentinel-2', SENTINEL_PORT, () => '+OK\r\n');
  group.advance(10_000);
  expect(successor.commands('PING')).not.toEqual([]);
  expect(successor.commands('AUTH')).toEqual([]);
});

test('each sentinel may have its own user, if all accept it', () => {
  const group = new Deployment('+@all', (own) => [
    ...SENTINELS.map((name) => `user ${name} on >word-${name} &* +@all`),
    `sentinel sentinel-user ${own}`,
    `sentinel sentinel-pass word-${own}`,
  ]);
  group.advance(5000);
  expect(group.callInOrder('sentinel-1', [LOGIN, ['SENTINEL', 'CKQUORUM', MASTER_NAME]])).toMatch(/^OK 3/);
});

test('a client without a login gets nothing that depends on a password', () => {
  const group = new Deployment('+@all');
  const address = [group.address('sentinel-1'), String(SENTINEL_PORT)];
  const { blinded } = blindPassword(group.stranger.process.random, 'guess');
  const replies = [
    group.callInOrder('sentinel-1', [['SENTINEL', 'PROVE', MASTER_NAME, 'default', ...address, 'nonce']]),
    group.callInOrder('sentinel-1', [
      ['SENTINEL', 'CHALLENGE', MASTER_NAME, FORGED_ID, 'default', ...address, 'nonce', blinded],
    ]),
  ];
  expect(replies).toEqual([expect.any(ReplyError), expect.any(ReplyError)]);
});

test("each proof is new, and confirms only the challenger's one guess, never the servers' password", () => {
  const group = new Deployment('+@all', () => [], 'own-secret');
  const { hash, random } = group.stranger.process;
  const subject = JSON.stringify([
    group.sentinel('sentinel-1').myId,
    'default',
    group.address('sentinel-1'),
    SENTINEL_PORT,
    'nonce',
  ]);
  const [right, servers] = ['own-secret', SECRET].map((each) => blindPassword(random, hash.sha256Hex(each)));
  group.advance(1000);
  const [first, second, other] = [right, right, servers].map(
    ({ blinded }) => group.challenge(blinded) as string[],
  );
  expect(first.filter((part) => second.includes(part))).toEqual([]);
  expect(isProofOf(hash, right, first, subject)).toBe(true);
  expect(isProofOf(hash, servers, other, subject)).toBe(false);
  expect(isProofOf(hash, { ...servers, password: right.password }, other, subject)).toBe(false);
});

test('an invalid point and a flood of challenges get errors', () => {
  const group = new Deployment('+@all');
  group.advance(1000);
  for (const point of ['', 'x'.repeat(64), '0'.repeat(64), 'f'.repeat(64)])
    expect(group.challenge(point)).toMatchObject({ message: 'ERR Invalid blinded password' });
  const { blinded } = blindPassword(group.stranger.process.random, 'guess');
  const replies = Array.from({ length: 7 }, () => group.challenge(blinded));
  expect(replies.at(-1)).toMatchObject({ message: 'TRYAGAIN Too many challenges' });
  group.advance(1000);
  expect(group.challenge(blinded)).toHaveLength(2);
});

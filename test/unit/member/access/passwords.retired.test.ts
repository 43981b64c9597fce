/** A retired password, and all that it has fetched, open no new connection. In virtual time. */
import { describe, expect, test } from 'vitest';
import { isError } from '../../../../src/base/platform/is-error.js';
import { NodeHashing } from '../../../../src/base/platform/node/hashing.js';
import { stampOf, type Keyring } from '../../../../src/member/model/keyring.js';
import { parseMemberName } from '../../../../src/member/model/member-list.js';
import { passwordLogin, passwordToken, InternalUsers } from '../../../../src/member/model/internal-users.js';
import {
  parseResponse,
  commandOf,
  type PeerResponse,
  type PeerRequest,
} from '../../../../src/member/peers/protocol.js';
import { ServedClient } from '../../../simulator/serve/served-client.js';
import { PASSWORD, type ServedOptions, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { connect, formed, LIMIT_MS, restart, THREE, untilReady } from '../../../support/served-calls.js';

const hash = new NodeHashing();
const NEW = 'new';

/** Null for a refusal. */
function request(world: ServedWorld, host: string, fields: Partial<PeerRequest>): PeerResponse | null {
  const ask = connect(world, host, 9379);
  const common = { groupToken: null, sender: null, order: null, wantsSecret: true, passwordTokens: [] };
  const answer = parseResponse(ask(...commandOf({ ...common, ...fields })));
  ask.close();
  return isError(answer) ? null : answer;
}

function setPasswords(world: ServedWorld, passwords: string[]): void {
  for (const machine of world.machines.values()) machine.passwords = passwords;
}

function keyringAt(world: ServedWorld, host: string, password = NEW): Keyring {
  return request(world, host, passwordLogin(hash, [password]))!.keyring!;
}

/** The first step of a change. Returns what the old password fetches at that time. */
function withBothPasswords(options: ServedOptions = THREE) {
  const world = formed(options);
  setPasswords(world, [NEW, PASSWORD]);
  world.advance(2000);
  const { keyring, report } = request(world, 'a', passwordLogin(hash, [PASSWORD]))!;
  return {
    world,
    keyring: keyring!,
    hashes: report.passwordHashes,
    users: new InternalUsers(hash, () => keyring!),
  };
}

function untilRotated(world: ServedWorld, host: string, former: Keyring): void {
  for (let step = 0; step < 60; step++) {
    const { secret, other } = keyringAt(world, host);
    if (secret !== former.secret && other === null) return world.advance(500);
    world.advance(500);
  }
  throw new Error('The secret has not changed.');
}

describe.each<[string, ServedOptions]>([
  ['one member', { members: ['a'] }],
  ['a group', THREE],
  ['a sharded group', { ...THREE, shardCount: 2 }],
])('in %s', (_, options) => {
  test('the fetched secret stops working, and a sidecar with the new password notices nothing', () => {
    const { world, keyring, users } = withBothPasswords(options);
    const front = world.startSidecarProxy('front', options, { passwords: () => [NEW] });
    world.until(() => front.isReady, LIMIT_MS);
    const client = new ServedClient(world, 'list', () => ['front']);
    world.advance(500);
    const { username, password } = users.loginOf('replica');
    const logins = () =>
      options.members.map((host) => connect(world, host, 16379)('AUTH', username, password));
    expect(new Set(logins())).toEqual(new Set(['OK']));
    setPasswords(world, [NEW]);
    untilRotated(world, 'a', keyring);
    expect(new Set(logins())).toEqual(new Set(['WRONGPASS']));
    expect([client.errors, client.maxPauseMs < 50]).toEqual([[], true]);
  });
});

test('neither the fetched secret nor the hash of the new password fetches the next secret', () => {
  const { world, keyring, hashes, users } = withBothPasswords();
  const passwordTokens = hashes.map((each) => passwordToken(hash, each));
  const asMember = {
    protocol: 7,
    sender: { name: parseMemberName('c'), stamp: '' },
    groupId: world.machine('a').member!.report.group!.id,
    groupToken: users.peerToken,
    keyring: { origin: keyring.origin, serial: keyring.serial, stamp: stampOf(hash, keyring) },
  };
  const { passwordProofs } = passwordLogin(hash, [PASSWORD]);
  const secrets = new Set<string | null | undefined>();
  setPasswords(world, [NEW]);
  for (let step = 0; step < 200; step++) {
    world.advance(step < 150 ? 10 : 100);
    for (const sender of [{}, asMember]) {
      const answer = request(world, THREE.members[step % 2], { passwordTokens, passwordProofs, ...sender });
      for (const each of [answer?.secret, answer?.keyring?.secret, answer?.keyring?.other]) secrets.add(each);
    }
  }
  expect(keyringAt(world, 'a')).toMatchObject({ step: 'settled', retirements: 1 });
  expect([...secrets].filter(Boolean)).toEqual([keyring.secret]);
});

test('the secret changes also while the first member is down, which returns only with the new password', () => {
  const { world, keyring } = withBothPasswords();
  world.kill('a');
  setPasswords(world, [NEW]);
  untilRotated(world, 'b', keyring);
  world.start('a', THREE, [PASSWORD]);
  world.until(() => world.conditionsOf('a').join().includes('Give it the present password'), LIMIT_MS);
  world.machine('a').passwords = [NEW];
  untilReady(world, THREE.members);
});

test('restarts do not repeat the rotation', () => {
  const { world, keyring } = withBothPasswords();
  setPasswords(world, [NEW]);
  untilRotated(world, 'a', keyring);
  const rotated = keyringAt(world, 'a');
  for (const host of THREE.members) restart(world, host, THREE);
  expect(keyringAt(world, 'a')).toEqual(rotated);
});

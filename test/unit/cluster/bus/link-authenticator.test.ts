import { createHash, randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import type { Connection } from '../../../../src/base/platform/platform.js';
import {
  HEADER_BYTES,
  HeaderOffset,
  PROTOCOL_VERSION,
  SIGNATURE,
} from '../../../../src/cluster/bus/wire-format.js';
import { BusLink } from '../../../../src/cluster/bus/link.js';
import {
  isAuthFrame,
  LinkAuthenticator,
  type BusSecrets,
} from '../../../../src/cluster/bus/link-authenticator.js';

const MESSAGE = Buffer.alloc(HEADER_BYTES);
MESSAGE.write(SIGNATURE, 'latin1');
MESSAGE.writeUInt32BE(HEADER_BYTES, HeaderOffset.totalLength);
MESSAGE.writeUInt16BE(PROTOCOL_VERSION, HeaderOffset.version);

/** One end of a link. An initiator sends a message as soon as it may. Without secrets it is a node of Redis. */
class End {
  readonly link: BusLink;
  readonly written: Buffer[] = [];
  receivedCount = 0;
  private deliveredCount = 0;

  constructor(
    direction: 'to' | 'from',
    public secrets: readonly string[] | null,
    public areOptional = false,
  ) {
    const access = {
      hash: { sha256Hex: (text: string) => createHash('sha256').update(text).digest('hex') },
      random: { hex: (length: number) => randomBytes(length / 2).toString('hex') },
      accepted: () => this.secrets,
      areOptional: () => this.areOptional,
    } as unknown as BusSecrets;
    const handler = {
      onConnected: (link: BusLink) => (link.send(MESSAGE), link.flush()),
      onMessage: (_: BusLink, bytes: Buffer) => void (this.receivedCount += Number(!isAuthFrame(bytes))),
      onProtocolError: () => undefined,
      onClosed: () => undefined,
    };
    const proof = secrets === null ? null : new LinkAuthenticator(access, direction === 'to');
    this.link = new BusLink(direction, null, 0, handler, undefined, proof);
    const write = (bytes: Buffer): void => void this.written.push(bytes);
    this.link.attach({ write, destroy: () => undefined, bufferedBytes: 0 } as unknown as Connection);
    if (direction === 'to') this.link.onConnect();
  }

  get hasSentMessage(): boolean {
    return this.written.some((bytes) => !isAuthFrame(bytes));
  }

  /** Delivers the bytes of both ends until none are left. */
  talkTo(other: End): void {
    while (this.deliverTo(other) || other.deliverTo(this));
  }

  private deliverTo(other: End): boolean {
    const bytes = this.written.at(this.deliveredCount);
    if (bytes === undefined) return false;
    this.deliveredCount++;
    other.link.onData(bytes);
    return true;
  }
}

test.each([
  ['the same secret', new End('to', ['a']), new End('from', ['a'])],
  ['one common secret', new End('to', ['a', 'b']), new End('from', ['b'])],
  ['an initiator whose secrets are optional', new End('to', ['a'], true), new End('from', ['a'])],
  ['an acceptor whose secrets are optional', new End('to', ['a']), new End('from', ['a'], true)],
  ['optional secrets and an initiator without any', new End('to', null), new End('from', ['a'], true)],
  ['optional secrets and an acceptor without any', new End('to', ['a'], true), new End('from', null)],
])('the first message arrives with %s', (_, initiator, acceptor) => {
  initiator.talkTo(acceptor);
  expect(acceptor.receivedCount).toBe(1);
});

test.each([[null], [['other']]])(
  'an acceptor takes no message from a peer with the secrets %j',
  (secrets) => {
    const acceptor = new End('from', ['a']);
    new End('to', secrets, true).talkTo(acceptor);
    expect([acceptor.receivedCount, acceptor.link.isOpen]).toEqual([0, false]);
  },
);

test.each([[null], [['other']]])('an initiator sends no message to a peer with the secrets %j', (secrets) => {
  const initiator = new End('to', ['a']);
  initiator.talkTo(new End('from', secrets, true));
  expect([initiator.hasSentMessage, initiator.link.isConnected]).toEqual([false, false]);
});

test('a recorded exchange, and the digests of the acceptor itself, are no proof', () => {
  const recorded = new End('to', ['a']);
  recorded.talkTo(new End('from', ['a']));
  const [replayed, mirrored] = [new End('from', ['a']), new End('from', ['a'])];
  for (const bytes of recorded.written) replayed.link.onData(bytes);
  new End('to', ['a']).talkTo(mirrored);
  mirrored.link.onData(mirrored.written.at(-1)!);
  expect([replayed.link.isOpen, mirrored.link.isOpen]).toEqual([false, false]);
});

test.each([true, false])('a link outlasts a rotation only if the peer takes part in it: %s', (takesPart) => {
  const [initiator, acceptor] = [new End('to', ['old']), new End('from', ['old'])];
  initiator.talkTo(acceptor);
  for (const secrets of [['old', 'new'], ['new', 'old'], ['new']]) {
    for (const end of takesPart ? [acceptor, initiator] : [acceptor]) {
      end.secrets = secrets;
      end.link.onSecretsChanged();
      initiator.talkTo(acceptor);
    }
  }
  expect(acceptor.link.isOpen).toBe(takesPart);
});

test.each([
  [['a'], true],
  [null, false],
])('when the secrets become mandatory, a link to a peer with %j stays: %s', (secrets, stays) => {
  const acceptor = new End('from', ['a'], true);
  new End('to', secrets, true).talkTo(acceptor);
  acceptor.areOptional = false;
  acceptor.link.onSecretsChanged();
  expect(acceptor.link.isOpen).toBe(stays);
});

test.each([false, true])(
  'an acceptor sends no digest to a peer that has proved no secret (optional: %s)',
  (areOptional) => {
    const acceptor = new End('from', ['a'], areOptional);
    new End('to', ['guess']).talkTo(acceptor);
    acceptor.link.onSecretsChanged();
    expect(Buffer.concat(acceptor.written).latin1Slice()).not.toMatch(/[0-9a-f]{64}/);
  },
);

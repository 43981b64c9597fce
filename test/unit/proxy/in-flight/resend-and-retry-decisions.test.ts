/** The pure decisions of the proxy, as tables. */
import { describe, expect, it } from 'vitest';
import { effectOf, Kind } from '../../../../src/proxy/commands/kinds.js';
import { kindOfName } from '../../../../src/proxy/commands/command-table.js';
import { RefusalClassifier } from '../../../../src/proxy/commands/retryable-errors.js';
import { BLOCKED_BY_DISK } from '../../../../src/replication/group/write-quorum-gate.js';
import { ArrayElementPrefixes } from '../../../../src/proxy/framing/array-element-prefixes.js';
import {
  decideDispositions,
  failuresOf,
  type CommandInFlight,
  type KnownOutcome,
  type Disposition,
} from '../../../../src/proxy/in-flight/resend-decisions.js';
import {
  judgeSilence,
  NO_SUSPICION,
  deliberateCloseReason,
  type Disconnect,
  type Expectation,
  type LinkStatus,
  type ServerEvidence,
} from '../../../../src/proxy/links/link-diagnosis.js';
import { encodeRequest } from '../../../support/resp.js';

const kindOf = (name: string): Kind => kindOfName(Buffer.from(name), 0, name.length);
const codesOf = (fates: Disposition[]): string =>
  fates.map((fate) => fate.toString().split(/\s/)[0]).join(' ');
const line = (text: string): Buffer => Buffer.from(`${text}\r\n`);

describe('the fate of commands in flight', () => {
  /** `name fact`, where the fact is a reply, `refused`, or the name of a fact without a reply. */
  function inFlight(text: string): CommandInFlight {
    const [name, ...words] = text.split(' ');
    const known = words.join(' ');
    let fact = { is: known } as KnownOutcome;
    if (known === 'refused') fact = { is: 'refused', reply: line('-NOREPLICAS') };
    else if (!/^[a-z]/.test(known)) fact = { is: 'answered', reply: line(known) };
    return { kind: kindOf(name), effect: effectOf(kindOf(name)), outcome: fact };
  }

  // prettier-ignore
  it.each([
    ['get unknown, incr unknown, select unknown', 'again -UNCONFIRMED again'],
    ['publish unknown, eval unknown, blpop unknown, debug unknown', '-UNCONFIRMED -UNCONFIRMED -UNCONFIRMED -UNCONFIRMED'],
    ['get :1, incr :2, get :2, incr not run', ':1 :2 :2 again'],
    ['incr executed, incr :2, incr not run', '-UNCONFIRMED :2 again'],
    ['get executed, incr :2', '-TRYAGAIN :2'],
    ['get executed, incr executed', 'again -UNCONFIRMED'],
    ['get executed, get :1', 'again again'],
    ['debug repeatable, select +OK, incr :1', 'again +OK :1'],
    ['subscribe >3, incr :1', 'again :1'],
    ['incr refused, get :1, incr refused', 'again again again'],
    ['incr refused, get :1, incr :2, get :2', '-NOREPLICAS :1 :2 :2'],
    ['incr refused, publish :0', 'again :0'],
    ['incr refused, incr unknown', 'again -UNCONFIRMED'],
    ['multi unknown, incr unknown, exec unknown', '+OK +QUEUED -UNCONFIRMED'],
    ['multi unknown, get unknown, exec unknown', 'again again again'],
    ['multi unknown, incr unknown, discard unknown', 'again again again'],
    ['multi unknown, incr unknown', 'again again'],
    ['multi -NOPERM, incr unknown', '-NOPERM -UNCONFIRMED'],
    ['multi +OK, incr +QUEUED, exec *1', '+OK +QUEUED *1'],
    ['multi +OK, incr +QUEUED, exec not run', '+OK +QUEUED again'],
    ['multi +OK, incr refused, exec -EXECABORT errors', '+OK again again'],
    ['multi unknown, incr unknown, exec repeatable', 'again again again'],
    ['multi +OK, get executed, incr +QUEUED', '+OK again again'],
    ['incr settled, incr not run', 'settled again'],
  ])('%s: %s', (commands, expected) => {
    const fates = decideDispositions(commands.split(', ').map(inFlight), null);
    expect(codesOf(fates)).toBe(expected);
  });

  it.each([
    ['multi not run, incr not run, exec not run', '+OK +QUEUED -EXECABORT'],
    ['multi not run, get not run', 'again again'],
  ])('%s, with the last one blamed for a stall: %s', (text, expected) => {
    const commands = text
      .split(', ')
      .map((each, index, all) => ({ ...inFlight(each), isBlamed: index === all.length - 1 }));
    expect(codesOf(decideDispositions(commands, null))).toBe(expected);
  });

  it('lets QUIT succeed among commands that are given up', () => {
    expect(codesOf(failuresOf([Kind.Write, Kind.Quit], false, line('-MASTERDOWN')))).toBe('-MASTERDOWN +OK');
  });

  it('counts the commands that were queued before', () => {
    const [exec] = decideDispositions([inFlight('exec unknown')], effectOf(Kind.Write));
    expect(exec.toString()).toMatch(/^-UNCONFIRMED/);
    expect(decideDispositions([inFlight('exec unknown')], effectOf(Kind.Read))).toEqual(['again']);
  });
});

describe('an error proves that its command has had no effect', () => {
  const TEXT = 'NOREPLICAS Not enough good replicas to write.';
  const WRITE = "redis.call('SET',KEYS[1],1)";
  const judge = new RefusalClassifier((digest) => (digest === 'known' ? WRITE : null));

  it.each([
    ['set k 1', `-${TEXT}`, false, 'not yet'],
    ['set k 1', `-${BLOCKED_BY_DISK}`, false, 'not yet'],
    ['get k', '-LOADING This member has not got the users and settings of its group yet', false, 'not yet'],
    [`eval ${WRITE} 1 k`, `-${TEXT}`, false, 'not yet'],
    ['evalsha known 1 k', `-${TEXT}`, false, 'not yet'],
    ['evalsha other 1 k', `-${TEXT}`, false, null],
    ['fcall f 1 k', `-${TEXT}`, false, null],
    [`eval redis.call('publish','c',1);${WRITE} 1 k`, `-${TEXT}`, false, null],
    [`eval redis.call(ARGV[1],'c',1);${WRITE} 1 k PUBLISH`, `-${TEXT}`, false, null],
    [`eval ${WRITE};return{err=redis.call('GET','text')} 1 k`, `-${TEXT}`, false, null],
    ['evalsha_ro other 0', `-${TEXT}`, false, 'not yet'],
    ['evalsha_ro other 0 NOREPLICAS', `-${TEXT}`, false, null],
    ['evalsha known 1 k', `-${TEXT}`, true, null],
    ['fcall f 1 k', `!${TEXT.length}\r\n${TEXT}`, true, 'not yet'],
  ])('%s, %j, marks: %s', (command, reply, marksRefusals, expected) => {
    const words = command.split(' ');
    expect(judge.refusalTo(kindOf(words[0]), encodeRequest(words), line(reply), marksRefusals)).toBe(
      expected,
    );
  });
});

describe('a silent link', () => {
  const open = (input: string): LinkStatus => ({ is: 'open', input });
  const times = (count: number, sighting: LinkStatus): LinkStatus[] =>
    new Array<LinkStatus>(count).fill(sighting);

  it.each<[string, LinkStatus[], Expectation, number]>([
    ['to which the server owes nothing', times(9, open('7')), 'reply', 3],
    ['that the server does not have', times(9, { is: 'gone' }), 'end of block', 3],
    ['whose command is blocked', times(99, { is: 'waiting' }), 'end of block', 0],
    ['to a busy server', times(99, { is: 'no answer' }), 'reply', 0],
    ['whose command is still arriving', ['1', '1', '2', '2', '3'].map(open), 'reply', 0],
    ['that the server does not show', times(99, { is: 'hidden' }), 'reply', 15],
    ['that may be blocked', times(99, { is: 'hidden' }), 'end of block', 0],
  ])('%s', (_what, sightings, expected, deadAtCheck) => {
    let suspicion = NO_SUSPICION;
    const index = sightings.findIndex((sighting) => {
      const judged = judgeSilence(suspicion, sighting, expected);
      if (judged !== 'dead') suspicion = judged;
      return judged === 'dead';
    });
    expect(index + 1).toBe(deadAtCheck);
  });
});

describe('a server has ended a link on purpose', () => {
  const ENDING: Disconnect = {
    cause: 'reset',
    wasListening: false,
    wasSlow: false,
    wasIdle: false,
    repeats: 1,
  };
  const STOCK: ServerEvidence = {
    linkStatus: { is: 'gone' },
    isStock: true,
    hasSparedProxy: true,
    hasDisconnected: false,
    isExact: false,
  };

  it.each<[Partial<Disconnect>, Partial<ServerEvidence>, boolean]>([
    [{}, { isStock: false, isExact: true, linkStatus: { is: 'dismissed', reason: 'timeout' } }, true],
    [{ cause: 'closed', wasIdle: true, repeats: 9 }, { isStock: false, isExact: true }, false],
    [{}, {}, false],
    [{}, { hasDisconnected: true }, true],
    [{ cause: 'closed', wasListening: true }, { hasDisconnected: true, hasSparedProxy: false }, false],
    [{ cause: 'closed', wasIdle: true }, {}, true],
    [{ wasIdle: true }, {}, false],
    [{ cause: 'closed', wasListening: true }, {}, true],
    [{ wasListening: true, wasSlow: true }, { isStock: false }, true],
    [{ repeats: 3 }, {}, true],
    [{ cause: 'closed', repeats: 9 }, { isStock: false }, false],
  ])('%j, %j: %s', (ending, testimony, expected) => {
    expect(deliberateCloseReason({ ...ENDING, ...ending }, { ...STOCK, ...testimony }) !== null).toBe(
      expected,
    );
  });
});

it('the elements of an array are found in its pieces', () => {
  const found: string[] = [];
  const elements = new ArrayElementPrefixes((index, beginning) =>
    found.push(`${index} ${beginning.latin1Slice(0, 3)}`),
  );
  for (const piece of ['*2\r\n$600\r\n', 'x'.repeat(600), '\r\n:1\r\n+OK\r\n', '-ERR\r\n'])
    elements.add(Buffer.from(piece), 0, piece.length);
  expect(found).toEqual(['0 *2\r', '1 +OK', '2 -ER']);
});

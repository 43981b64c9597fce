import { describe, expect, it } from 'vitest';
import {
  Handshake,
  type HandshakeOptions,
  type LogMessage,
} from '../../../../src/replication/replica/handshake.js';
import { toOffset, type ReplicationId } from '../../../../src/replication/ids-and-offsets.js';

const REPLID = '0123456789abcdef0123456789abcdef01234567' as ReplicationId;

const plain: HandshakeOptions = {
  password: null,
  user: null,
  listeningPort: 6380,
  announcedAddress: null,
  resumeFrom: null,
  group: null,
  check: null,
  failover: false,
};
const resuming = { ...plain, resumeFrom: { replid: REPLID, offset: toOffset(41) } };

/** Passes the master's lines to a handshake. Returns the sent commands as text and the last step. */
function converse(options: HandshakeOptions, lines: string[]) {
  const remarks: LogMessage[] = [];
  const handshake = new Handshake(options, (remark) => remarks.push(remark));
  const sent: string[][] = [];
  let step = handshake.start();
  const note = (): void => {
    if (step.kind === 'send') sent.push(step.commands.map((command) => command.join(' ')));
  };
  note();
  for (const line of lines) {
    step = handshake.receive(line);
    note();
  }
  return { sent, step, warnings: remarks.filter((r) => r.level === 'warning').map((r) => r.text), remarks };
}

const UP_TO_PSYNC = ['+PONG', '+OK', '+OK'];

describe('a replica in the handshake', () => {
  it('sends PING, REPLCONF and PSYNC in the order of Redis', () => {
    const { sent, step } = converse(plain, UP_TO_PSYNC);
    expect(sent).toEqual([
      ['PING'],
      ['REPLCONF listening-port 6380', 'REPLCONF capa eof capa psync2 capa all-dialects version 9.0.0'],
      ['PSYNC ? -1'],
    ]);
    expect(step.kind).toBe('send');
  });

  it('sends AUTH and its announced address when they are configured', () => {
    const options = { ...plain, password: 'secret', user: 'replicator', announcedAddress: '10.0.0.7' };
    const { sent } = converse(options, ['+PONG', '+OK', '+OK', '+OK', '+OK']);
    expect(sent[1]).toEqual([
      'AUTH replicator secret',
      'REPLCONF listening-port 6380',
      'REPLCONF ip-address 10.0.0.7',
      'REPLCONF capa eof capa psync2 capa all-dialects version 9.0.0',
    ]);
    expect(converse({ ...plain, password: 'secret' }, ['+PONG']).sent[1][0]).toBe('AUTH secret');
  });

  it('asks to continue after the last applied offset', () => {
    expect(converse(resuming, UP_TO_PSYNC).sent[2]).toEqual([`PSYNC ${REPLID} 42`]);
    expect(converse({ ...resuming, failover: true }, UP_TO_PSYNC).sent[2]).toEqual([
      `PSYNC ${REPLID} 42 FAILOVER`,
    ]);
  });

  it.each([
    '-NOAUTH Authentication required.',
    "-NOPERM this user has no permissions to run the 'ping' command",
  ])('continues after the reply to PING: %s', (line) => {
    expect(converse(plain, [line]).step.kind).toBe('send');
  });

  it.each(['-MASTERDOWN Link with MASTER is down', '-LOADING Redis is loading', 'garbage', '$5'])(
    'gives up after the reply to PING: %s',
    (line) => {
      expect(converse(plain, [line]).step.kind).toBe('give-up');
    },
  );

  it('gives up when the password is refused', () => {
    const { step, warnings } = converse({ ...plain, password: 'x' }, ['+PONG', '-WRONGPASS invalid']);
    expect(step.kind).toBe('give-up');
    expect(warnings).toEqual(['Unable to AUTH to MASTER: -WRONGPASS invalid']);
  });

  it('continues when the master does not know a REPLCONF option', () => {
    const { sent } = converse(plain, ['+PONG', '-ERR Unrecognized REPLCONF option', '-ERR what']);
    expect(sent[2]).toEqual(['PSYNC ? -1']);
  });

  it('introduces itself to the master of a durable group, which may refuse PING', () => {
    const asked: (string | null)[] = [];
    const refusal = (reply: string | null): string | null => {
      asked.push(reply);
      return reply === 'leads' ? null : 'no';
    };
    const member = { ...plain, group: { text: 'me', refusal } };
    const { sent } = converse(member, ['+OK', '+OK', '+GROUP leads']);
    expect(sent[0].at(-1)).toBe('REPLCONF group-member me');
    expect(sent[1]).toEqual(['PSYNC ? -1']);
    expect(converse(member, ['+OK', '+OK', '+GROUP waits']).step.kind).toBe('give-up');
    expect(converse(member, ['+OK', '+OK', '-LOADING data']).step.kind).toBe('give-up');
    expect(asked).toEqual(['leads', 'waits']);
  });

  it('ignores blank lines, which a busy master sends', () => {
    const { step } = converse(plain, [...UP_TO_PSYNC, '', '', `+FULLRESYNC ${REPLID} 7`]);
    expect(step).toEqual({ kind: 'full', replid: REPLID, offset: 7, isInterleaved: false });
  });

  it.each([
    { line: `+CONTINUE ${REPLID}`, step: { kind: 'continue', replid: REPLID } },
    { line: '+CONTINUE', step: { kind: 'continue', replid: null } },
    {
      line: `+FULLRESYNC ${REPLID} 0`,
      step: { kind: 'full', replid: REPLID, offset: 0, isInterleaved: false },
    },
    {
      line: `+FULLRESYNC ${REPLID} 0 interleaved-stream`,
      step: { kind: 'full', replid: REPLID, offset: 0, isInterleaved: true },
    },
    { line: "-ERR unknown command 'PSYNC'", step: { kind: 'legacy' } },
    { line: '-NOAUTH Authentication required.', step: { kind: 'legacy' } },
  ])('understands the reply to PSYNC: $line', ({ line, step }) => {
    expect(converse(resuming, [...UP_TO_PSYNC, line]).step).toEqual(step);
  });

  it.each([
    "-NOMASTERLINK Can't SYNC while not connected with my master",
    '-LOADING Redis is loading the dataset in memory',
    '+FULLRESYNC',
    `+FULLRESYNC ${REPLID}`,
    `+FULLRESYNC ${REPLID} -5`,
    `+FULLRESYNC ${REPLID} 99999999999999999999`,
    '+FULLRESYNC short 5',
    '+CONTINUE nonsense',
  ])('tries again later after the reply to PSYNC: %s', (line) => {
    expect(converse(resuming, [...UP_TO_PSYNC, line]).step.kind).toBe('give-up');
  });

  it('refuses +CONTINUE after it has asked for a full resynchronization', () => {
    expect(converse(plain, [...UP_TO_PSYNC, `+CONTINUE ${REPLID}`]).step.kind).toBe('give-up');
  });
});

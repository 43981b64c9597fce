import { expect, test } from 'vitest';
import { needs } from '../support/programs.js';
import { compareProgram, OWN_PROGRAM } from './compare-program.js';

needs('posix', 'loopback-addresses');

test(
  'compare --exec counts the writes that a program has lost, and a limit sets the status',
  { timeout: 240_000 },
  async () => {
    const { status, output, errors, trial, own } = await compareProgram(
      [
        ...[
          '--topology',
          'cluster',
          '--fault',
          'split-brain',
          '--config',
          'redis.conf',
          '--hold',
          '1s',
          '--max-lost',
          '0',
        ],
        ...['--exec', `APP_USER=app APP_PASSWORD=secret ${OWN_PROGRAM}`],
      ],
      {
        'redis.conf': 'cluster-node-timeout 2000\nuser default off\nuser app on >secret ~app:* +@all -setbit',
      },
    );
    expect(status, errors).toBe(2);
    const { writes, program } = trial();
    expect(writes.lost).toBeGreaterThan(0);
    expect(own()).toEqual({ lost: writes.lost, members: '', url: expect.stringContaining('127.0.0.1') });
    expect(program).toMatchObject({
      exitStatus: 0,
      uncheckedWrites: 0,
      errorReplies: { CLUSTERDOWN: expect.any(Number) },
    });
    expect(errors).toContain(`${writes.lost} lost writes, with --max-lost 0`);
    expect(output).toMatch(/cluster-node-timeout\s+2000[^]*Not\s+observed/);
  },
);

import { describe, expect, it } from 'vitest';
import { errorReply } from '../../../support/resp.js';
import { startPair } from '../../../support/replication-world.js';

describe('REPLCONF', () => {
  it('refuses unknown options, ignores unknown capabilities, and gives no reply to ACK', () => {
    const { master } = startPair();
    const client = master.connect();
    expect(master.callOn(client, 'REPLCONF', 'listening-port')).toEqual(errorReply('ERR syntax error'));
    expect(master.callOn(client, 'REPLCONF', 'color', '8')).toEqual(
      errorReply('ERR Unrecognized REPLCONF option: color'),
    );
    expect(master.callOn(client, 'REPLCONF', 'capa', 'unheard-of')).toBe('OK');
    expect(master.callOn(client, 'REPLCONF', 'rdb-filter-only', 'keys')).toEqual(
      errorReply('ERR Unsupported rdb-filter-only option: keys'),
    );
    master.send(client, 'REPLCONF', 'ACK', 5);
    expect(client.replies()).toEqual([]);
  });

  it('with rdb-only makes SYNC close the connection after the snapshot', () => {
    const { world, master } = startPair();
    const client = master.connect();
    master.callOn(client, 'REPLCONF', 'rdb-only', 1);
    master.send(client, 'SYNC');
    world.advance(100);
    expect(client.isClosed).toBe(true);
  });

  it('with rdb-filter-only makes PSYNC fail if the replica does not support an end mark', () => {
    const { master } = startPair();
    const client = master.connect();
    master.callOn(client, 'REPLCONF', 'rdb-filter-only', 'functions');
    expect(master.callOn(client, 'PSYNC', '?', -1)).toEqual(
      errorReply('ERR Filtered replica requires EOF capability'),
    );
  });
});

/** Data servers in virtual time, and connections that speak to them as a proxy does. */
import { NO_TAG, readTag, TAG_BYTES } from '../../src/base/resp/reply-tags.js';
import { basicServerLines, SERVER_PORT } from '../simulator/world/simulated-sentinels.js';
import { SimulatedWorld } from '../simulator/world/simulated-world.js';
import { MemoryConnection } from './replication-world.js';
import { encodeRequest, parseReply, type TestReply } from './resp.js';

type Args = readonly (string | number)[];

export class SessionWorld extends SimulatedWorld {
  /** Starts a server. With a master, it waits until the server follows it. */
  start(name: string, master: string | null, ...lines: string[]): this {
    const masterHost = master === null ? null : this.address(master);
    this.add({ name, kind: 'server', port: SERVER_PORT, lines: [...basicServerLines(masterHost), ...lines] });
    this.advance(200);
    if (master !== null) this.untilFollowing(name);
    return this;
  }

  untilFollowing(name: string): void {
    this.untilHolds(() => this.service(name).replication.asReplica?.link.isUp === true);
    this.advance(50);
  }

  /** Promotes a replica when it has received what is on its way. */
  promote(name: string): void {
    this.advance(20);
    this.call(name, 'REPLICAOF', 'NO', 'ONE');
  }

  connect(name: string): ProxyConnection {
    return new ProxyConnection(this, name);
  }

  /** SESSION RESUME on a new connection. */
  outcome(name: string, token: string, received: number): TestReply {
    return this.connect(name).call('SESSION', 'RESUME', token, received);
  }

  /** A field of INFO sessions. */
  count(name: string, field: string): number {
    const text = this.service(name).server.info.render(['sessions']);
    return Number(new RegExp(`^${field}:(\\d+)`, 'm').exec(text)![1]);
  }

  /** The bytes that an action adds to a master's replication stream. */
  streamOf(name: string, act: () => void): string {
    const { history } = this.service(name).replication;
    const cursor = history.stream.backlog!.open((history.offset + 1) as typeof history.offset);
    act();
    let text = '';
    for (let piece; (piece = cursor.read(Infinity)) !== null;) text += piece.latin1Slice();
    cursor.close();
    return text;
  }
}

export class ProxyConnection extends MemoryConnection {
  /** The last write count that the master has reported. */
  writes = 0;
  private received = Buffer.alloc(0);

  constructor(
    private readonly world: SessionWorld,
    name: string,
  ) {
    super();
    world.service(name).server.clients.accept(this);
  }

  /** Opens a session and returns its token, or the error. */
  open(): string {
    const [, answer] = this.send(['SESSION', 'VERSION', 3], ['SESSION', 'OPEN']);
    return (Array.isArray(answer) ? answer[0] : answer) as string;
  }

  /** Sends commands in one piece, and returns the replies that arrive soon. */
  send(...commands: Args[]): TestReply[] {
    this.handler.onData(Buffer.concat(commands.map((args) => encodeRequest(args))));
    this.world.advance(10);
    return this.replies();
  }

  call(...args: Args): TestReply {
    return this.send(args)[0];
  }

  override write(bytes: Buffer): void {
    this.received = Buffer.concat([this.received, bytes]);
  }

  override replies(): TestReply[] {
    const replies: TestReply[] = [];
    while (this.received.length > 0) {
      if (readTag(this.received, 0) !== NO_TAG) {
        this.received = this.received.subarray(TAG_BYTES);
        continue;
      }
      const count = /^@(\d+)\r\n/.exec(this.received.latin1Slice(0, Math.min(20, this.received.length)));
      const reply = count === null ? parseReply(this.received)! : null;
      if (reply === null) this.writes = Number(count![1]);
      else replies.push(withoutTags(reply.value));
      this.received = this.received.subarray(reply?.end ?? count![0].length);
    }
    return replies;
  }
}

/** The answer to SESSION RESUME has the stored replies with their tags. reply-matching.test.ts checks those. */
function withoutTags(reply: TestReply): TestReply {
  if (Array.isArray(reply)) return reply.map(withoutTags);
  return typeof reply === 'string' ? reply.replace(/^@=.{3}\r\n/, '') : reply;
}

/**
 * Records the end of a large stream at one point in time. Later appends can be undone with it, and unlike freezing it takes constant time.
 */
import type { DetachedValue, Value } from '../../keyspace/value.js';
import { Head, Node, nodeBefore, setNodeSize, setWord, wordIn } from './entries/layout.js';
import { LargeStream } from './large-stream.js';
import { StreamId } from './stream-id.js';

export class StreamCheckpoint {
  private readonly lastId: StreamId;
  private readonly entryCount: number;
  private readonly nodeCount: number;
  private readonly chunkCount: number;
  /** The size of the last chunk. */
  private readonly chunkBytes: number;
  private readonly chunkEntries: number;
  private readonly chunkNodes: number;
  /** The size of the last node. An append changes only the node's header and trailer, and adds bytes. */
  private readonly nodeBytes: number;
  private readonly nodeHeader: string;

  /** @param stream has entries */
  constructor(stream: Value) {
    const { lastId, entryCount, nodeCount, chunks } = largeOf(stream);
    const { bytes, start, end, count } = chunks[chunks.length - 1];
    const node = nodeBefore(bytes, end);
    this.lastId = new StreamId().set(lastId);
    this.entryCount = entryCount;
    this.nodeCount = nodeCount;
    this.chunkCount = chunks.length;
    this.chunkBytes = end - start;
    this.chunkEntries = count;
    this.chunkNodes = wordIn(bytes, start + Head.Nodes);
    this.nodeBytes = end - node;
    this.nodeHeader = bytes.latin1Slice(node, node + Node.HeaderBytes);
  }

  /**
   * Returns the stream as it was at the checkpoint. The caller frees the result.
   * @param stream has changed only by appends since the checkpoint
   */
  truncatedCopyOf(stream: Value): DetachedValue {
    const copy = stream.copy();
    const large = largeOf(copy);
    for (const added of large.chunks.splice(this.chunkCount)) {
      large.partBytes -= added.sizeBytes;
      added.free();
    }
    const chunk = large.chunks[this.chunkCount - 1];
    large.partBytes -= chunk.sizeBytes;
    chunk.splice(this.chunkBytes, chunk.length - this.chunkBytes, 0, this.chunkEntries - chunk.count);
    large.partBytes += chunk.sizeBytes;
    const node = chunk.end - this.nodeBytes;
    chunk.bytes.write(this.nodeHeader, node, 'latin1');
    setNodeSize(chunk.bytes, node, this.nodeBytes);
    setWord(chunk.bytes, chunk.start + Head.Nodes, this.chunkNodes);
    large.lastId.set(this.lastId);
    large.entriesAdded -= large.entryCount - this.entryCount;
    large.entryCount = this.entryCount;
    large.nodeCount = this.nodeCount;
    return copy;
  }
}

function largeOf({ large }: Value): LargeStream {
  if (!(large instanceof LargeStream)) throw new Error('stream end: the value is not a large stream');
  return large;
}

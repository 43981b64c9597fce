/** The rules of the network between two parties. Partitions, slow members and lost replies are such rules. */

/** One side of a connection: the name of a process, or {@link CLIENTS}. */
export type Party = string;

/** The party of all programs that are not embedded processes: the programs under test. */
export const CLIENTS: Party = 'clients';

export interface LinkRule {
  /** Whether nothing passes. Data is delivered when the cut ends. */
  isCut(from: Party, to: Party): boolean;
  /** The delay of each piece in milliseconds. Pieces stay in order. */
  delayMs(from: Party, to: Party): number;
  /** Whether replies of a party are lost on connections that others opened to it. */
  losesReplies?(of: Party): boolean;
}

export const OPEN_LINKS: LinkRule = { isCut: () => false, delayMs: () => 0 };

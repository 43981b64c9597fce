export interface Heading {
  readonly level: number;
  /** The anchor that GitHub makes of the heading. A repeated heading gets a number. */
  readonly anchor: string;
  /** The anchors of former titles, which `<a id="..."></a>` above the heading keeps for existing links. */
  readonly formerAnchors: readonly string[];
  readonly offset: number;
}

export function headingsIn(text: string): Heading[];
/** The anchors of the headings, and all that are kept for existing links. */
export function anchorsIn(text: string): string[];

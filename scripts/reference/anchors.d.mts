export interface Heading {
  readonly level: number;
  /** The anchor that GitHub makes of the heading. A repeated heading gets a number. */
  readonly anchor: string;
  readonly offset: number;
}

export function headingsIn(text: string): Heading[];
export function anchorsIn(text: string): string[];

/** A database or a collection has reached the size that its addresses allow. The message is for the client. */
export class SizeLimitError extends RangeError {}

/** Buffer methods that @types/node leaves out. They skip the lookup of the encoding by name. */
declare global {
  interface Buffer {
    latin1Slice(start?: number, end?: number): string;
    latin1Write(text: string, offset: number, length: number): number;
  }
}
export {};

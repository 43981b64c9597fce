import type { CompareResults } from '../src/tool/compare/results.js';

export function tableOf(results: CompareResults): string;
export function headlineOf(table: string): string;
export function summaryOf(table: string): string;
export function commentOf(png: Buffer): string | undefined;
export function withComment(png: Buffer, comment: string): Buffer;

export type CurrentOracle = 'redis8' | 'valkey9';
export const CURRENT_ORACLES: Readonly<
  Record<CurrentOracle, Readonly<Record<'title' | 'prefix' | 'version' | 'variable', string>>>
>;
export function oracleProgramPath(oracle: CurrentOracle, tool: string): string;
export function isOracleInstalled(oracle: CurrentOracle): boolean;
export const OLD_REDIS: string;
export function isOldRedisInstalled(): boolean;
export const HELM: string;
export function isHelmInstalled(): boolean;
export const MINIO: string;
export function isMinioInstalled(): boolean;
export const ACTIONLINT: string;
export function isActionlintInstalled(): boolean;

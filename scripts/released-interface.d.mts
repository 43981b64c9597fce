export interface ParameterCounts {
  readonly required: number;
  readonly total: number;
}

export interface ExportDescription {
  /** Whether the export exists at run time, not only as a type. */
  readonly isValue: boolean;
  /** One element for each signature of a function or constructor. */
  readonly parameters?: readonly ParameterCounts[];
  /** The values of a union of strings. */
  readonly literals?: readonly string[];
  readonly members?: Readonly<
    Record<string, { readonly isOptional: boolean; readonly parameters?: ParameterCounts }>
  >;
}

export interface InstanceDescription {
  readonly commands: Readonly<
    Record<string, { readonly arity: number; readonly subcommands?: readonly string[] }>
  >;
  readonly directives: readonly string[];
  readonly infoFields: readonly string[];
}

export interface SiteDescription {
  /** The media type by path. */
  readonly routes: Readonly<Record<string, string>>;
  /** Each name with its type. */
  readonly metrics: readonly string[];
}

export interface InterfaceDescription {
  readonly package: { readonly executables: readonly string[]; readonly entries: readonly string[] };
  readonly exports: Readonly<Record<string, ExportDescription>>;
  /** Those of `vedette/client`. */
  readonly clientExports: Readonly<Record<string, ExportDescription>>;
  /** The names of options, variables and actions by command line. */
  readonly executables: Readonly<Record<string, readonly string[]>>;
  readonly server: InstanceDescription;
  readonly sentinel: InstanceDescription;
  readonly sites: Readonly<Record<'member' | 'proxy', SiteDescription>>;
  /** Paths of fields, such as `findings.code`, and their fixed values, such as `health=down`. */
  readonly status: readonly string[];
  /** Paths of values, in the same form. */
  readonly chart: readonly string[];
}

export function describeInterface(): Promise<InterfaceDescription>;

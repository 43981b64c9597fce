/**
 * Makes docs/reference/metrics.md from the calls that emit metrics, and from the alert rules. It reads the source, because a scrape
 * lacks the metrics of all that is not happening.
 */
import { readFileSync } from 'node:fs';
import * as yaml from 'js-yaml';
import { findingCodes } from './finding-codes.ts';
import { code, definitions, GENERATED } from './markdown.ts';
import { sourceTexts } from './names.ts';

/** Only Vedette's own metrics have a help text and labels. */
interface Metric {
  readonly name: string;
  readonly help?: string;
  readonly labels?: readonly string[];
  readonly isHistogram?: boolean;
}

interface AlertRule {
  readonly alert: string;
  readonly for: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string };
}

const PROXY_PREFIX = 'vedette_proxy_';
const QUOTED = /^(['"])(.*)\1$/s;

/** The top-level parts of the list that begins after the bracket at `start`. */
function partsAt(text: string, start: number): string[] {
  const parts = [''];
  let depth = 0;
  for (const [token] of text.slice(start + 1).matchAll(/(['"`])(?:\\.|(?!\1).)*\1|[^]/g)) {
    if ('([{'.includes(token)) depth++;
    else if (')]}'.includes(token) && depth-- === 0) break;
    if (token === ',' && depth === 0) parts.push('');
    else parts[parts.length - 1] += token;
  }
  return parts.map((part) => part.trim()).filter((part) => part !== '');
}

/** The keys of an object literal, or of the last constant with that name before the call. */
function labelsOf(argument = '{}', before: string): string[] {
  const literal = argument.startsWith('{') ? argument : before.split(`const ${argument} = `).at(-1)!;
  return partsAt(literal, 0).map((part) => part.split(':')[0]);
}

function* metricsIn(text: string): Generator<Metric> {
  const hasProxyPrefix = text.includes(`\`${PROXY_PREFIX}$`);
  for (const { 0: call, index } of text.matchAll(/\b(?:add|addDistribution)\((?=\s*')/g)) {
    const [quotedName, ...rest] = partsAt(text, index + call.length - 1);
    const name = quotedName.slice(1, -1);
    const help = rest.map((part) => QUOTED.exec(part)?.[2]).find(Boolean);
    const isOwn = name.startsWith('vedette_');
    if (!isOwn && !hasProxyPrefix) yield { name: name.startsWith('redis_') ? name : `redis_${name}` };
    else if (!isOwn) yield { name: PROXY_PREFIX + name, help, labels: [] };
    else yield { name, help, labels: labelsOf(rest[2], text.slice(0, index)), isHistogram: call !== 'add(' };
  }
  for (const [, kind, options] of text.matchAll(/new (Counter|Gauge|Histogram)\(\{([^}]*)\}/g)) {
    const [name, help] = ['name', 'help'].map(
      (key) => new RegExp(`${key}:\\s*(['"])(.*)\\1`).exec(options)![2],
    );
    const labels = /labelNames: \[(.*)\]/.exec(options)?.[1].match(/\w+/g) ?? [];
    yield { name, help, labels, isHistogram: kind === 'Histogram' };
  }
  // The tables that turn fields of INFO into metrics.
  for (const [declaration] of text.matchAll(/^const (?:SAME_NAMES|INFO_METRICS) = [^;]*/gm))
    for (const [, name] of declaration.matchAll(/'(\w+)'/g)) yield { name: `redis_${name}` };
}

/** All metrics, sorted by name. */
function metricsInCode(): Metric[] {
  const metrics = sourceTexts()
    .filter((text) => /\bScrape\b|'prom-client'/.test(text))
    .flatMap((text) => [...metricsIn(text)]);
  return [...new Map(metrics.map((metric) => [metric.name, metric])).values()].sort((a, b) =>
    a.name < b.name ? -1 : 1,
  );
}

function metricsList(metrics: readonly Metric[]): string {
  return definitions(
    metrics.map(({ name, help, labels = [], isHistogram }) => [
      labels.length > 0 ? `${code(name)} (${labels.map(code).join(', ')})` : code(name),
      isHistogram ? `${help} A histogram.` : help!,
    ]),
  );
}

export function metricsPage(): string {
  const metrics = metricsInCode();
  const named = (prefix: string): Metric[] => metrics.filter(({ name }) => name.startsWith(prefix));
  const { groups } = yaml.load(readFileSync(new URL('../../conf/alerts.yml', import.meta.url), 'utf8')) as {
    groups: { rules: AlertRule[] }[];
  };
  const alerts = groups
    .flatMap(({ rules }) => rules)
    .map((rule): [string, string] => [
      `${code(rule.alert)} (${rule.labels.severity}, ${rule.for})`,
      rule.annotations.summary.replaceAll(/\{\{.*?\$labels\.(\w+).*?\}\}/g, (_, label: string) =>
        code(`{${label}}`),
      ),
    ]);
  return `${GENERATED}

# Metrics, alerts and findings

[Monitor](../monitoring.md) has the steps. A metric that ends with \`_total\` is a counter, and the others are gauges unless noted.

## Alerts

[alerts.yml](../../conf/alerts.yml) has the rules. Each has a severity, and fires after a delay.

${definitions(alerts)}

## Metrics of a topology

Members and \`vedette watch\` serve these at \`/metrics\`. The label \`name\` is a group or shard, and \`addr\` is a server, sentinel or member.
At a member, \`?scope=member\` limits the \`redis_\` metrics to its own servers, and \`?scope=proxy\` returns only its proxy's. At \`vedette watch\`, \`?member=NAME\` selects one member.

${metricsList(named('vedette_').filter(({ name }) => !name.startsWith(PROXY_PREFIX)))}

## Metrics of a proxy

Members, sidecar proxies and \`vedette proxy --metrics-port\` serve these.

${metricsList(named(PROXY_PREFIX))}

## Metrics of redis_exporter

These have the meaning and the labels that they have in redis_exporter, and also the label \`addr\`:

${named('redis_')
  .map(({ name }) => code(name))
  .join(', ')}.

## Finding codes

The gravest finding decides the exit status of \`vedette status\`, and its output explains each one. The headings give the gravest usual severity of a code; the \`severity\` of a finding can differ.

${findingCodes()}
`;
}
